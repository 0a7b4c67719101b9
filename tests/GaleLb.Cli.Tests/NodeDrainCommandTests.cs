using System.Text.Json.Nodes;

namespace GaleLb.Cli.Tests;

public sealed class NodeDrainCommandTests : IAsyncLifetime
{
    private const string Drain = "POST /api/v1/nodes/a/drain", Count = "GET /api/v1/nodes/a?open=true";
    private const string Current = """{"address":"lb-2","kernel_index":43}""";

    private ReplicaDouble _replica = null!;

    public async Task InitializeAsync() =>
        _replica = (await ReplicaDouble.StartAsync()).Answer(Drain, """{"index":43,"outcome":"committed"}""");

    public Task DisposeAsync() => _replica.DisposeAsync().AsTask();

    [Fact]
    public async Task UntilEmpty_ConnectionsEnd_ShowsEachNumberAndNeedsTwoEmptyAnswers()
    {
        foreach (int open in new[] { 3, 3, 0, 1, 0 })
            _replica.Answer(Count, Node(open));

        GalectlRun run = await RunAsync("--until-empty");

        (run.ExitCode, run.Error).Should().Be((0, "3 connections left\n1 connection left\n"));
        run.Lines.Should().Equal("node a gets no new connections; committed at index 43", "node a has no connections");
    }

    [Theory]
    [InlineData("""{"address":"lb-2","kernel_index":43,"missing":"does not answer"}""", "does not answer")]
    [InlineData("""{"address":"lb-2","kernel_index":42}""", "has not confirmed the drain yet")]
    [InlineData("""{"address":"lb-2"}""", "has not confirmed the drain yet")]
    public async Task UntilEmpty_ReplicaMayHaveMore_FailsAtTheLimit(string replica, string why)
    {
        _replica.Answer(Count, Node(0, replica));

        GalectlRun run = await RunAsync("--until-empty 3s");

        run.ExitCode.Should().Be(1);
        run.Error.Should().EndWith($"gave up after 3s; node a stays drained: 0 connections left; replica lb-2 {why}\n");
    }

    [Fact]
    public async Task UntilEmpty_SeveralNodes_DrainsThemWithOneRequestAndWaitsForAll()
    {
        _replica.Answer("POST /api/v1/drain", """{"index":43,"outcome":"committed"}""").Answer(Count, Node(2)).Answer(Count, Node(0));
        foreach (int open in new[] { 1, 1, 0 })
            _replica.Answer("GET /api/v1/nodes/b?open=true", Node(open));

        GalectlRun run = await RunAsync("b a --until-empty");

        (run.ExitCode, run.Error).Should().Be((0, "3 connections left\n1 connection left\n"));
        run.Lines.Should().Equal("nodes a, b get no new connections; committed at index 43", "nodes a, b have no connections");
        _replica.Received.Single(request => request.Method == "POST").Body.Should().Be("""{"nodes":["a","b"]}""");
    }

    [Fact]
    public async Task Undrain_SeveralNodes_WaitsForEach()
    {
        _replica.Answer("POST /api/v1/undrain", """{"index":44,"outcome":"committed"}""")
            .Answer("GET /api/v1/nodes/a", """{"state":"routable","weight":1}""").Answer("GET /api/v1/nodes/b", """{"state":"probing"}""")
            .Answer("GET /api/v1/nodes/b", """{"state":"routable","weight":1}""");

        GalectlRun run = await GalectlRun.WithoutPausesAsync("--api", _replica.Url, "undrain", "a", "b", "--until-routable");

        (run.ExitCode, run.Error).Should().Be((0, "node b is probing\n"));
        run.Lines.Should().Equal("ended the drains of nodes a, b; committed at index 44", "nodes a, b are routable");
    }

    [Fact]
    public async Task Drain_SeveralNodesWithIfMatch_SendsNothing()
    {
        (await RunAsync("b --if-match 4")).ExitCode.Should().Be(2);

        _replica.Received.Should().BeEmpty();
    }

    [Fact]
    public async Task UntilEmpty_ReplicaRepeatsOneCount_WaitsForAnother()
    {
        foreach ((int open, int second) in new[] { (0, 1), (0, 1), (1, 2), (0, 3), (0, 4) })
            _replica.Answer(Count, Node(open).Replace("44", $"44,\"counted_at\":\"2026-01-01T00:00:0{second}Z\""));

        (await RunAsync("--until-empty")).Error.Should().Be("1 connection left\n");
    }

    [Fact]
    public async Task UntilEmpty_BeforeTheNode_SaysWhereTheNameBelongs()
    {
        GalectlRun run = await GalectlRun.OfAsync("--api", _replica.Url, "node", "drain", "--until-empty", "a");

        (run.ExitCode, _replica.Received.Count).Should().Be((2, 0));
        run.Error.Should().Contain("name the node first");
    }

    [Fact]
    public async Task UntilEmpty_ElectionAndSilentWitness_Succeeds()
    {
        _replica.Refuse(Count, 503, "No leader", "an election is running")
            .Answer(Count, Node(0, """{"address":"lb-2","witness":true,"missing":"does not answer"}"""));

        (await RunAsync("--until-empty 3s")).ExitCode.Should().Be(0);
    }

    [Theory]
    [InlineData(200, """{"state":"routable","cluster_open_connections":0,"counted_by":[{"kernel_index":1}]}""", "no longer drained")]
    [InlineData(200, """{"state":"draining"}""", "has no count")]
    [InlineData(404, """{"title":"Not found","status":404,"detail":"no node a"}""", "no node a")]
    public async Task UntilEmpty_WaitingCannotHelp_FailsAtOnce(int status, string answer, string message)
    {
        _replica.Answer(Count, answer, status);

        GalectlRun run = await RunAsync("--until-empty 3s");

        (run.ExitCode, _replica.Received.Count).Should().Be((1, 2));
        run.Error.Should().Contain(message);
    }

    [Theory]
    [InlineData(0, 0, """{"empty":true,"connections":0,"waiting_for":[]}""")]
    [InlineData(2, 1, """{"empty":false,"connections":2,"waiting_for":[]}""")]
    public async Task UntilEmpty_AsJson_PrintsOneDocument(int open, int code, string result)
    {
        _replica.Answer(Count, Node(5)).Answer(Count, Node(open));

        GalectlRun run = await RunAsync("--until-empty 3s -o json");

        run.ExitCode.Should().Be(code);
        JsonNode.Parse(run.Output)!.ToJsonString().Should().Be($$"""{"index":43,"outcome":"committed","until_empty":{{result}}}""");
    }

    [Theory]
    [InlineData("--until-empty soon", 2, 0)]
    [InlineData("--until-empty 3s --dry-run", 0, 1)]
    [InlineData("--until-empty 3s --wait", 1, 1)]
    public async Task UntilEmpty_DrainIsNotInEffect_CountsNothing(string options, int code, int requests)
    {
        _replica.Answer($"{Drain}?dry_run=true", """{"dry_run":true}""")
            .Answer($"{Drain}?wait=applied&timeout=5s", """{"index":43,"missing":["lb-2"]}""");

        ((await RunAsync(options)).ExitCode, _replica.Received.Count).Should().Be((code, requests));
    }

    private static string Node(int open, string replica = Current) =>
        $$"""{"state":"draining","index":43,"cluster_open_connections":{{open}},"counted_by":[{"kernel_index":44},{{replica}}]}""";

    private Task<GalectlRun> RunAsync(string options) =>
        GalectlRun.WithoutPausesAsync(["--api", _replica.Url, "node", "drain", "a", .. options.Split(' ')]);
}
