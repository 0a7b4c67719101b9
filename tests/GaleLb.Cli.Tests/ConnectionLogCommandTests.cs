namespace GaleLb.Cli.Tests;

public sealed class ConnectionLogCommandTests
{
    private const string Record = """
        {"start":"2030-01-02T03:04:05Z","duration_ms":1500,"protocol":"tcp","client":"203.0.113.9:5","service":"db","node":"db-1",
        "service_address":"192.0.2.1:1","source":"10.0.0.1:7","end":"ended","reason":"node_failed","replica":"10.0.0.1:9090"}
        """;

    private const string OneMissing = """ "replicas":[{"address":"10.0.0.2:9090","missing":"does not answer"}] """;

    [Theory]
    [InlineData("", "")]
    [InlineData(" -o wide", "tcp 192.0.2.1:1 - 10.0.0.1:9090 ")]
    public async Task Connections_WithFilters_PrintsATableAndWhatIsLeftOut(string format, string further)
    {
        GalectlRun run = await GalectlRun.WithAnswerAsync(
            $"connections --client 203.0.113.9 --service db --node db-1 --source-port 7 --limit 1{format}",
            "GET connections/log?client=203.0.113.9&service=db&node=db-1&source_port=7&limit=1",
            $$"""{"records":[{{Record}}],"omitted":4,"replicas":[{"address":"lb-1","lost":9}]}""");

        run.ExitCode.Should().Be(0);
        run.Lines[1].Should().Be($"2030-01-02 03:04:05Z 1.5s 203.0.113.9:5 db db-1 10.0.0.1:7 {further}ended: node_failed");
        run.Error.Should().ContainAll("older records that match too: 4", "lb-1 has lost records: 9");
    }

    [Theory]
    [InlineData("", "1 on the answering replica*replicas\n")]
    [InlineData(""" "truncated":true,"note":"none of L3", """, "at least 1 (see --limit) *\nnone of L3\n")]
    public async Task Connections_OpenOnes_AreATableThatSaysWhatItLacks(string fields, string remarks)
    {
        GalectlRun run = await GalectlRun.WithAnswerAsync("connections --open", "GET connections?state=open", $$"""
            { {{fields}} "count":1,"connections":[{"client":"C","service_name":"web","node":"N","source":"S","state":"fin","age_ms":1500}]}
            """);

        run.Lines[1].Should().StartWith("C web N S fin 1.5s 0");
        run.Error.Should().Match(remarks);
    }

    [Fact]
    public async Task Connections_OpenOneOfUnknownAge_ShowsNoAge()
    {
        GalectlRun run = await GalectlRun.WithAnswerAsync("connections --open", "GET connections?state=open", """
            {"count":1,"connections":[{"client":"C","service_name":"web","node":"N","source":"S","state":"fin","idle_ms":1500}]}
            """);

        run.Lines[1].Should().Be("C web N S fin - 1.5s");
    }

    [Fact]
    public async Task Connections_RecordOfUnknownAge_ShowsNoStartAndNoDuration()
    {
        string old = Record.Replace("1500", "4150800000", StringComparison.Ordinal);

        GalectlRun run = await GalectlRun.WithAnswerAsync("connections", "GET connections/log", $$"""{"records":[{{old}}]}""");

        run.Lines[1].Should().StartWith("- - 203.0.113.9:5 db");
    }

    [Fact]
    public async Task Connections_NoRecords_SaysWhy()
    {
        GalectlRun run = await GalectlRun.WithAnswerAsync(
            "connections", "GET connections/log", """{"records":[],"note":"none logs","replicas":[{"since":"2030-01-02T03:04:05Z"}]}""");

        run.Lines.Should().Equal("no records");
        run.Error.Should().ContainAll("none logs", "before 2030-01-02 03:04:05Z");
    }

    [Fact]
    public async Task Connections_AsJsonWithAMissingReplica_PrintsTheRecordsAndFails()
    {
        GalectlRun run = await GalectlRun.WithAnswerAsync(
            "connections -o json", "GET connections/log", $$"""{"records":[{{Record}}],{{OneMissing}}}""");

        (run.ExitCode, run.Output).Should().Be((1, Record.ReplaceLineEndings(" ") + "\n"));
        run.Error.Should().Contain("10.0.0.2:9090 does not answer");
    }

    [Fact]
    public async Task Follow_ThroughAnOutage_KeepsItsCursorAndWarnsOnce()
    {
        const string next = "GET /api/v1/connections/log?limit=5000&after=";
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync())
            .Answer("GET /api/v1/connections/log", $$"""{"records":[{{Record}}],"omitted":8,"cursor":"a",{{OneMissing}}}""")
            .Answer($"{next}a", $$"""{"records":[{{Record}}],"omitted":3,"cursor":"b",{{OneMissing}}}""")
            .Refuse($"{next}b", 503, "Stopping", "");
        using StringWriter output = new(), error = new();
        int pauses = 0;
        GalectlEnvironment environment = GalectlRun.EnvironmentOf(new Dictionary<string, string>(), false, output, error) with
        {
            Delay = (_, _) => ++pauses <= 3 ? Task.CompletedTask : throw new OperationCanceledException(),
        };

        GalectlRun run = await GalectlRun.OfAsync(environment, "--api", replica.Url, "connections", "-f");

        (run.ExitCode, run.Lines.Count, replica.Received.Count).Should().Be((0, 2, 4));
        run.Error.Split('\n').Where(line => line.StartsWith("galectl:", StringComparison.Ordinal)).Should().Equal(
            "galectl: without replica 10.0.0.2:9090, which does not answer",
            "galectl: records that came too fast to be shown: up to 3", "galectl: retrying: no replica could answer");
    }
}
