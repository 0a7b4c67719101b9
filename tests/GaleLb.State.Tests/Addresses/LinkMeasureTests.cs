using GaleLb.Decisions.Leases;

namespace GaleLb.State.Tests.Addresses;

public sealed class LinkMeasureTests
{
    /// <param name="rounds">The missed small exchanges of each round. "L" misses only the large one, and "x" all.</param>
    [Theory]
    [InlineData("000000000", FrameSizes.None, FrameSizes.None)]
    [InlineData("0000000000", FrameSizes.None, FrameSizes.All)]
    [InlineData("0000000001", FrameSizes.None, FrameSizes.None)]
    [InlineData("10000000000", FrameSizes.None, FrameSizes.All)]
    [InlineData("xxxxxx0000", FrameSizes.None, FrameSizes.None)]
    [InlineData("2222221", FrameSizes.Small, FrameSizes.None)]
    [InlineData("1111111112", FrameSizes.None, FrameSizes.None)]
    [InlineData("xx00xx0x", FrameSizes.Small, FrameSizes.None)]
    [InlineData("2222222000", FrameSizes.Small, FrameSizes.None)]
    [InlineData("22222220000", FrameSizes.None, FrameSizes.None)]
    [InlineData("0000000000LLLLLL", FrameSizes.None, FrameSizes.Small)]
    [InlineData("0000000000LLLLLLL", FrameSizes.Large, FrameSizes.Small)]
    [InlineData("0000000000LLLLLLLL0L", FrameSizes.Large, FrameSizes.Small)]
    [InlineData("0000000000LLLLLLLL000", FrameSizes.None, FrameSizes.Small)]
    public void After_TheseRounds_JudgesTheLink(string rounds, FrameSizes loses, FrameSizes carries)
    {
        LinkMeasure measure = rounds.Aggregate(new LinkMeasure(), (so, round) => round switch
        {
            'L' => so.After(0, missesLarge: true),
            'x' => so.After(LinkMeasure.SmallPerRound, missesLarge: true),
            _ => so.After(round - '0', missesLarge: false),
        });

        (measure.Loses, measure.Carries).Should().Be((loses, carries));
    }

    [Fact]
    public void After_TwoRoundsSinceTheStart_KnowsWhatTheGatewayAnswers()
    {
        new LinkMeasure().After(0, missesLarge: false).After(0, missesLarge: false).HasCarried.Should().Be(FrameSizes.All);
        new LinkMeasure().After(0, missesLarge: true).After(0, missesLarge: true).HasCarried.Should().Be(FrameSizes.Small);
        new LinkMeasure().After(1, missesLarge: false).After(0, missesLarge: false).HasCarried.Should().Be(FrameSizes.None);
    }

    [Theory]
    [InlineData(100, 1_999, FrameSizes.Small)]
    [InlineData(100, 2_000, FrameSizes.None)]
    [InlineData(400_000, 620_000, FrameSizes.None)]
    [InlineData(400_000, 580_000, FrameSizes.Small)]
    public void After_MissesOfABusyLink_CountUnlessItBringsManyMorePacketsThanBefore(ulong before, ulong packets, FrameSizes loses)
    {
        LinkMeasure sound = Enumerable.Range(0, 100).Aggregate(new LinkMeasure(), (so, _) => so.After(0, missesLarge: false, before));

        Enumerable.Range(0, 30).Aggregate(sound, (so, _) => so.After(2, missesLarge: true, packets)).Loses.Should().Be(loses);
    }

    /// <summary>The fault comes and goes for some hours. The report of the other link is two rounds old.</summary>
    [Theory]
    [InlineData(5, 5)]
    [InlineData(15, 15)]
    [InlineData(25, 25)]
    [InlineData(40, 40)]
    [InlineData(75, 75)]
    [InlineData(100, 100)]
    [InlineData(0, 100)]
    public void After_LossesThatTwoLinksShare_MakeNeitherBetter(int smallPercent, int largePercent)
    {
        Random random = new(168);
        List<(LinkMeasure One, LinkMeasure Other)> rounds = [default, default, default];
        for (int round = 0; round < 6000; round++)
        {
            bool isFaulty = round % 300 >= 30;
            rounds.Add((Next(rounds[^1].One, isFaulty), Next(rounds[^1].Other, isFaulty)));
        }

        rounds.Zip(rounds.Skip(2)).Count(pair => IsBetter(pair.First.One, pair.Second.Other) || IsBetter(pair.Second.One, pair.First.Other))
            .Should().Be(0);

        LinkMeasure Next(LinkMeasure so, bool isFaulty) => so.After(
            Enumerable.Range(0, LinkMeasure.SmallPerRound).Count(_ => isFaulty && random.Next(100) < smallPercent),
            isFaulty && random.Next(100) < largePercent);

        static bool IsBetter(LinkMeasure one, LinkMeasure other) =>
            new LinkQuality(one.Loses, one.Carries).Beats(new(other.Loses, other.Carries));
    }
}
