using GaleLb.State.Scheduling;
using GaleLb.State.Services;

namespace GaleLb.Cli.Tests.Import;

/// <summary>A check of the writer's role gets the scheduler first.</summary>
public sealed class WriterCheckTests
{
    private const string Note = "the check finds the writer, so scheduler = \"first\"";
    private const string Redis = @"option tcp-check|tcp-check send info\ replication\r\n|tcp-check expect string role:master";

    [Theory]
    [InlineData(true, Redis)]
    [InlineData(true, Redis + "|balance leastconn")]
    [InlineData(true, Redis + "|balance source")]
    [InlineData(true, Redis + "|balance first")]
    [InlineData(true, Redis + "|stick-table type ip size 1k expire 1m|stick on src")]
    [InlineData(true, Redis + "|default-server slowstart 10s weight 5|server c 10.0.0.3:5432 check weight 9")]
    [InlineData(true, Redis + @"|tcp-check send QUIT\r\n|tcp-check expect string +OK")]
    [InlineData(true, @"option tcp-check|tcp-check send ROLE\r\n|tcp-check expect string master")]
    [InlineData(true, "option tcp-check|tcp-check send-binary 00|tcp-check expect binary 69736d61737465720001")]
    [InlineData(true, "option httpchk GET /primary")]
    [InlineData(true, "option httpchk OPTIONS /master?tag_a=b")]
    [InlineData(true, "option httpchk|http-check expect status 200|default-server port 8008")]
    [InlineData(true, "option httpchk GET /patroni|http-check expect string '\"role\": \"primary\"'")]
    [InlineData(false, "option redis-check")]
    [InlineData(false, "option httpchk GET /health|http-check expect string role:master-eligible")]
    [InlineData(false, @"option tcp-check|tcp-check send info\ replication\r\n|tcp-check expect string role:slave")]
    [InlineData(false, @"option tcp-check|tcp-check send ROLE\r\n|tcp-check expect string slave")]
    [InlineData(false, @"option tcp-check|tcp-check send SENTINEL\ masters\r\n|tcp-check expect string master")]
    [InlineData(false, "option tcp-check|tcp-check send-binary 00|tcp-check expect binary 69736d61737465720000")]
    [InlineData(false, "option httpchk GET /replica|default-server port 8008")]
    [InlineData(false, "option httpchk GET /v1/status/leader")]
    [InlineData(false, "option httpchk GET /primary|http-check expect status 503")]
    [InlineData(false, "option httpchk|default-server port 9200")]
    [InlineData(false, "option httpchk|default-server port 8008", 443)]
    public async Task Haproxy_Check_GetsFirstOnlyIfItFindsTheWriter(bool findsWriter, string lines, int port = 5432)
    {
        ImportedFiles files = await ImportAsync(
            $"listen db|bind :5000|{lines}|server b 10.0.0.2:{port} check|server a 10.0.0.1:{port} check");

        (ServiceOf(files).Scheduler == Scheduler.First).Should().Be(findsWriter);
        files.Notes.Count(note => note.Contains(Note, StringComparison.Ordinal)).Should().Be(findsWriter ? 1 : 0);
        files.Notes.Should().NotContain(note => note.Contains("must be resolved", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Haproxy_WriterWithBackups_KeepsTheOrderAndStaysWithThePromotedServer()
    {
        ImportedFiles files = await ImportAsync(
            $"listen db|bind :6379|{Redis}|server b 10.0.0.2 check|server a 10.0.0.1 check|server c 10.0.0.3 check backup"
            + "|server d 10.0.0.4 check backup");

        ServiceDefinition service = ServiceOf(files);
        (service.Scheduler, service.Failback, service.FlowGraceMs).Should().Be((Scheduler.First, null, 0));
        service.Nodes.Items.Select(node => node.Name).Should().StartWith(["b", "a"]);
        service.BackupNodes.Should().Equal("c", "d");
        files.ShouldHaveNotes($"2: {Note}");
    }

    [Theory]
    [InlineData("server a 10.0.0.1 check")]
    [InlineData("stick-table type ip size 1|stick on dst|default-server on-marked-down shutdown-sessions|server a 10.0.0.1 check"
        + "|server b 10.0.0.2 check")]
    public async Task Haproxy_OneServerAtATimeAlready_HasNoNote(string lines) =>
        (await ImportAsync($"listen db|bind :6379|{Redis}|{lines}")).ShouldHaveNotes();

    [Theory]
    [InlineData("/primary", Scheduler.First)]
    [InlineData("/replica", Scheduler.RoundRobin)]
    public async Task Keepalived_PageOfPatroni_DecidesTheScheduler(string path, Scheduler expected)
    {
        string check = $"HTTP_GET {{|connect_port 8008|url {{|path {path}|}}|}}";

        ImportedFiles files = await ImportAsync(
            "virtual_server 10.0.0.50 5432 {|lb_algo rr|lb_kind DR|persistence_timeout 60|"
            + $"real_server 10.0.0.1 5432 {{|{check}|}}|real_server 10.0.0.2 5432 {{|{check}|}}|}}");

        ServiceOf(files).Scheduler.Should().Be(expected);
        files.Run.Error.Contains(Note, StringComparison.Ordinal).Should().Be(expected == Scheduler.First);
    }

    [Theory]
    [InlineData("writer", Scheduler.First)]
    [InlineData("alive", Scheduler.RoundRobin)]
    public async Task Nginx_MatchOfTheCheck_DecidesTheScheduler(string match, Scheduler expected)
    {
        ImportedFiles files = await ImportAsync(
            "stream {|upstream db { server 10.0.0.1:6379; server 10.0.0.2:6379; }|match alive { expect \"+PONG\"; }"
            + $"|match writer {{ expect ~ \"role:master\"; }}|server {{ listen 6379; proxy_pass db; health_check match={match}; }}|}}");

        ServiceOf(files).Scheduler.Should().Be(expected);
        files.Run.Error.Should().Contain("must be resolved: health_check");
    }

    [Theory]
    [InlineData("role:master|role:primary", Scheduler.First)]
    [InlineData("role:master|role:slave", Scheduler.RoundRobin)]
    [InlineData("(?s)^(?!.*role:master)", Scheduler.RoundRobin)]
    public async Task Nginx_Expression_GetsFirstOnlyIfNoStandbyMatches(string expression, Scheduler expected)
    {
        ImportedFiles files = await ImportedFiles.OfAsync((
            "imported.conf",
            $"stream {{\nupstream db {{ server 10.0.0.1:6379; server 10.0.0.2:6379; }}\nmatch role {{ expect ~ \"{expression}\"; }}\n"
            + "server { listen 6379; proxy_pass db; health_check match=role; }\n}"));

        ServiceOf(files).Scheduler.Should().Be(expected);
    }

    private static Task<ImportedFiles> ImportAsync(string lines) => ImportedFiles.OfAsync(("imported.conf", lines.Replace('|', '\n')));

    private static ServiceDefinition ServiceOf(ImportedFiles files) => files.Options.Services.Single();
}
