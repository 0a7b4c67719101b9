namespace GaleLb.Cli.Tests;

public sealed class ReadableTextTests
{
    private const string Events = """
        {"events":[{"index":5,"kind":"node_down","subject":"a","cause":"why","text":"Node a is down"},
                   {"index":6,"kind":"leader_elected","cause":"term 2","text":"An empty entry","routine":true}]}
        """;

    [Theory]
    [InlineData("events", "- 5 node_down Node a is down")]
    [InlineData("events -o wide", "- 5 node_down a Node a is down", "- 6 leader_elected An empty entry")]
    public async Task Events_OnATerminal_ShowsSentencesAndRoutineOnlyIfWide(string command, params string[] lines) =>
        (await GalectlRun.OnATerminalAsync(command, "events?after=0", Events)).Lines.Should().Equal(lines);

    [Fact]
    public async Task Events_WithoutATime_AreAlignedOnlyOnATerminal()
    {
        const string events = """{"events":[{"index":5,"kind":"k"},{"index":6,"kind":"k","time":"2026-01-02T03:04:05Z"}]}""";
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync()).Answer("GET /api/v1/events?after=0", events);

        KindColumns(await GalectlRun.OnATerminalAsync("events", "events?after=0", events)).Should().Equal(32, 32);
        KindColumns(await GalectlRun.OfAsync("--api", replica.Url, "events")).Should().Equal(13, 32);

        static IEnumerable<int> KindColumns(GalectlRun run) =>
            run.Output.TrimEnd().Split('\n').Select(line => line.IndexOf('k', StringComparison.Ordinal));
    }

    [Fact]
    public async Task Events_OfOneKind_IncludeRoutine() =>
        (await GalectlRun.OnATerminalAsync("events --kind leader_elected", "events?after=0&kind=leader_elected", Events)).Lines
            .Should().Contain("- 6 leader_elected An empty entry");

    [Fact]
    public async Task Events_InAPipe_KeepsItsRowsAndColumns()
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync()).Answer("GET /api/v1/events?after=0", Events);

        (await GalectlRun.OfAsync("--api", replica.Url, "events")).Lines
            .Should().Equal("- 5 node_down a Node a is down", "- 6 leader_elected An empty entry");
    }

    [Theory]
    [InlineData("nodes a", "nodes/a?open=true", """{"defined":true}""", "heartbeat none heard")]
    [InlineData(
        "nodes", "nodes?open=true", """{"nodes":[{"id":"a","state":"down","defined":true,"drained":true,"last_heartbeat_ms_ago":7}]}""",
        "a - down 0 0 - - drained")]
    [InlineData(
        "services show s", "services/s/nodes", """{"nodes":[{"id":"a","state":"down","defined":true,"reason":"off","drained":true}]}""",
        "a - down 0 0.00 % - - off; it stays drained")]
    public async Task Nodes_InAPipe_KeepTheirReleasedColumns(string command, string path, string body, string line)
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync()).Answer($"GET /api/v1/{path}", body);

        (await GalectlRun.OfAsync(["--api", replica.Url, .. command.Split(' ')])).Lines.Should().Contain(line);
    }

    [Theory]
    [InlineData("config", "config", """{"settings":{"services.a.persistence":"600000"}}""", "services.a.persistence 10m")]
    [InlineData("config", "config", """{"settings":{"services.hold.port":"6000"}}""", "services.hold.port 6000")]
    [InlineData("nodes a", "nodes/a?open=true", """{"state":"down","reason":"timeout","drained":true}""", "reason timeout, drained")]
    [InlineData(
        "nodes", "nodes?open=true", """{"nodes":[{"id":"a","state":"down","defined":true,"last_heartbeat_ms_ago":7}]}""",
        "a - down 0 0 - -")]
    [InlineData(
        "services show s", "services/s/nodes", """{"nodes":[{"id":"a","state":"down","defined":true,"reason":"off","drained":true}]}""",
        "a - down 0 0.00 % - - off; it stays drained")]
    public async Task Command_OnATerminal_ShowsUnitsAndDrainsAndOnlyRealHeartbeats(string command, string path, string body, string line) =>
        (await GalectlRun.OnATerminalAsync(command, path, body)).Lines.Should().Contain(line);

    [Theory]
    [InlineData(80, false)]
    [InlineData(null, true)]
    public async Task Transfer_Refused_ShowsTheIdOnlyInAPipe(int? columns, bool hasId)
    {
        const string id = "e4b294e72bc12d03";
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync())
            .Answer("GET /api/v1/cluster", $$"""{"members":[{"id":"{{id}}","address":"10.0.0.2:9090"}]}""")
            .Refuse(
                "POST /api/v1/cluster/transfer-leadership", 409, "Conflict", $"{id} at 10.0.0.2:9090 has no vote", "to",
                $$"""{"replica_ids":["{{id}}"]}""");
        using StringWriter output = new(), error = new();
        GalectlEnvironment environment = GalectlRun.EnvironmentOf(new Dictionary<string, string>(), false, output, error);

        GalectlRun run = await GalectlRun.OfAsync(environment with { Columns = columns }, "--api", replica.Url, "cluster", "transfer", id);

        run.ExitCode.Should().Be(1);
        run.Error.Should().Contain("10.0.0.2:9090 has no vote");
        run.Error.Contains(id, StringComparison.Ordinal).Should().Be(hasId);
    }

    [Fact]
    public async Task Status_ManyAddressesWithoutAHolder_AreRedAndCounted()
    {
        string addresses = string.Join(',', Enumerable.Range(1, 5).Select(i => $$"""{"address":"10.0.0.{{i}}","floating":"vpn"}"""));
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync())
            .Answer("GET /api/v1/status", """{"replica":{"id":"a1"},"raft":{"role":"leader","leader_contact":true}}""")
            .Answer("GET /api/v1/addresses?consistency=local", $$"""{"addresses":[{{addresses}}]}""");
        using StringWriter output = new(), error = new();
        GalectlEnvironment withColours = GalectlRun.EnvironmentOf(new Dictionary<string, string>(), true, output, error);

        GalectlRun run = await GalectlRun.OfAsync(withColours with { Columns = 200 }, "--api", replica.Url, "status");

        run.Output.Should().Contain("\e[31mno replica holds 10.0.0.1, 10.0.0.2, 10.0.0.3, 10.0.0.4 and 1 more");
    }
}
