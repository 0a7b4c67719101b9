using System.Text.Json.Nodes;

namespace GaleLb.Cli.Tests;

public sealed class ReportCommandTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("gale-report-");

    private string Report => Path.Combine(_folder.FullName, "report.json");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task Report_ThroughOneReplica_HasAllMembersAndNoSecret()
    {
        await using ReplicaDouble first = await ReplicaDouble.StartAsync(), second = await ReplicaDouble.StartAsync();
        using ClosedPort third = new();
        string members = string.Join(',', new[] { first.Url, second.Url, third.Url }.Select((url, n) => $$"""
            {"id":"{{n}}","api_address":"{{new Uri(url).Authority}}","differences":[{"key":"services.db.check","replica":"send secret-1"}]}
            """));
        foreach ((ReplicaDouble replica, int id) in new[] { (first, 0), (second, 1) })
        {
            replica
                .Answer("GET /api/v1/status", $$"""{"replica":{"id":"{{id}}"},"warnings":["services.db.check: secret-2 there"]}""")
                .Answer("GET /api/v1/cluster", $$"""{"members":[{{members}}]}""")
                .Answer("GET /api/v1/config?consistency=local", """{"settings":{"services.db.check":"secret-3","services.db.port":"80"}}""")
                .Answer("GET /metrics", "# HELP galelb_ready\ngalelb_ready 0\n")
                .Refuse("GET /readyz", 503, "Not ready", "no table yet")
                .Answer(
                    "GET /api/v1/services?consistency=local",
                    """
                    {"services":[{"name":"db","protocol":"tcp","check":{"type":"http","path":"/health?key=secret-4","send":"secret-5",
                      "steps":[{"send":"secret-6"}],"headers":{"Authorization":"secret-7"},"future":"secret-8"}}]}
                    """);
        }

        first.Answer("GET /api/v1/nodes?consistency=local", """{"nodes":[{"check_failure":"/health?key=secret-4: status 503"}]}""")
            .Answer("GET /api/v1/services/db/nodes?consistency=local&limit=100", """{"service":"db"}""")
            .Answer("GET /api/v1/pools?consistency=local", """{"pools":[{"name":"public"}]}""")
            .Answer("GET /api/v1/pools/public?consistency=local&limit=1000", """{"assignments":[{"key":"default/web"}]}""")
            .Answer(
                "GET /api/v1/events?consistency=local",
                """
                {"events":[{"kind":"service_added","cause":"check secret-9","text":"secret-9"},{"kind":"node_down","cause":"timeout"}]}
                """);
        string token = Path.Combine(_folder.FullName, "token");
        await File.WriteAllTextAsync(token, "secret-0");

        GalectlRun run = await GalectlRun.OfAsync("--api", first.Url, "--token-file", token, "report", Report);

        (run.ExitCode, run.Lines[0]).Should().Be((0, $"wrote {Report}, from 2 replicas"));
        run.Error.Should().Contain($"not in the report: status of {third.Url}: connection refused");
        string text = await File.ReadAllTextAsync(Report);
        text.Should().NotContain("secret-").And.Contain("/health?(removed): status 503").And.Contain("\"services.db.port\": \"80\"")
            .And.Contain("\"cause\": \"timeout\"").And.Contain("\"service\": \"db\"").And.Contain("\"key\": \"default/web\"");
        JsonArray replicas = JsonNode.Parse(text)!["replicas"]!.AsArray();
        replicas.Select(replica => (string?)replica!["api"]).Should().Equal(first.Url, second.Url, third.Url);
        ((string?)replicas[1]!["ready"]).Should().Contain("no table yet");
        replicas[1]!["metrics"]!.ToJsonString().Should().Be("""["galelb_ready 0"]""");
    }

    [Theory]
    [InlineData("a:1 answered \"-ERR args: 'pw\"; \"pw'\"; \"+OK\" was expected", "a:1 answered (removed)")]
    [InlineData("a:1 answered the bytes 7077; \"00\" (hexadecimal) was expected", "a:1 answered (removed)")]
    [InlineData("a:1 answered with error 1064, \"near 'pw'\"", "a:1 answered with error 1064, (removed)")]
    [InlineData("a:1 answered the query with NULL, \"pw\"; \"1\" was expected", "a:1 answered the query with NULL, (removed)")]
    [InlineData("http://a:1/ answered 200 with the body \"pw\"", "http://a:1/ answered 200 with the body (removed)")]
    [InlineData("sending to a:1: no answer in time; \"pw\" was expected", "sending to a:1: no answer in time; (removed)")]
    [InlineData("https://a:1/up?former=pw answered 503; 200 was expected", "https://a:1/up?(removed) answered 503; 200 was expected")]
    [InlineData("http://me:pw@a/: Name or service not known", "http://(removed)@a/: Name or service not known")]
    [InlineData("a:1 answered NXDOMAIN for example.com A", null)]
    [InlineData("a:1 asks for the login method \"client_ed25519\"", null)]
    public async Task Report_ReasonOfACheck_HasNothingThatAServerCanRepeatAndIsForItsOwnerOnly(string reason, string? shown)
    {
        string json = JsonValue.Create(reason).ToJsonString();
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync())
            .Answer("GET /api/v1/status", $$"""{"replica":{"id":"0"},"warnings":[{{json}}]}""")
            .Answer("GET /api/v1/nodes?consistency=local", $$"""{"nodes":[{"check_failure":{{json}}}]}""");

        await GalectlRun.OfAsync("--api", replica.Url, "report", Report);

        JsonNode report = JsonNode.Parse(await File.ReadAllTextAsync(Report))!;
        ((string?)report["nodes"]!["nodes"]![0]!["check_failure"]).Should().Be(shown ?? reason);
        ((string?)report["replicas"]![0]!["status"]!["warnings"]![0]).Should().Be(shown ?? reason);
        new FileInfo(Report).UnixFileMode.Should().Be(UnixFileMode.UserRead | UnixFileMode.UserWrite);
    }

    [Fact]
    public async Task Report_ThroughLoopbackOfAClusterWithTls_SendsNothingInPlainTextToOthers()
    {
        await using ReplicaDouble first = await ReplicaDouble.StartAsync(), second = await ReplicaDouble.StartAsync();
        first.Answer("GET /api/v1/status", """{"replica":{"id":"0"}}""").Answer("GET /metrics", "galelb_certificate_accepted 1\n")
            .Answer("GET /api/v1/cluster", $$"""{"members":[{"id":"1","api_address":"{{new Uri(second.Url).Authority}}"}]}""");

        GalectlRun run = await GalectlRun.OfAsync("--api", first.Url, "report", Report);

        run.Error.Should().Contain($"status of https://{new Uri(second.Url).Authority}");
        second.Received.Should().BeEmpty();
    }

    [Fact]
    public async Task Report_WithoutAReplicaOrOntoAFile_WritesNothing()
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync()).Answer("GET /api/v1/status", """{"replica":{"id":"0"}}""");
        using ClosedPort closed = new();

        (await GalectlRun.OfAsync("--api", closed.Url, "report", Report)).ExitCode.Should().Be(1);
        File.Exists(Report).Should().BeFalse();
        await File.WriteAllTextAsync(Report, "mine");
        (await GalectlRun.OfAsync("--api", replica.Url, "report", Report)).ExitCode.Should().Be(2);
        (await File.ReadAllTextAsync(Report)).Should().Be("mine");
    }

    [Fact]
    public async Task Report_MetricsCannotBeRead_AssumesThatOthersUseTls()
    {
        await using ReplicaDouble first = await ReplicaDouble.StartAsync(), second = await ReplicaDouble.StartAsync();
        first.Answer("GET /api/v1/status", """{"replica":{"id":"0"}}""")
            .Answer("GET /api/v1/cluster", $$"""{"members":[{"id":"1","api_address":"{{new Uri(second.Url).Authority}}"}]}""");

        GalectlRun run = await GalectlRun.OfAsync("--api", first.Url, "report", Report);

        run.Lines[0].Should().Be($"wrote {Report}, from 1 replica");
        second.Received.Should().BeEmpty();
    }

    [Fact]
    public async Task Report_MembersThatAreVacantKnownOrWithoutAddress_AreNotAsked()
    {
        await using ReplicaDouble first = await ReplicaDouble.StartAsync(), second = await ReplicaDouble.StartAsync();
        string other = new Uri(second.Url).Authority;
        first.Answer("GET /api/v1/status", """{"replica":{"id":"0"}}""").Answer("GET /metrics", "galelb_ready 1\n").Answer(
            "GET /api/v1/cluster",
            $$"""{"members":[{"id":"0","api_address":"{{other}}"},{"id":"1","vacant":true,"api_address":"{{other}}"},{"id":"2"}]}""");

        GalectlRun run = await GalectlRun.OfAsync("--api", first.Url, "report", Report, "-o", "json");

        JsonNode summary = JsonNode.Parse(run.Output)!;
        ((string?)summary["file"], (int?)summary["replicas"]).Should().Be((Report, 1));
        second.Received.Should().BeEmpty();
    }

    [Fact]
    public async Task Report_ReplicaWithoutAStatus_IsAskedNothingElse()
    {
        await using ReplicaDouble replica = await ReplicaDouble.StartAsync();

        GalectlRun run = await GalectlRun.OfAsync("--api", replica.Url, "report", Report);

        (run.ExitCode, replica.Received.Count).Should().Be((1, 1));
    }
}
