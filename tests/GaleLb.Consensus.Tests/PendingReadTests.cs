using GaleLb.Consensus.Wire;

namespace GaleLb.Consensus.Tests;

[Trait("Category", "Extended")]
public sealed class PendingReadTests
{
    /// <summary>DotNext ends the read while it holds its lock. The read must not continue on that thread.</summary>
    [Fact]
    public async Task Leadership_EndsWhileAReadWaitsForAQuorum_TheReplicaFollowsTheNextLeader()
    {
        await using ScriptedMember member = await ScriptedMember.StartAsync();
        await member.LeadAsync();
        Task<ReadResult> read = member.Replica.ReadBarrierAsync(CancellationToken.None);

        AppendResponse answer = await member.AppendAsync(ScriptedMember.Third, term: 3, previous: (2, 2));

        answer.Accepted.Should().BeTrue();
        member.Replica.Status.Leader.Should().Be(ScriptedMember.Third);
        (await read.WaitAsync(ScriptedMember.Patience)).Index.Should().BeNull();
    }

    /// <summary>The caller and the request to the leader have the same timeout, so both can end at the same moment.</summary>
    [Fact]
    public async Task ReadBarrierAsync_CancelledWhileTheLeaderDoesNotAnswer_EndsAsCancelled()
    {
        using CancellationTokenSource caller = new();
        await using TestCluster cluster = new(3)
        {
            Send = message =>
            {
                if (message is not CalledMessage { Body: ReadIndexRequest })
                    return message;
                caller.Cancel();
                throw new TimeoutException();
            },
        };
        cluster.StartAll();
        await cluster.ElectAsync();
        await cluster.WriteAsync("one");
        TestCluster.Node follower = await cluster.EventuallyAsync(
            "a replica follows", () => cluster.Running.FirstOrDefault(n => !n.Replica.IsLeading && !n.Replica.Status.Leader.IsNone));

        Func<Task> read = () => follower.Replica.ReadBarrierAsync(caller.Token);

        await read.Should().ThrowAsync<OperationCanceledException>();
    }
}
