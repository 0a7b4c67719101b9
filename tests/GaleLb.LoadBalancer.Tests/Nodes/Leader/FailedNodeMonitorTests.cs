using GaleLb.Decisions.Health;
using GaleLb.LoadBalancer.Nodes.Leader;
using GaleLb.LoadBalancer.Paths;
using GaleLb.LoadBalancer.Tests.Paths;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using Microsoft.Extensions.Logging.Abstractions;

namespace GaleLb.LoadBalancer.Tests.Nodes.Leader;

/// <summary>Only the node n1 stays healthy.</summary>
public sealed class FailedNodeMonitorTests
{
    private readonly ScriptedPorts _ports = new() { Finds = (_, node) => node == "n1" ? PortState.Open : PortState.Absent };

    [Theory]
    [InlineData("Unreachable", "Unknown", 0)]
    [InlineData("Unknown", "Unknown", 2)]
    [InlineData("Unreachable", "Reached", 2)]
    public async Task Round_LeaderReachesNoSuspect_TheyLeaveIfAMajorityAgreesAndNobodyObjects(string second, string third, int suspects)
    {
        await using PeerDouble one = await StartPeerAsync(0x22, second), other = await StartPeerAsync(0x33, third);
        await using NodeSide side = await NodeSide.LinkedToAsync(one, other);
        await using FailedNodeMonitor monitor = MonitorOf(side, ofSuspects: true);
        await side.RunAsync(4, Nodes(5));
        await side.RunAsync(12, Nodes(1));
        side.AddMember(one.Id, one.Address);
        side.AddMember(other.Id, other.Address);

        await monitor.RunOnceAsync(CancellationToken.None);
        await side.RoundAsync();

        side.State.Tally.Suspect.Should().Be(suspects);
    }

    [Theory]
    [InlineData("Reached", NodePhase.Routable)]
    [InlineData("Unknown", NodePhase.Down)]
    public async Task Round_UnansweredNode_ReturnsIfOneReplicaReachesIt(string there, NodePhase expected)
    {
        await using PeerDouble peer = await StartPeerAsync(0x22, there);
        await using NodeSide side = await NodeSide.LinkedToAsync(peer);
        await using FailedNodeMonitor monitor = MonitorOf(side, ofSuspects: false);
        await side.RunAsync(4, Nodes(2));
        side.Health.Unanswered(["n2"]);
        await side.RunAsync(10, Nodes(2));

        await monitor.RunOnceAsync(CancellationToken.None);
        await side.RunAsync(1, Nodes(2));

        side.Node("n2").Phase.Should().Be(expected);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Round_UnansweredNode_TellsTheReplicasWhetherItHasRefused(bool hasRefused)
    {
        await using PeerDouble peer = await PeerDouble.StartAsync(new MemberId(0x22));
        await using NodeSide side = await NodeSide.LinkedToAsync(peer);
        await using FailedNodeMonitor monitor = MonitorOf(side, ofSuspects: false);
        ConnectRequest? asked = null;
        peer.Called = request =>
        {
            asked = (ConnectRequest)request;
            return new ConnectResponse();
        };
        await side.RunAsync(4, Nodes(2));
        side.Health.Unanswered(["n2"], hasRefused);
        await side.RunAsync(10, Nodes(2));

        await monitor.RunOnceAsync(CancellationToken.None);

        asked!.HaveRefused.Contains("n2").Should().Be(hasRefused);
    }

    [Fact]
    public async Task Round_MoreSuspectsThanFitInAMessage_EachGetsItsTurn()
    {
        await using NodeSide side = new();
        await using FailedNodeMonitor monitor = MonitorOf(side, ofSuspects: true);
        await side.RunAsync(4, Nodes(140));
        await monitor.RunOnceAsync(CancellationToken.None);
        await side.RunAsync(12, Nodes(1));
        _ports.Finds = (_, _) => PortState.Open;

        await monitor.RunOnceAsync(CancellationToken.None);
        _ports.Probed.Should().HaveCount(ConnectSurvey.NodesMax);
        await monitor.RunOnceAsync(CancellationToken.None);

        _ports.Probed.Take(69).Should().BeEquivalentTo(side.State.Nodes.Values.Where(node => node.IsSuspect).Select(node => node.Name));
    }

    private static (string Name, string Address)[] Nodes(int count) =>
        [.. Enumerable.Range(1, count).Select(n => ($"n{n}", $"10.0.0.{n}"))];

    private static async Task<PeerDouble> StartPeerAsync(ulong id, string finds)
    {
        PeerDouble peer = await PeerDouble.StartAsync(new MemberId(id));
        peer.Called = request => Enum.Parse<NodeReach>(finds) switch
        {
            NodeReach.Reached => new ConnectResponse { Reached = { ((ConnectRequest)request).Failed } },
            NodeReach.Unreachable => new ConnectResponse { Unreachable = { ((ConnectRequest)request).Failed } },
            _ => new ConnectResponse(),
        };
        return peer;
    }

    private FailedNodeMonitor MonitorOf(NodeSide side, bool ofSuspects)
    {
        LifeDiagnosis inUse = LifeDiagnosisTests.ProbeOf(side.Tables.View.Table);
        ConnectSurvey survey = new(side.Network, inUse, _ports.DiagnosisOf(side), null, side.Time, NullLogger<ConnectSurvey>.Instance);
        return new FailedNodeMonitor(ofSuspects, side.Replica, side.Health, survey, side.Time, NullLogger<FailedNodeMonitor>.Instance);
    }
}
