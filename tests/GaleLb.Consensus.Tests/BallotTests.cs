using GaleLb.State.Log;

namespace GaleLb.Consensus.Tests;

public sealed class BallotTests
{
    private static readonly Membership Three =
        new(Enumerable.Range(1, 3).Select(id => new Member(new MemberId((ulong)id), TestCluster.AddressOf(id), MemberRole.Voter)));

    [Theory]
    [InlineData(null, "Granted Granted", true)]
    [InlineData(null, "Granted Refused", null)]
    [InlineData(null, "Granted InDoubt", null)]
    [InlineData(null, "Granted InDoubt InDoubt", true)]
    [InlineData(null, "Granted InDoubt None", false)]
    [InlineData(null, "Refused Refused", false)]
    [InlineData("Granted Granted None", "Granted Refused", false)]
    [InlineData("Granted Granted Refused", "Granted Refused", null)]
    public async Task Count_Votes_DecideAsSoonAsTheMissingOnesDoNotMatter(string? preVotes, string votes, bool? isWon)
    {
        Ballot ballot = Counted(votes, preVotes is null ? null : Counted(preVotes, null));

        bool? result = ballot.Decided.IsCompleted ? await ballot.Decided : null;

        result.Should().Be(isWon);
    }

    [Theory]
    [InlineData(2, false, 2, true)]
    [InlineData(3, false, 2, false)]
    [InlineData(2, true, 2, false)]
    [InlineData(2, false, 1, false)]
    public void TryAsk_AnotherTermOrKindOrTheSameMember_BelongsToAnotherElection(long term, bool preVote, ulong voter, bool belongs)
    {
        Ballot ballot = new(2, preVote: false, Three, null, 0);
        ballot.TryAsk(2, askedPreVote: false, new MemberId(1));

        ballot.TryAsk(term, preVote, new MemberId(voter)).Should().Be(belongs);
    }

    private static Ballot Counted(string votes, Ballot? earlier)
    {
        Ballot ballot = new(2, preVote: false, Three, earlier, 0);
        foreach ((MemberId voter, string vote) in Three.Voters.Zip(votes.Split(' ')))
            ballot.Count(voter, Enum.Parse<Ballot.Vote>(vote));
        return ballot;
    }
}
