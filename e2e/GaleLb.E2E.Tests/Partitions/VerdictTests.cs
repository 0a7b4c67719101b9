namespace GaleLb.E2E.Tests.Partitions;

/// <summary>The sets and the verdicts of <see cref="PartitionTests"/>, without a cluster.</summary>
public sealed class VerdictTests
{
    private static readonly Placement AtTwo = new(Leader: 2, Term: 2, [[2], [2]], []);

    [Fact]
    public void Select_NoWords_GivesTheSetsOfPrivateLinks() =>
        FaultSets.Select().CountBy(set => set.Variant.Name).Select(count => $"{count.Key} {count.Value}")
            .Should().Equal("bgp 23", "arp 23", "arp-holder2 39", "witness-bgp 18", "witness-arp 18", "static 23");

    [Fact]
    public void Select_TheSecondGroup_HasOnlyLinksOfItsVariants() =>
        FaultSets.Select("more").Should().OnlyContain(set => FaultSet.IsName(set.Name) && set.Exists);

    [Theory]
    [InlineData("12+4N", "*12+4N is unknown*")]
    [InlineData("1to1", "*1to1 is unknown*")]
    [InlineData("rip:12", "*rip:12 is unknown*")]
    [InlineData("arp 1B", "*1B is a set of none of these variants: arp")]
    [InlineData("witness-bgp 3N", "*3N is a set of none of these variants: witness-bgp")]
    public void Select_WrongWord_IsNamed(string words, string error) =>
        FluentActions.Invoking(() => FaultSets.Select(words.Split(' '))).Should().Throw<FormatException>().WithMessage(error);

    [Theory]
    [InlineData("bgp:12+1N+3N", true)]
    [InlineData("bgp:12+23+1N+3N", false)]
    [InlineData("bgp:1N+2N+Nto3", false)]
    [InlineData("bgp:1to2+2to3+3to1", false)]
    [InlineData("bgp:1B+2P", true)]
    [InlineData("bgp:1B+2P+3C", false)]
    [InlineData("arp:1L+2M", true)]
    [InlineData("arp:1F+2G+3R+monitor", false)]
    [InlineData("witness-arp:12+1N", true)]
    [InlineData("witness-arp:1N+2N", false)]
    public void CanServe_OfASet_FollowsFromItsLinks(string name, bool expected) =>
        FaultSets.Select(name).Single().CanServe.Should().Be(expected);

    /// <param name="failsUntil">Requests fail from the start until this second. The set is watched for 45 s.</param>
    /// <param name="exitCode">That of health at replica 1. With 0 it says that clients are served.</param>
    [Theory]
    [InlineData("arp:1N", 10, 10, 0, "")]
    [InlineData("arp:1N", 31, 10, 0, "Unserved")]
    [InlineData("arp:1N", 44, 10, 2, "Unserved")]
    [InlineData("arp:1N", 44, 10, 0, "Unserved HealthSaysServed")]
    [InlineData("bgp:1B+2B+3B", 44, 10, 0, "HealthSaysServed")]
    [InlineData("arp:1N", 10, 10, 2, "HealthSaysFailing")]
    [InlineData("arp:12+1N", 10, 10, 2, "")]
    [InlineData("arp:1N", 10, 32, 0, "MovedAgain")]
    public void Of_AnObservation_HasItsBreaches(string name, int failsUntil, int movesAt, int exitCode, string expected)
    {
        Observation seen = new(
            Seconds: 45, Requests: 450, [.. Enumerable.Range(0, failsUntil + 1).Select(second => (double)second)], [new(movesAt, AtTwo)],
            [new(Replica: 1, exitCode, exitCode == 0 ? "clients are served" : "clients fail", [])]);

        string.Join(' ', SetResult.Of(FaultSets.Select(name).Single(), seen).Problems.Select(problem => problem.Kind))
            .Should().Be(expected);
    }
}
