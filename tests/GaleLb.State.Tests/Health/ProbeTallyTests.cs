using GaleLb.Decisions.Health;

namespace GaleLb.State.Tests.Health;

public sealed class ProbeTallyTests
{
    /// <summary>"+" has reached the node, "-" has not, and "?" cannot tell.</summary>
    [Theory]
    [InlineData("", NodeReach.Unknown)]
    [InlineData("-??", NodeReach.Unknown)]
    [InlineData("--", NodeReach.Unreachable)]
    [InlineData("-?-", NodeReach.Unreachable)]
    [InlineData("+", NodeReach.Reached)]
    [InlineData("--+", NodeReach.Reached)]
    public void Of_VotesOfThreeReplicas_NeedsOneToReachAndTwoToGiveUp(string votes, NodeReach expected) =>
        ProbeTally.Of(votes.Select(vote => (NodeReach)"?+-".IndexOf(vote, StringComparison.Ordinal)), quorum: 2).Should().Be(expected);
}
