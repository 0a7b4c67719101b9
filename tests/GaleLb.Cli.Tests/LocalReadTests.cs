namespace GaleLb.Cli.Tests;

/// <summary>Tests the commands that read against a replica without a leader.</summary>
public sealed class LocalReadTests
{
    [Theory]
    [InlineData("addresses", "addresses", "addresses?consistency=local")]
    [InlineData("blacklist", "blacklist", "blacklist?consistency=local")]
    [InlineData("blocks", "blocks", "blocks?consistency=local")]
    [InlineData("config", "config", "config?consistency=local")]
    [InlineData("diff 1 2", "diff?from=1&to=2", "diff?from=1&to=2&consistency=local")]
    [InlineData("events", "events?after=0", "events?after=0&consistency=local")]
    [InlineData("groups", "groups", "groups?consistency=local")]
    [InlineData("nodes", "nodes?open=true", "nodes?consistency=local&open=true")]
    [InlineData("pools", "pools", "pools?consistency=local")]
    [InlineData("ring web", "services/web/ring", "services/web/ring?consistency=local")]
    [InlineData("services", "services", "services?consistency=local")]
    [InlineData("services show web", "services/web/nodes", "services/web/nodes?consistency=local")]
    [InlineData("state", "state", "state?consistency=local")]
    [InlineData("state --index 4", "state?index=4", "state?index=4&consistency=local")]
    [InlineData("tokens", "tokens", "tokens?consistency=local")]
    public async Task Read_WithoutALeader_AdvisesAnOptionThatWorks(string command, string usual, string local)
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync())
            .RefuseRead($"GET /api/v1/{usual}").Answer($"GET /api/v1/{local}", "{}");
        string[] args = ["--api", replica.Url, .. command.Split(' ')];

        GalectlRun refused = await GalectlRun.OfAsync(args), answered = await GalectlRun.OfAsync([.. args, "--local"]);

        refused.ExitCode.Should().Be(1);
        refused.Error.Should().Contain("With --local, it answers.");
        (answered.ExitCode, answered.Error).Should().Be((0, ""));
    }

    [Fact]
    public async Task Addresses_WhoseHolderNoLongerAnswersForThem_AreUnserved()
    {
        const string addresses = """{"addresses":[{"address":"10.0.0.50","holder":"a1","reason":"first","unserved":true}]}""";

        GalectlRun run = await GalectlRun.WithAnswerAsync("addresses --local", "GET addresses?consistency=local", addresses);

        run.Lines.Should().Contain(line => line.StartsWith("10.0.0.50 a1 - unserved", StringComparison.Ordinal));
    }
}
