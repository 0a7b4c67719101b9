using GaleLb.State.Log;

namespace GaleLb.Consensus.Tests;

public sealed class ShortLeadershipTests
{
    /// <summary>The replica never learns what has become of the entry.</summary>
    [Fact]
    public async Task ProposeAsync_LeadershipBeginsAndEndsBetweenTwoTicks_Ends()
    {
        await using ScriptedMember member = await ScriptedMember.StartAsync();
        await member.LeadAsync();
        Task<ProposalResult> proposal = member.Replica.ProposeAsync("two"u8.ToArray(), CancellationToken.None);
        await member.UntilAsync(() => member.Replica.Status.LastIndex == new LogIndex(3));

        await member.AppendAsync(ScriptedMember.Third, term: 3, previous: (0, 0));

        await member.UntilAsync(() => proposal.IsCompleted, ticks: true);
        (await proposal).Outcome.Should().Be(ProposalOutcome.Unknown);
    }
}
