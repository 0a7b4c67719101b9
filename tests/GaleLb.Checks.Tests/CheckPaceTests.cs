namespace GaleLb.Checks.Tests;

/// <summary>When the checks of a server begin, in milliseconds. "+" passes, "-" fails, "d" drains, and "s" is silence.</summary>
public sealed class CheckPaceTests
{
    private static readonly CheckCounter InUse = new(CheckOutcome.Passed);

    [Theory]
    [InlineData("+++", "0 2000 4000")]
    [InlineData("----", "0 200 2200 4200")]
    [InlineData("ssss", "0 1000 2000 4000")]
    [InlineData("-+-+", "0 200 2200 2400")]
    [InlineData("ddd", "0 2000 4000")]
    [InlineData("sss", "0 1000 2000", 3, 2000, 100)]
    [InlineData("sss", "0 5000 10000", 3, 10_000)]
    [InlineData("--", "0 1500", 2)]
    [InlineData("-----", "0 200 2200 4200 6200", 5)]
    [InlineData("---", "0 500 1500", 3, 1000)]
    [InlineData("---", "0 500 1000", 3, 500)]
    [InlineData("---", "0 100 200", 3, 100)]
    public void Failures_OfAServerInUse_FollowSoonerWithinLimits(
        string results, string expected, int fall = 3, int interval = 2000, int timeout = 1000) =>
        string.Join(' ', new Pace(new(Rise: 2, fall), interval, timeout).Run(InUse, results)).Should().Be(expected);

    [Theory]
    [InlineData("", "+++", 2, "0 200 2200")]
    [InlineData("", "++++", 4, "0 200 2200 4200")]
    [InlineData("+-", "++", 2, "0 2000")]
    [InlineData("++---", "++", 2, "0 2000")]
    [InlineData("+++++++---", "++", 2, "0 200")]
    public void Passes_OfAFailedServer_SaveOneIntervalUnlessItFlaps(string before, string results, int rise, string expected)
    {
        int[] times = [.. new Pace(new(rise, Fall: 3)).Run(new(CheckOutcome.Failed), before + results).Skip(before.Length)];

        string.Join(' ', times.Select(time => time - times[0])).Should().Be(expected);
    }

    [Theory]
    [InlineData(CheckOutcome.Passed, "--+++", "0 200 400 600 2600")]
    [InlineData(CheckOutcome.Passed, "-++--", "0 200 400 2400 4400")]
    [InlineData(null, "--", "0 2000")]
    [InlineData(null, "++", "0 2000")]
    public void SingleFailure_Decides_OnlyASteadyServerIsLookedFor(CheckOutcome? state, string results, string expected) =>
        string.Join(' ', new Pace(new(Rise: 2, Fall: 1)).Run(new(state), results)).Should().Be(expected);

    [Fact]
    public void DecidedAs_FailedAndTheServerStaysAway_EarlyChecksEnd()
    {
        IEnumerable<int> times = new Pace(new(Rise: 2, Fall: 3)).Run(InUse.DecidedAs(CheckOutcome.Failed, TimeSpan.Zero), new('-', 18));

        times.Should().Equal([.. Enumerable.Range(0, 16).Select(check => 200 * check), 5000, 7000]);
    }

    [Theory]
    [InlineData('-')]
    [InlineData('s')]
    public void PauseOfASecond_WithAnyKeys_HasNoMoreChecksThatDecideThanWithoutEarlyOnes(char failure)
    {
        int[] times = [100, 250, 400, 700, 1000, 1400, 2000, 10_000];
        foreach ((int interval, int timeout) in times.SelectMany(interval => times.Select(timeout => (interval, timeout))))
        {
            foreach (int fall in Enumerable.Range(1, 8))
            {
                int deciding = new Pace(new(Rise: 2, fall), interval, timeout).Run(InUse, new(failure, fall)).Last();

                deciding.Should().BeGreaterThanOrEqualTo(Math.Min((fall - 1) * interval, 1500));
            }
        }
    }

    private sealed record Pace(CountingRule Rule, int Interval = 2000, int Timeout = 1000)
    {
        public IEnumerable<int> Run(CheckCounter counter, string results)
        {
            int begun = 0;
            foreach (char result in results)
            {
                yield return begun;
                int ended = begun + (result == 's' ? Timeout : 0);
                counter = counter.After((CheckOutcome)"+-sd".IndexOf(result, StringComparison.Ordinal), Rule, Ms(begun));
                TimeSpan wait = counter.FindWait(Ms(Interval), Ms(Timeout), Ms(ended)) ?? Ms(Interval);
                begun = Math.Max(ended, begun + (int)wait.TotalMilliseconds);
            }
        }

        private static TimeSpan Ms(int milliseconds) => TimeSpan.FromMilliseconds(milliseconds);
    }
}
