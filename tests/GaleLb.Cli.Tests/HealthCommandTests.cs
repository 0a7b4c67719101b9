namespace GaleLb.Cli.Tests;

public sealed class HealthCommandTests
{
    [Theory]
    [InlineData("ok", "OK", 0)]
    [InlineData("risk", "WARNING", 1)]
    [InlineData("outage", "CRITICAL", 2)]
    [InlineData("unknown", "UNKNOWN", 3)]
    public async Task Health_InEachState_AnswersAsAMonitoringPlugin(string state, string word, int code)
    {
        await using ReplicaDouble replica = await StartAsync(state);

        GalectlRun text = await GalectlRun.OfAsync("--api", replica.Url, "health");
        GalectlRun json = await GalectlRun.OfAsync("--api", replica.Url, "health", "-o", "json");

        text.Lines.Should().Equal(
            $"{word}: in short", "outage a, service db: x/y", "note b: z", "note further findings that are not shown: 2");
        json.Output.Should().Contain("x|y").And.NotContain("nodes");
        (text.ExitCode, json.ExitCode).Should().Be((code, code));
    }

    [Theory]
    [InlineData("table", "UNKNOWN: *reports no health*")]
    [InlineData("json", "")]
    [InlineData("wrong", "")]
    public async Task Health_EmptyAnswerOrWrongUsage_IsUnknown(string format, string output)
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync()).Answer("GET /api/v1/status", "{}");

        GalectlRun run = await GalectlRun.OfAsync("--api", replica.Url, "health", "-o", format);

        $"{run.ExitCode} {run.Output}".Should().Match($"3 {output}");
    }

    [Fact]
    public async Task Health_FirstReplicaIsCutOff_PrefersOneWithALeader()
    {
        await using ReplicaDouble alone = (await ReplicaDouble.StartAsync())
            .Answer("GET /api/v1/status", """{"raft":{"leader_contact":false},"health":{"state":"outage"}}""");
        await using ReplicaDouble other = await StartAsync("risk"), broken = await ReplicaDouble.StartAsync();

        (await GalectlRun.OfAsync("--api", alone.Url, "--api", other.Url, "health")).ExitCode.Should().Be(1);
        (await GalectlRun.OfAsync("--api", alone.Url, "--api", broken.Url, "health")).ExitCode.Should().Be(2);
    }

    [Fact]
    public async Task Status_WithHealth_BeginsWithItAndCountsNoRoleAsAFailure()
    {
        await using ReplicaDouble replica = await StartAsync("outage");

        (await GalectlRun.OfAsync("--api", replica.Url, "status")).Lines.Should().StartWith("health in short").And.ContainInOrder(
            "nodes 3 of 4 routable, 1 on standby", "warning outage: a, service db: x|y", "note b: z").And.NotContain("warning twice");
    }

    private static async Task<ReplicaDouble> StartAsync(string state) => (await ReplicaDouble.StartAsync()).Answer(
        "GET /api/v1/status",
        $$"""
        {"nodes":{"total":4,"routable":3,"failing":3,"failing_by_role":3,"down":1,"down_by_role":1},"warnings":["twice"],
         "health":{"state":"{{state}}","summary":"in short","findings_omitted":2,"findings":[
           {"code":"a","severity":"outage","service":"db","message":"x|y"},{"code":"b","severity":"note","message":"z"}]} }
        """);
}
