using System.Net;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.State.Blocks;
using GaleLb.State.Forwarding;
using static GaleLb.Bpf.Tests.Support.PacketBuilder;
using static GaleLb.Bpf.Tests.Support.PolicyRig;

namespace GaleLb.Bpf.Tests;

/// <summary>Tests client_limits. The service has one node, 0.</summary>
public sealed class ClientLimitTests(PacketRig rig) : IClassFixture<PacketRig>
{
    private const string Greedy = "198.18.0.1";

    private readonly PolicyRig _service = new(rig);

    [RootTheory]
    [InlineData(Greedy, Greedy, "198.18.0.2")]
    [InlineData("2001:db8:c:1::1", "2001:db8:c:1:ffff::2", "2001:db8:c:2::1")]
    public void Client_HasItsConnections_IsResetUntilOneEndsWhileOthersAreServed(string client, string sameClient, string other)
    {
        Begin(connections: 3);
        ulong before = Packets(GaleReason.DropClientConnections);

        Ports(client, 0, 4).Select(_service.Connect).Should().Equal(0, 0, 0, Reset);
        _service.Connect(At(sameClient, 4)).Should().Be(Reset);
        _service.Connect(At(other, 0)).Should().Be(0);
        _service.Send(At(client, 0), Ack).Should().Be(0, "open connections continue");
        _service.Close(At(client, 0));

        Ports(client, 5, 2).Select(_service.Connect).Should().Equal(0, Reset);
        (Packets(GaleReason.DropClientConnections) - before).Should().Be(3);
    }

    [RootFact]
    public void Handshakes_ManyAtOnce_UseUpNothingAndAreCheckedWhenTheyComplete()
    {
        Begin(connections: 3, perSecond: 5);

        Ports(Greedy, 0, 50).Select(client => _service.Send(client, Syn)).Should().OnlyContain(node => node == 0);

        rig.Map("client_tallies").Keys<GaleAddress>().Should().BeEmpty();
        Ports(Greedy, 0, 5).Select(_service.Confirm).Should().Equal(0, 0, 0, Reset, Reset);
    }

    [RootFact]
    public void Connection_ResetAndOpenedAgainAtTheSamePort_CountsToo()
    {
        Begin(connections: 1);
        _service.Connect(At(Greedy, 0)).Should().Be(0);
        _service.Send(At(Greedy, 0), Rst);
        _service.Connect(At(Greedy, 0)).Should().Be(0);
        _service.Connect(At(Greedy, 1)).Should().Be(Reset);
        _service.Send(At(Greedy, 0), Rst);
        _service.Connect(At(Greedy, 1)).Should().Be(0);

        _service.Connect(At(Greedy, 0)).Should().Be(Reset);
    }

    [RootFact]
    public void Client_OpensConnectionsTooFast_IsDroppedUntilItsAllowanceReturns()
    {
        Begin(perSecond: 4);
        ulong before = Packets(GaleReason.DropClientRate);
        _service.Connect(At(Greedy, 0)).Should().Be(0);
        _service.Send(At(Greedy, 9), Syn).Should().Be(0);
        ulong first = ChangeDue(due => due);
        _service.Connect(At(Greedy, 1)).Should().Be(0);
        ChangeDue(due => due + 600_000_000_000).Should().BeGreaterThanOrEqualTo(first + 250_000_000, "each one takes a quarter");

        _service.Send(At(Greedy, 2), Syn).Should().Be(Dropped);
        _service.Confirm(At(Greedy, 9)).Should().Be(Dropped);
        _service.Connect(At("198.18.0.2", 0)).Should().Be(0);
        ChangeDue(_ => 0);

        _service.Send(At(Greedy, 9), Ack).Should().Be(0);
        Ports(Greedy, 2, 3).Select(_service.Connect).Should().Equal([0, 0, 0], "a second's connections may come at once");
        (Packets(GaleReason.DropClientRate) - before).Should().Be(2);
    }

    [RootFact]
    public void Client_InAnExceptedNetwork_HasNoLimits()
    {
        Begin(connections: 1, perSecond: 1);
        rig.Map("allowed_clients").Update(
            GaleAllowedKey.From(new ServiceId(1 | GaleLimit.AllowedExcept), new ClientPrefix(IPAddress.Parse("198.18.0.0"), 24)), 0u);

        Ports(Greedy, 0, 5).Select(_service.Connect).Should().OnlyContain(node => node == 0);
        Ports("198.18.1.1", 0, 2).Select(_service.Connect).Should().Equal(0, Reset);
    }

    [RootFact]
    public void Count_EvictedOrOfFlowsThatAreGone_IsCorrectedByTheSweep()
    {
        Begin(connections: 2);
        Ports(Greedy, 0, 2).Select(_service.Connect).Should().Equal(0, 0);
        _service.Evict("client_tallies");
        _service.Sweep();
        _service.Connect(At(Greedy, 2)).Should().Be(Reset);

        for (int set = 0; set < rig.Table.Sets; set++)
            rig.FlowSet(set) = default;
        _service.Sweep();

        Ports(Greedy, 3, 3).Select(_service.Connect).Should().Equal(0, 0, Reset);
    }

    private static IPEndPoint At(string client, int port) => new(IPAddress.Parse(client), 40_000 + port);

    private static IEnumerable<IPEndPoint> Ports(string client, int first, int count) =>
        Enumerable.Range(first, count).Select(port => At(client, port));

    private void Begin(uint connections = 0, uint perSecond = 0) => _service.Begin(
        new GaleServicePolicy
        {
            Flags = GaleServiceFlag.ClientLimits,
            ClientConnections = connections,
            ClientIntervalNs = perSecond == 0 ? 0 : 1_000_000_000 / perSecond,
        },
        [100]);

    private ulong Packets(GaleReason reason) => rig.Counters()[reason].Packets;

    /// <summary>Changes when the clients have their whole allowance again. Returns the former time of one of them.</summary>
    private ulong ChangeDue(Func<ulong, ulong> change)
    {
        BpfMap map = rig.Map("client_tallies");
        GaleTally tally = default;
        foreach (GaleAddress key in map.Keys<GaleAddress>())
        {
            map.TryLookUp(key, out tally);
            map.Update(key, tally with { DueNs = change(tally.DueNs) });
        }

        return tally.DueNs;
    }
}
