namespace GaleLb.Checks.Tests;

public sealed class CheckCounterTests
{
    /// <summary>"+" passes, "-" fails, "d" drains, and "s" is silence. Below each result is the state after it; "?" is none.</summary>
    [Theory]
    [InlineData("", "+++", "?++")]
    [InlineData("", "s+-++", "----+")]
    [InlineData("", "++--+-s-", "?++++++-")]
    [InlineData("", "++d--d---d", "?+dddddd--")]
    [InlineData("unasked", "++ddd", "?+++d")]
    [InlineData("unasked", "d", "d")]
    [InlineData("forgives", "-d", "-d")]
    [InlineData("awaits", "----++---", "?????+++-")]
    public void After_Results_FollowTheRule(string option, string results, string expected)
    {
        CountingRule rule = new(Rise: 2, Fall: 3)
        {
            IsUnaskedDrain = option == "unasked",
            ForgivesFailure = option == "forgives",
            AwaitsStart = option == "awaits",
        };
        CheckCounter counter = default;

        string states = string.Concat(results.Select(result =>
        {
            counter = counter.After((CheckOutcome)"+-sd".IndexOf(result, StringComparison.Ordinal), rule);
            return counter.State is { } state ? "+-sd"[(int)state] : '?';
        }));

        states.Should().Be(expected);
    }

    [Fact]
    public void DecidedAs_AfterPasses_CountsThemAgain()
    {
        CountingRule rule = new(Rise: 2, Fall: 3);
        CheckCounter counter = new CheckCounter(CheckOutcome.Passed).After(CheckOutcome.Passed, rule)
            .DecidedAs(CheckOutcome.Failed, TimeSpan.Zero);

        counter.IsDecided.Should().BeTrue();
        counter.After(CheckOutcome.Passed, rule).State.Should().Be(CheckOutcome.Failed);
    }
}
