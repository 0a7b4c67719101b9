using System.Text.Json.Nodes;

namespace GaleLb.Cli.Tests;

public sealed class NodeUndrainCommandTests : IAsyncLifetime
{
    private const string Undrain = "POST /api/v1/nodes/a/undrain", Read = "GET /api/v1/nodes/a";
    private const string Routable = """{"state":"routable","weight":100}""", Probing = """{"state":"probing"}""";

    private ReplicaDouble _replica = null!;

    public async Task InitializeAsync() =>
        _replica = (await ReplicaDouble.StartAsync()).Answer(Undrain, """{"index":43,"outcome":"committed"}""");

    public Task DisposeAsync() => _replica.DisposeAsync().AsTask();

    [Fact]
    public async Task UntilRoutable_NodeReturns_ShowsEachStateOnce()
    {
        _replica.Answer(Read, """{"state":"down","reason":"leaving"}""").Answer(Read, Probing).Answer(Read, Probing).Answer(Read, Routable);

        GalectlRun run = await RunAsync("--until-routable");

        (run.ExitCode, run.Error).Should().Be((0, "node a is down (leaving)\nnode a is probing\n"));
        run.Lines.Should().Equal("ended the drain of node a; committed at index 43", "node a is routable");
    }

    [Theory]
    [InlineData("""{"state":"down","reason":"not_serving","check_failure":"refused"}""", "is down (not_serving): refused")]
    [InlineData("""{"state":"blacklisted","reason":"bad disk"}""", "is blacklisted (bad disk)")]
    [InlineData("""{"state":"draining","drain_requests":["web"]}""", "asks for a drain of web")]
    [InlineData("""{"state":"routable","weight":100,"suspect":true}""", "is suspect")]
    [InlineData("""{"state":"routable","weight":100,"not_serving":["api","web"]}""", "does not serve api, web")]
    [InlineData("""{"state":"routable","weight":100,"bypassed":["web"]}""", "cannot be reached by the clients of web")]
    [InlineData("""{"state":"routable","weight":0}""", "has the weight 0")]
    public async Task UntilRoutable_NodeCannotTakeOver_FailsAtTheLimit(string node, string why)
    {
        _replica.Answer(Read, node);

        GalectlRun run = await RunAsync("--until-routable 3s");

        (run.ExitCode, _replica.Received.Count).Should().Be((1, 5));
        run.Error.Should().EndWith($"gave up after 3s; the drain has ended, but node a {why}\n");
    }

    [Fact]
    public async Task UntilRoutable_ElectionAndWarningOfTheCheck_Succeeds()
    {
        _replica.Refuse(Read, 503, "No leader", "an election is running")
            .Answer(Read, """{"state":"routable","weight":1,"check_failure":"warning: slow"}""");

        (await RunAsync("--until-routable 3s")).ExitCode.Should().Be(0);
    }

    [Theory]
    [InlineData(200, """{"state":"draining"}""", "drained again")]
    [InlineData(404, """{"title":"Not found","status":404,"detail":"no node a"}""", "no node a")]
    public async Task UntilRoutable_WaitingCannotHelp_FailsAtOnce(int status, string answer, string message)
    {
        _replica.Answer(Read, answer, status);

        GalectlRun run = await RunAsync("--until-routable 3s");

        (run.ExitCode, _replica.Received.Count).Should().Be((1, 2));
        run.Error.Should().Contain(message);
    }

    [Theory]
    [InlineData(Routable, 0, """{"routable":true,"state":"routable","waiting_for":[]}""")]
    [InlineData(Probing, 1, """{"routable":false,"state":"probing","waiting_for":["node a is probing"]}""")]
    public async Task UntilRoutable_AsJson_PrintsOneDocument(string node, int code, string result)
    {
        _replica.Answer(Read, Probing).Answer(Read, node);

        GalectlRun run = await RunAsync("--until-routable 3s -o json");

        run.ExitCode.Should().Be(code);
        JsonNode.Parse(run.Output)!.ToJsonString().Should().Be($$"""{"index":43,"outcome":"committed","until_routable":{{result}}}""");
    }

    [Theory]
    [InlineData("--until-routable soon", 2, 0)]
    [InlineData("--until-routable --dry-run", 0, 1)]
    [InlineData("--wait", 0, 1)]
    public async Task Undrain_NoNodeToWaitFor_ReadsNothing(string options, int code, int requests)
    {
        _replica.Answer($"{Undrain}?dry_run=true", """{"dry_run":true}""")
            .Answer($"{Undrain}?wait=applied&timeout=5s", """{"index":43,"missing":[]}""");

        ((await RunAsync(options)).ExitCode, _replica.Received.Count).Should().Be((code, requests));
    }

    private Task<GalectlRun> RunAsync(string options) =>
        GalectlRun.WithoutPausesAsync(["--api", _replica.Url, "node", "undrain", "a", .. options.Split(' ')]);
}
