using GaleLb.State.Log;

namespace GaleLb.Consensus.Tests.Campaign;

public sealed class ConfirmationOracleTests
{
    private static readonly Membership Three =
        new(Enumerable.Range(1, 3).Select(n => new Member(new MemberId((ulong)n), TestCluster.AddressOf(n), MemberRole.Voter)));

    [Theory]
    [InlineData(2, new[] { 10 }, false)]
    [InlineData(2, new[] { 10, 100 }, false)]
    [InlineData(2, new[] { 10, 99 }, true)]
    [InlineData(2, new[] { 100, 10, 99 }, true)]
    [InlineData(1, new[] { 10, 99 }, false)]
    public void Violations_LeaderOfTerm1WasConfirmedAt100_NeedsAnEarlierQuorumOfALaterTerm(ulong term, int[] reports, bool isFound)
    {
        ConfirmationOracle oracle = new();
        oracle.Confirmed(new Term(1), TimeSpan.FromMilliseconds(100));
        oracle.Confirmed(new Term(1), TimeSpan.FromMilliseconds(50));

        foreach ((MemberId member, int at) in Three.Voters.Zip(reports))
            oracle.Reported(new Term(term), member, TimeSpan.FromMilliseconds(at), Three);

        oracle.Violations.Any().Should().Be(isFound);
    }
}
