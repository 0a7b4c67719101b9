using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.Node.Forwarding;
using GaleLb.Node.Hosting;
using GaleLb.Node.Tests.Support;
using GaleLb.Rpc.V1;

namespace GaleLb.Node.Tests.Forwarding;

public sealed class HostHandOverTests
{
    private readonly FakeHostNetwork _network = new()
    {
        Settings = { ["net/ipv4/conf/all/rp_filter"] = 0, ["net/ipv4/conf/eth0/rp_filter"] = 1 },
    };

    private readonly FakeTunnelHost _tunnels = new() { Interfaces = { [IPAddress.Loopback] = "eth0" } };
    private string _kept = "";
    private ulong _graceMs;

    [Theory]
    [InlineData(9000ul, 9000ul)]
    [InlineData(null, 30_000ul)]
    public void HandOver_ConnectionsAreOpen_UndoesNothingAndPassesTheLongestGrace(ulong? graceMs, ulong expected)
    {
        Run([Service(1, 5000), Service(2, graceMs)], host => host.HandOver(_ => true, Keep));

        _network.Steps.Should().Equal("arp_ignore=1", "arp_announce=2", "add 192.0.2.1 lo", "add 192.0.2.2 lo", "rp_filter=2");
        _tunnels.Steps.Should().NotContain("detach eth0");
        _graceMs.Should().Be(expected);
    }

    [Theory]
    [InlineData(false, 5000ul, true)]
    [InlineData(true, 0ul, true)]
    [InlineData(true, 5000ul, false)]
    public void HandOver_KeeperIsNotNeededOrFails_CleansUp(bool hasConnections, ulong graceMs, bool starts)
    {
        Run(
            [Service(1, graceMs)],
            host => host.HandOver(_ => hasConnections, starts ? Keep : (_, _) => throw new HostNetworkException("no memory")));

        _network.Steps.Should().EndWith(["rp_filter=1", "remove 192.0.2.1 lo", "arp_ignore=0", "arp_announce=0"]);
        _tunnels.Steps.Should().EndWith("detach eth0");
    }

    [Fact]
    public void Hold_KeeperRuns_TakesOverWithoutAGapAndRestoresTheFirstSettings()
    {
        Run([Service(1), Service(2)], host => host.HandOver(_ => true, Keep));
        _network.Steps.Clear();

        Run([Service(1)], _ => _network.Steps.Should().Equal("remove 192.0.2.2 lo"));

        _network.Steps.Should().EndWith(["remove 192.0.2.1 lo", "arp_ignore=0", "arp_announce=0", "rp_filter=1"]);
    }

    [Fact]
    public void Parse_TextOfAnotherRelease_IgnoresUnknownLinesButNeedsTheEnd()
    {
        HostChanges.Parse("device lo\nroute x\naddress ::2\nsetting a/b 0 1\nend")!.Format()
            .Should().Be("device lo\naddress ::2\nsetting a/b 0 1\nend");
        HostChanges.Parse("device lo\naddress ::2").Should().BeNull();
    }

    private static ServiceConfig Service(int number, ulong? graceMs = null)
    {
        ServiceConfig service = new() { Name = $"web-{number}", Protocol = "tcp", Forwarding = "l3", Addresses = { $"192.0.2.{number}" } };
        if (graceMs is { } known)
            service.FlowGraceMs = known;
        return service;
    }

    private int Keep(HostChanges changes, ulong graceMs)
    {
        (_kept, _graceMs) = (changes.Format(), graceMs);
        return 1;
    }

    /// <summary>Runs the host setup of one process, from its start to its end.</summary>
    private void Run(ServiceConfig[] services, Action<HostSetup> beforeEnd)
    {
        NodeOptions options = TestOptions.Create() with { Forwarding = new() { Mode = NodeForwardingMode.L3 } };
        NodeLog log = new(TextWriter.Null, new ManualTime());
        using NodeServiceAddresses addresses = new(options, _network, log, new ManualTime());
        using TunnelDecapsulation tunnel = new(options.Forwarding, _network, _tunnels, log);
        HostSetup host = new(options, addresses, tunnel, log) { TakeOver = () => HostChanges.Parse(_kept) };
        host.Hold(IPAddress.Loopback, services);
        beforeEnd(host);
    }
}
