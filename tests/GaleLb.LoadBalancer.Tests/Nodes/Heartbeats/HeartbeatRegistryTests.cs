using GaleLb.Consensus;
using GaleLb.Decisions.Health;
using GaleLb.LoadBalancer.Nodes.Heartbeats;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using Grpc.Core;

namespace GaleLb.LoadBalancer.Tests.Nodes.Heartbeats;

public sealed class HeartbeatRegistryTests : IAsyncDisposable
{
    private readonly NodeSide _side = new();

    public HeartbeatRegistryTests() => _side.Replica.Role = RaftRole.Follower;

    private HeartbeatRegistry Registry => _side.Registry;

    public ValueTask DisposeAsync() => _side.DisposeAsync();

    [Fact]
    [Trait("Category", "Extended")]
    public void Hear_AtTheLimit_TakesKnownProcessesAndNewOnesWhenReplacedOnesAreSilent()
    {
        Heartbeat first = NodeSide.Heartbeat("n1", "10.98.2.101");
        for (ulong instance = 1; instance <= ForwardingTable.NodesMax; instance++)
            Registry.Hear(first with { Description = first.Description with { Instance = instance } });

        Registry.Hear(first);
        _side.Invoking(side => side.Hear("n2", "10.98.2.102")).Should().Throw<RpcException>().WithMessage("*at most 16383 nodes*");
        _side.Time.Advance(TimeSpan.FromSeconds(6));
        _side.Hear("n2", "10.98.2.102");

        Registry.LastHeardHere().Ages.Select(age => age.Node).Should().BeEquivalentTo("n1", "n2");
    }

    [Fact]
    public void RequeueUnsent_NewerHeartbeatWasSent_SendsNothingAgain()
    {
        _side.Hear("n1", "10.98.2.101");
        List<ReceivedHeartbeat> lost = Registry.TakeUnsent(1);
        _side.Time.Advance(TimeSpan.FromSeconds(1));
        _side.Hear("n1", "10.98.2.101");
        Registry.TakeUnsent(1).Should().ContainSingle();

        Registry.RequeueUnsent(lost);

        Registry.TakeUnsent(1).Should().BeEmpty();
    }

    [Fact]
    public async Task Heartbeat_WithTheIndexOfItsChecks_ReachesTheLeaderWithItAndGetsTheVerdict()
    {
        await using PeerDouble leader = await PeerDouble.StartAsync(new MemberId(0x22));
        await using NodeSide side = await NodeSide.LinkedToAsync(leader);
        (side.Replica.Role, side.Replica.Follows) = (RaftRole.Follower, leader.Id);
        leader.Observed = async (batches, answers) =>
        {
            await foreach (ObservationBatch batch in batches)
            {
                ObservationAnswer answer = new() { Node = "n1", Instance = 1, Notice = $"index {batch.Heartbeats[0].Facts.ChecksIndex}" };
                await answers.WriteAsync(new() { Answers = { answer } });
            }
        };
        side.Registry.Hear(NodeSide.Heartbeat("n1", "10.98.2.101") with { ChecksIndex = 9 });

        await side.Forwarder.RunOnceAsync(CancellationToken.None);

        side.Hear("n1", "10.98.2.101");
        side.Registry.TakeUnsent(1).Single().Verdict.Notice.Should().Be("index 9");
    }
}
