using GaleLb.Consensus.Wire;

namespace GaleLb.Consensus.Tests;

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
}
