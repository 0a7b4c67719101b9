using System.Collections.Immutable;
using GaleLb.Node.Checks;
using GaleLb.Node.Heartbeats;
using GaleLb.Rpc.V1;

namespace GaleLb.Node.Tests.Checks;

public sealed class ConsecutiveFailuresTests
{
    private static readonly ServiceReport Failed = new(ServingStatus.NotServing, [], "port closed");
    private readonly List<string> _log = [];

    [Theory]
    [InlineData(1, "+-+--+", "+-+--+")]
    [InlineData(2, "+-+--+", "++++-+")]
    [InlineData(3, "+--+--+---+-", "+++++++++-++")]
    [InlineData(3, "--+-", "--++")]
    public void Count_WholeNode_FailsFromTheFallthFailureInARow(int fall, string results, string reports)
    {
        ConsecutiveFailures failures = new(fall, _log.Add);

        string said = string.Concat(
            results.Select(r => failures.Count(r == '+' ? ServiceReport.Serving : Failed, []).Status == ServingStatus.Serving ? '+' : '-'));

        said.Should().Be(reports, "only the first check of all counts at once");
    }

    /// <summary>Each round names the failing ones of the services a and b, which have passed before.</summary>
    [Theory]
    [InlineData(3, ",a,a,a", "2000 200 2000 2000")]
    [InlineData(3, "a,ab", "200 2000")]
    [InlineData(1, "ab,ab,", "200 200 2000")]
    [InlineData(1, "a,a", "2000 2000")]
    public void FindWait_SeveralServices_IsShortOnlyIfThatEndangersNone(int fall, string rounds, string expected)
    {
        ConsecutiveFailures failures = new(fall, _log.Add);
        TimeSpan now = TimeSpan.Zero;
        failures.Count(ServiceReport.Serving, ["a", "b"], now);

        IEnumerable<double> waits = rounds.Split(',').Select(failing =>
        {
            failures.Count(new(ServingStatus.Serving, [.. failing.Select(service => $"{service}")], ""), ["a", "b"], now);
            TimeSpan wait = failures.FindWait(["a", "b"], TimeSpan.FromSeconds(2), TimeSpan.FromSeconds(1), now);
            now += wait;
            return wait.TotalMilliseconds;
        });

        string.Join(' ', waits).Should().Be(expected);
    }

    [Fact]
    public void Count_SingleServices_AreCountedOneByOne()
    {
        ConsecutiveFailures failures = new(3, _log.Add);
        string Check(params string[] failing)
        {
            ServiceReport result = failing.Length == 2 ? Failed : new ServiceReport(ServingStatus.Serving, [.. failing], "port closed");
            ServiceReport report = failures.Count(result, ["dns", "web"]);
            return report.Status == ServingStatus.NotServing ? "all" : string.Join(' ', report.NotServing);
        }

        Check().Should().Be("");
        Check("web").Should().Be("");
        Check("web").Should().Be("");
        Check("dns", "web").Should().Be("web", "dns has failed once");
        Check("dns", "web").Should().Be("web");
        Check("dns", "web").Should().Be("all");
        Check("dns").Should().Be("dns");
        Check().Should().Be("");
    }

    [Fact]
    public void Count_ServiceAsksForADrain_CountsAtOnceUnlessItHasFailed()
    {
        ConsecutiveFailures failures = new(2, _log.Add);
        ServiceReport asking = new(ServingStatus.Serving, ["web"], "503") { Draining = ["web"] };

        failures.Count(asking, ["web"]).Should().Be(asking);
        failures.Count(Failed, ["web"]).Draining.Should().Equal(["web"], "it gets no connections while its failures are counted");
        failures.Count(Failed, ["web"]).Should().Be(Failed);
        failures.Count(asking, ["web"]).Status.Should().Be(ServingStatus.NotServing, "it may be starting");
        failures.Count(ServiceReport.Serving, ["web"]);
        failures.Count(asking, ["web"]).Should().Be(asking);
    }

    [Fact]
    public void Count_ServiceIsNew_FailsAtItsFirstCheckWhileOthersKeepTheirCounts()
    {
        ConsecutiveFailures failures = new(3, _log.Add);
        ImmutableArray<string> more = ["dns", "web"];
        failures.Count(ServiceReport.Serving, ["web"]);

        failures.Count(Failed, more).NotServing.Should().Equal("dns");
        failures.Count(Failed, more).NotServing.Should().Equal("dns");
        failures.Count(Failed, more).Status.Should().Be(ServingStatus.NotServing);
    }

    [Fact]
    public void Count_FailuresThatDoNotCountYet_AreLoggedOnceEachTime()
    {
        ConsecutiveFailures failures = new(3, _log.Add);
        foreach (char result in "+--+--+")
            failures.Count(result == '+' ? ServiceReport.Serving : Failed, []);

        _log.Should().Equal(
            Enumerable.Repeat("service check failed: port closed; the node is reported as not serving after 3 consecutive failures", 2));
    }

    [Fact]
    public void Count_CheckStillRuns_KeepsADrainOrAFailure()
    {
        ConsecutiveFailures failures = new(1, _log.Add);
        ServiceReport running = ServiceReport.Serving with { Awaited = ["web"], Unfinished = ["web"] };

        failures.Count(new(ServingStatus.Serving, ["web"], "503") { Draining = ["web"] }, ["web"]);
        failures.Count(running, ["web"]).Draining.Should().Equal("web");
        failures.Count(Failed, ["web"]);
        failures.Count(running, ["web"]).Status.Should().Be(ServingStatus.NotServing);
    }

    [Fact]
    public void Count_FirstFailureAfterADrainHasEnded_IsNotReported()
    {
        ConsecutiveFailures failures = new(3, _log.Add);
        failures.Count(new(ServingStatus.Serving, ["web"], "503") { Draining = ["web"] }, ["web"]);
        failures.Count(ServiceReport.Serving, ["web"]);

        failures.Count(Failed, ["web"]).Should().Be(ServiceReport.Serving);
    }
}
