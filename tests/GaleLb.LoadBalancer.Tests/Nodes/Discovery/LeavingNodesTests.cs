using System.Net;
using GaleLb.LoadBalancer.Nodes.Discovery;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Tests.Nodes.Discovery;

/// <summary>Finds the second at which a drained node is removed, given what two replicas report.</summary>
public sealed class LeavingNodesTests
{
    private const string Name = "db-10.98.2.11";
    private const int Day = 86_400, Never = -1;

    [Fact]
    public async Task Node_WithoutConnections_GoesWithTheSecondSurvey() => (await RemovedAtAsync(_ => Survey(new()))).Should().Be(5);

    [Fact]
    public async Task Node_WithAConnectionAtAnotherReplica_StaysAsLongAsThat()
    {
        (await RemovedAtAsync(_ => Survey(new() { Connections = true }), isDown: true)).Should().Be(Never);
        (await RemovedAtAsync(at => Survey(new() { Connections = at < 30 }))).Should().Be(35);
        (await RemovedAtAsync(at => Survey(new() { Connections = at < 3600 }))).Should().BeInRange(3605, 3665);
    }

    [Theory]
    [InlineData(FlowRefusal.All, 5)]
    [InlineData(FlowRefusal.Silent, Never)]
    public async Task Node_ThatIsDownForItsFlowGrace_StaysOnlyWithConnectionsThatItKeeps(FlowRefusal refusal, int expected) =>
        (await RemovedAtAsync(_ => Survey(new() { Connections = true }), isDown: true, refusal: refusal)).Should().Be(expected);

    [Fact]
    public async Task Node_WithAnEndlessUdpFlow_GoesAfterFiveMinutes() =>
        (await RemovedAtAsync(_ => Survey(new() { DatagramFlows = true }))).Should().BeInRange(305, 340);

    [Fact]
    public async Task Node_ThatNoReplicaReaches_GoesWithItsConnections()
    {
        NodeUse lost = new() { Connections = true, Unreachable = true };

        (await RemovedAtAsync(_ => Survey(lost, own: lost))).Should().Be(5);
        (await RemovedAtAsync(_ => Survey(lost))).Should().Be(Never);
    }

    [Fact]
    public async Task Node_ThatAReplicaHasNotDrainedYet_Stays() => (await RemovedAtAsync(_ => Survey(null))).Should().Be(Never);

    [Fact]
    public async Task Node_WhileAReplicaIsSilent_WaitsTwoMinutes() =>
        (await RemovedAtAsync(_ => Survey(new()) with { IsIncomplete = true })).Should().BeInRange(125, 140);

    [Theory]
    [InlineData("tcp", false, 1000, 1000 + (124 * 60))]
    [InlineData("tcp", true, 1000, 1060)]
    [InlineData("tcp", false, 2 * Day, Day)]
    [InlineData("udp", false, 2 * Day, 300)]
    public async Task Node_WithL3_GoesAfterSilenceOrAtTheLimit(string protocol, bool isDown, int lastPacket, int expected) =>
        (await RemovedAtAsync(
            at => Survey(new() { Packets = (ulong)Math.Min(at, lastPacket) }), $"protocol = '{protocol}'\nforwarding = 'l3'", isDown))
            .Should().BeInRange(expected, expected + 130);

    private static UseSurvey Survey(NodeUse? other, NodeUse? own = null) =>
        new([new() { [Name] = own ?? new() }, other is null ? [] : new() { [Name] = other }], IsIncomplete: false);

    private static async Task<int> RemovedAtAsync(
        Func<int, UseSurvey> survey, string service = "", bool isDown = false, FlowRefusal refusal = FlowRefusal.None)
    {
        await using NodeSide side =
            new(founded: false, services: $"[[services]]\nname = 'web'\nport = 80\naddresses = ['192.0.2.1']\n{service}\n");
        await side.RunAsync(0.3);
        side.Replica.Apply(new DefineNode(new NodeDefinition(Name, IPAddress.Parse("10.98.2.11"), 0, 0, []))).IsOk.Should().BeTrue();
        NodeRecord node = side.Node(Name) with { Phase = isDown ? NodePhase.Down : NodePhase.Routable, Refusal = refusal };
        ClusterState state = side.State with { Nodes = side.State.Nodes.SetItem(Name, node) };
        LeavingNodes leaving = new();
        for (int at = 0; at < Day + 1000; at += 5)
        {
            TimeSpan now = TimeSpan.FromSeconds(at);
            if (leaving.Watch([node], now) && leaving.Take(survey(at), state, now) is [Name])
                return at;
        }
        return Never;
    }
}
