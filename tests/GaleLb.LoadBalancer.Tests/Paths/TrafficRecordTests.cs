using System.Net;
using GaleLb.DataPlane.Probes;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Paths;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Tests.Paths;

public sealed class TrafficRecordTests
{
    /// <summary>Each of two service addresses has one letter for 2 s: its clients are (r)efused, or (s)ucceed.</summary>
    [Theory]
    [InlineData("192.0.2.", "s......", "srrrrrr", true)]
    [InlineData("192.0.2.", "...r...", "srrrrrr", true)]
    [InlineData("192.0.2.", "r.....r", "...r...", true)]
    [InlineData("192.0.2.", "r.....r", "r.....r", false)]
    [InlineData("192.0.2.", "...s...", "rrrrrrr", false)]
    [InlineData("2001:db8::", ".......", "srrrrrr", true)]
    [InlineData("2001:db8::", "rrrrrrr", "...s...", false)]
    public async Task Supports_ClosedPortBehindTwoAddresses_CountsTheClientsOfBoth(string network, string one, string two, bool expected)
    {
        await using NodeSide side = new();
        IPAddress[] addresses = [IPAddress.Parse($"{network}1"), IPAddress.Parse($"{network}2")];
        side.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        side.Apply(new AddService(new("web", [.. addresses], 81, Protocol.Tcp, ForwardingMode.L4, HashPolicy.FiveTuple, 81)));
        side.Apply(new NodeRegister("a", default, NodeSide.Heartbeat("a", "10.0.0.1").Description, Serving: true));
        side.Route("a");
        side.Apply(new NodeSecondAddress("a", side.Node("a").LastChange, IPAddress.Parse("fd00::1"), []));
        side.Tables.Release();
        side.Tables.Reconcile();
        (TrafficRecord record, TimeSpan now) = (new(), TimeSpan.Zero);

        foreach ((char first, char second) in one.Zip(two))
            record.Add([Count(0, first), Count(1, second)], side.State, side.Tables.View.Table, now += PathWatcher.Interval);

        ProbeOutcome closed = new(FindingCode.PortClosed);
        record.Supports(closed, ClientPath.Probed(side.State, "web", "a").Single(), side.State, now).Should().Be(expected);
        record.Add([], side.State, side.Tables.View.Table, now + TimeSpan.FromHours(1));
        record.Totals["web"].Refused.Should().Be((one + two).Count(letter => letter == 'r'), "totals outlast idle paths");

        PathHandshakes Count(int address, char clients)
        {
            NodePlace place = side.Node("a").Places.Single(own => own.Address.AddressFamily == addresses[address].AddressFamily);
            return new(side.State.Services["web"].Endpoints[address].Id, place.Index, clients switch
            {
                'r' => new Handshakes(Begun: 1, Refused: 1),
                's' => new Handshakes(Begun: 1, Completed: 1),
                _ => default,
            });
        }
    }
}
