namespace GaleLb.Cli.Tests;

public sealed class ApplyCommandTests : IDisposable
{
    private const string Text = "[[services]]\nname = 'db'\nport = 5432\n";
    private const string Report = """
        "report":{"changes":[{"summary":"added service db, port 5432"}],"warnings":["body:3:8: services[0].port: odd"],
        "ending":[{"service":"web","node":"web-2","connections":7}]}
        """;

    private readonly string _file = Path.GetTempFileName();

    public ApplyCommandTests() => File.WriteAllText(_file, Text);

    public void Dispose() => File.Delete(_file);

    [Theory]
    [InlineData("""{"changes":[],"overrides":[]}""", "", 0)]
    [InlineData("""{"changes":[],"overrides":[{"summary":"node a stays drained"}]}""", "node a stays drained", 3)]
    [InlineData("""{"changes":[{"summary":"added node a"}],"overrides":[]}""", "added node a", 3)]
    [InlineData("""{"changes":[{"summary":"added node a"}],"overrides":[],"rejected":[{"field":"nodes.b"}]}""", "nodes.b", 1)]
    public async Task Apply_DryRunWithExitCode_TellsWhetherTheClusterDiffers(string report, string line, int code)
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync())
            .Answer("PUT /api/v1/config?dry_run=true", $$"""{"dry_run":true,"report":{{report}}}""");
        string[] compare = ["--api", replica.Url, "apply", _file, "--dry-run", "--exit-code"];

        GalectlRun run = await GalectlRun.OfAsync(compare);

        run.ExitCode.Should().Be(code);
        (run.Output + run.Error).Should().Match($"*{line}*");
        (await GalectlRun.OfAsync([.. compare, "-o", "json"])).ExitCode.Should().Be(code);
        (await GalectlRun.OfAsync(compare[..^1])).ExitCode.Should().NotBe(3);
    }

    [Fact]
    public async Task Apply_ExitCodeWithoutADryRun_SendsNothing()
    {
        await using ReplicaDouble replica = await ReplicaDouble.StartAsync();

        GalectlRun run = await GalectlRun.OfAsync("--api", replica.Url, "apply", _file, "--exit-code");

        run.ExitCode.Should().Be(2);
        run.Error.Should().Contain("expected --dry-run");
        replica.Received.Should().BeEmpty();
    }

    [Fact]
    public async Task Apply_DryRunWithNotesAndL3_PrintsBoth()
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync()).Answer(
            "PUT /api/v1/config?dry_run=true",
            """{"dry_run":true,"report":{"notes":["a note"],"ending":[{"service":"web","node":"a","uncounted":true}]}}""");

        GalectlRun run = await GalectlRun.OfAsync("--api", replica.Url, "apply", _file, "--dry-run");

        run.Lines.Should().Equal(
            "a note", "the request would succeed", "connections of service web to node a would end: not counted with L2 and L3");
    }

    [Theory]
    [InlineData("--require-checks", "config?require_checks=true")]
    [InlineData("--require-checks --prune", "config?prune=true&require_checks=true")]
    [InlineData("--require-checks --group team", "groups/team?require_checks=true")]
    public async Task Apply_RequiringChecksThatNoNodePasses_Fails(string options, string path)
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync()).Refuse($"PUT /api/v1/{path}", 409, "Withdrawn", "no node");

        GalectlRun run = await GalectlRun.OfAsync(["--api", replica.Url, "apply", _file, .. options.Split(' ')]);

        run.ExitCode.Should().Be(1);
        run.Error.Should().Contain("no node");
    }

    [Theory]
    [InlineData("--ignore-guards", "ignore_guards")]
    [InlineData("--skip-checks", "skip_checks")]
    [InlineData("--end-connections", "end_connections")]
    [InlineData("--unstage", "unstage")]
    [InlineData("--force", "force")]
    public async Task Apply_Refused_NamesTheOptionThatHelps(string option, string parameter)
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync())
            .Refuse(
                "PUT /api/v1/config", 409, "Refused", $"no; set {parameter} to do it anyway", "force",
                $$"""{"parameters":[{"name":"{{parameter}}","text":"set {{parameter}}"}]}""")
            .Answer($"PUT /api/v1/config?{parameter}=true", """{"index":43}""");

        (await GalectlRun.OfAsync("--api", replica.Url, "apply", "-f", _file))
            .Should().Be(new GalectlRun(1, "", $"galectl: Refused: no; use {option} to do it anyway\n"));
        (await GalectlRun.OfAsync("--api", replica.Url, "apply", "-f", _file, option)).ExitCode.Should().Be(0);
    }

    [Theory]
    [InlineData("-f -", Text, "")]
    [InlineData("-f -", "\n", "*standard input: it is empty*")]
    [InlineData("--prune", Text, "*expected one file*")]
    [InlineData("other -f -", Text, "*expected one file*")]
    [InlineData("-f - --dry-run=client", Text, "*client*no value after an option such as --dry-run*")]
    [InlineData("-f - --require-checks --skip-checks", Text, "*contradicts*")]
    [InlineData("-f - -f other", Text, "*expects a single argument*")]
    [InlineData("-f - --group a --unstage", Text, "*not for --group*")]
    public async Task Apply_TheStandardInput_IsSentUnlessSomethingIsWrong(string options, string input, string error)
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync()).Answer("PUT /api/v1/config", """{"index":43}""");
        using StringWriter output = new(), errors = new();
        GalectlEnvironment environment = GalectlRun.EnvironmentOf(new Dictionary<string, string>(), false, output, errors) with
        {
            InputBytes = () => new MemoryStream(System.Text.Encoding.UTF8.GetBytes(input)),
        };

        GalectlRun run = await GalectlRun.OfAsync(environment, ["--api", replica.Url, "apply", .. options.Split(' ')]);

        $"{run.ExitCode}{run.Error}".Should().Match(error.Length == 0 ? "0" : $"2{error}");
        replica.Received.Select(request => request.Body).Should().Equal(error.Length == 0 ? [Text] : []);
    }

    [Theory]
    [InlineData("apply FILE", "PUT config", "--skip-checks")]
    [InlineData("node add a 10.0.0.1", "PUT nodes/a", "--force")]
    public async Task Change_ThatIsPending_NamesTheOptionThatHelps(string command, string request, string option) =>
        (await GalectlRun.WithAnswerAsync(command.Replace("FILE", _file, StringComparison.Ordinal), request, """{"pending":["web"]}"""))
        .Lines[^1].Should().StartWith($"{option} would use");

    [Fact]
    public async Task Nodes_WeightOfACommand_IsShownBesideThatOfTheFile()
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync())
            .Answer("GET /api/v1/nodes?open=true", """{"nodes":[{"id":"a","weight":80,"own_weight":100}]}""");

        (await GalectlRun.OfAsync("--api", replica.Url, "nodes")).Lines.Should().ContainMatch("a * 80 (own 100) *");
    }

    [Fact]
    public async Task Apply_AFile_IsSentAndItsChangesArePrinted()
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync())
            .Answer("PUT /api/v1/config?prune=true&force=true", $$"""{"index":43,"outcome":"committed",{{Report}}}""");

        GalectlRun run = await GalectlRun.OfAsync("--api", replica.Url, "apply", _file, "--prune", "--force");

        run.Lines.Should().Equal("added service db, port 5432", "committed at index 43");
        run.Error.Should().Be($"warning: {_file}:3:8: services[0].port: odd\n");
        replica.Received.Single().Body.Should().Be(Text);
    }

    [Fact]
    public async Task Apply_DryRun_NamesTheConnectionsThatWouldEnd()
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync())
            .Answer("PUT /api/v1/config?dry_run=true", $$"""{"dry_run":true,{{Report}}}""");

        GalectlRun run = await GalectlRun.OfAsync("--api", replica.Url, "apply", _file, "--dry-run");

        run.Lines.Should().Equal(
            "added service db, port 5432", "the request would succeed",
            "connections of service web to node web-2 would end: 7 on this replica");
    }

    [Theory]
    [InlineData("--force", "force", "committed at index 43")]
    [InlineData("--dry-run", "dry_run", "the request would succeed")]
    public async Task Apply_OnlyKeysThatNeedARestartDiffer_NamesThem(string option, string query, string outcome)
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync()).Answer($"PUT /api/v1/config?{query}=true", """
            {"index":43,"outcome":"committed","dry_run":true,"detail":"any","no_effect":true,"report":{"needs_restart":["a.b","c.d"]}}
            """);

        GalectlRun run = await GalectlRun.OfAsync("--api", replica.Url, "apply", _file, option);

        run.ExitCode.Should().Be(0);
        run.Lines.Should().ContainInOrder("needs a restart: a.b, c.d", $"{outcome}: only keys that need a restart differ");
    }

    [Fact]
    public async Task Apply_AWrongOrMissingFile_IsNamedInTheError()
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync())
            .Answer("PUT /api/v1/config", """{"title":"Invalid configuration","detail":"body:3:8: one\nbody: two"}""", 422);

        GalectlRun wrong = await GalectlRun.OfAsync("--api", replica.Url, "apply", _file);
        GalectlRun missing = await GalectlRun.OfAsync("--api", replica.Url, "apply", _file + ".gone");

        (wrong.ExitCode, wrong.Error).Should().Be((2, $"galectl: {_file}:3:8: one\n{_file}: two\n"));
        missing.ExitCode.Should().Be(2);
        missing.Error.Should().Contain($"{_file}.gone: no such file");
        replica.Received.Should().ContainSingle();
    }

    [Theory]
    [InlineData("services add db --port 5432", "POST services", "", "added service db, port 5432; committed at index 43")]
    [InlineData("node add db-1 10.0.0.21", "PUT nodes/db-1", "", "defined node db-1, address 10.0.0.21; committed at index 43")]
    [InlineData("unblock 203.0.113.0/24", "DELETE blocks/203.0.113.0%2F24", "", "unblocked 203.0.113.0/24; committed at index 43")]
    [InlineData("node weight a 5", "PUT nodes/a/weight", "nothing to change", "committed at index 43: nothing to change")]
    [InlineData("node drain a", "POST nodes/a/drain", "it is already draining", "committed at index 43: it is already draining")]
    [InlineData("node undrain a", "POST nodes/a/undrain", "it is not draining", "committed at index 43: it is not draining")]
    [InlineData("node weight a 5", "PUT nodes/a/weight", "", "node a has weight 5; committed at index 43")]
    [InlineData("node weight a default", "PUT nodes/a/weight", "", "node a has its own weight; committed at index 43")]
    [InlineData("ban a --for 1m", "POST blacklist", "", "banned node a for 1m; committed at index 43")]
    [InlineData("groups remove shop", "DELETE groups/shop", "", "removed group shop; committed at index 43")]
    public async Task Command_SaysWhatItDid(string line, string request, string detail, string said)
    {
        string noEffect = detail.Length > 0 ? "true" : "null";
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync()).Answer(
            request.Replace(" ", " /api/v1/"), $$"""{"index":43,"outcome":"committed","detail":"{{detail}}","no_effect":{{noEffect}} }""");

        (await GalectlRun.OfAsync([.. line.Split(' '), "--api", replica.Url])).Lines.Should().Equal(said);
    }

    [Theory]
    [InlineData("", "", "yellow(removed db)")]
    [InlineData(" -o json", "", "{")]
    [InlineData(" --dry-run", "?dry_run=true", "yellow(removed db)")]
    [InlineData(" --dry-run -o json", "?dry_run=true", "{")]
    public async Task Apply_GroupWithARejectedPart_ShowsTheRestAndFails(string options, string query, string firstLine)
    {
        const string answer = """
            {"dry_run":true,"report":{"changes":[{"action":"removed","summary":"removed db"}],"warnings":["no nodes"],
             "rejected":[{"field":"services[1]","detail":"in use"}]}}
            """;

        GalectlRun run = await GalectlRun.WithAnswerAsync($"apply {_file} --group shop{options}", $"PUT groups/shop{query}", answer);

        (run.ExitCode, run.Lines[0]).Should().Be((1, firstLine));
        run.Error.Should().Be(firstLine == "{" ? "" : "warning: no nodes\nrejected: services[1]: in use\n");
    }

    [Fact]
    public async Task Apply_RefusedByAGuard_IsNotBadUsage()
    {
        GalectlRun run = await GalectlRun.WithAnswerAsync(
            $"apply {_file}", "PUT config", """{"title":"Refused","detail":"last node"}""", 409);

        (run.ExitCode, run.Error).Should().Be((1, "galectl: Refused: last node\n"));
    }
}
