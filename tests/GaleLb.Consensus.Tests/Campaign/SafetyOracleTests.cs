using GaleLb.Consensus.Wire;
using GaleLb.State.Log;

namespace GaleLb.Consensus.Tests.Campaign;

public sealed class SafetyOracleTests
{
    private static readonly MemberId A = new(1), B = new(2), C = new(3);
    private readonly SafetyOracle _oracle = new();

    [Fact]
    public void Sent_EntriesOfTwoLeadersOfOneTerm_IsFound()
    {
        _oracle.Sent(Append(A, new Term(1), Entry(1, "x")));
        _oracle.Violations.Should().BeEmpty();

        _oracle.Sent(Append(B, new Term(1), Entry(1, "x")));

        _oracle.Violations.Should().ContainSingle().Which.Should().StartWith("one leader");
    }

    [Fact]
    public void Sent_SecondVoteInATerm_IsFound()
    {
        _oracle.Sent(new VoteResponse(C, A, new Term(1), PreVote: false, Granted: true));
        _oracle.Sent(new VoteResponse(C, B, new Term(1), PreVote: true, Granted: true));
        _oracle.Sent(new VoteResponse(C, B, new Term(2), PreVote: false, Granted: true));
        _oracle.Violations.Should().BeEmpty();

        // A candidate votes for itself.
        _oracle.Sent(new VoteRequest(C, B, new Term(2), PreVote: false, LogIndex.Zero, Term.Zero, Transfer: false));

        _oracle.Violations.Should().ContainSingle().Which.Should().StartWith("one vote");
    }

    [Fact]
    public void Sent_OtherContentsWithTheSameIndexAndTerm_IsFound()
    {
        _oracle.Sent(Append(A, new Term(1), Entry(1, "x")));

        _oracle.Sent(Append(A, new Term(1), Entry(1, "y")));

        _oracle.Violations.Should().ContainSingle().Which.Should().StartWith("log matching");
    }

    [Fact]
    public void Applying_DifferentEntriesAtOneIndex_IsFound()
    {
        _oracle.Applying(Entry(1, "x"));
        _oracle.Applying(Entry(1, "x"));
        _oracle.Violations.Should().BeEmpty();

        _oracle.Applying(Entry(1, "y"));

        _oracle.Violations.Should().ContainSingle().Which.Should().StartWith("state machine safety");
    }

    [Fact]
    public void Recovered_WithoutTheVoteOfItsTerm_IsFound()
    {
        _oracle.Sent(new VoteResponse(C, A, new Term(1), PreVote: false, Granted: true));
        _oracle.Recovered(C, new HardState(new Term(1), A), LogIndex.Zero, LogLoss.None);
        _oracle.Recovered(C, new HardState(new Term(2), MemberId.None), LogIndex.Zero, LogLoss.None);
        _oracle.Violations.Should().BeEmpty();

        _oracle.Recovered(C, new HardState(new Term(1), MemberId.None), LogIndex.Zero, LogLoss.None);

        _oracle.Violations.Should().ContainSingle().Which.Should().Contain("has forgotten its vote");
    }

    [Theory]
    [InlineData(2, 4, LogLoss.None, true)]
    [InlineData(2, 5, LogLoss.None, false)]
    [InlineData(2, 4, LogLoss.Possible, false)]
    [InlineData(3, 4, LogLoss.None, false)]
    public void Recovered_AfterAcknowledgingEntry5InTerm2_FindsOnlyASilentLoss(ulong term, ulong last, LogLoss loss, bool isFound)
    {
        foreach ((ulong inTerm, ulong index) in new[] { (2UL, 5UL), (2UL, 3UL), (1UL, 9UL) })
            _oracle.Sent(new AppendResponse(C, A, new Term(inTerm), Accepted: true, new LogIndex(index), LogIndex.Zero, Term.Zero));

        _oracle.Recovered(C, new HardState(new Term(term), MemberId.None), new LogIndex(last), loss);

        _oracle.Violations.Should().HaveCount(isFound ? 1 : 0);
    }

    private static Entry Entry(ulong index, string payload) =>
        new(new LogIndex(index), new Term(1), EntryKind.Command, System.Text.Encoding.UTF8.GetBytes(payload));

    private static AppendRequest Append(MemberId from, Term term, Entry entry) =>
        new(from, C, term, LogIndex.Zero, Term.Zero, [entry], LogIndex.Zero);
}
