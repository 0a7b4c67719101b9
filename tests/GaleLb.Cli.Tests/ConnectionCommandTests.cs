using System.Net;
using System.Net.Sockets;
using System.Text;

namespace GaleLb.Cli.Tests;

/// <summary>The commands that show or end the connections through all replicas.</summary>
public sealed class ConnectionCommandTests
{
    private const string Replicas = """
        "replicas":[{"id":"1","address":"10.0.0.1:9090","connections":40},{"id":"2","address":"10.0.0.2:9090","missing":"does not answer"}]
        """;

    [Fact]
    public async Task Top_NamesClientsServicesAndNodes()
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync()).Answer(
            "GET /api/v1/connections/top?service=web",
            $$"""
            {"connections":40,{{Replicas}},"clients":[{"name":"203.0.113.9","connections":30}],
             "services":[{"name":"web","connections":40}],"nodes":[{"name":"node-1","connections":40}]}
            """);

        GalectlRun run = await GalectlRun.OfAsync("--api", replica.Url, "conntrack", "--top", "--service", "web");

        (run.ExitCode, run.Error).Should().Be((0, ""));
        run.Lines.Should().Equal(
            "CLIENT CONNECTIONS SHARE", "203.0.113.9 30 75.00 %", "SERVICE CONNECTIONS SHARE", "web 40 100.00 %", "NODE CONNECTIONS SHARE",
            "node-1 40 100.00 %", "REPLICA CONNECTIONS SHARE", "10.0.0.1:9090 40 100.00 %", "connections in all: 40",
            "without replica 10.0.0.2:9090, which does not answer");
    }

    [Theory]
    [InlineData("conntrack --top", "\"connections\":1")]
    [InlineData("conntrack --top", "\"missing\":\"does not answer\"")]
    [InlineData("disconnect --node n1", "\"missing\":\"does not answer\"")]
    public async Task Replicas_InTheOrderOfTheirIds_AreShownByAddress(string command, string result)
    {
        string body = $$"""
            {"connections":2,"replicas":[{"id":"1","address":"10.0.0.10:9090",{{result}}},{"id":"2","address":"10.0.0.9:9090",{{result}}}]}
            """;
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync())
            .Answer("GET /api/v1/connections/top", body).Answer("DELETE /api/v1/connections?node=n1", body);

        GalectlRun run = await GalectlRun.OfAsync(["--api", replica.Url, .. command.Split(' ')]);

        (run.Output + run.Error).Should().Match("*10.0.0.9:9090*10.0.0.10:9090*");
    }

    [Fact]
    public async Task Disconnect_ReplicaThatDoesNotAnswer_IsAFailure()
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync())
            .Answer("DELETE /api/v1/connections?client=203.0.113.9", $$"""{"dry_run":false,"connections":40,{{Replicas}}}""")
            .Answer("DELETE /api/v1/connections?node=node-1&dry_run=true", """{"dry_run":true,"connections":1,"replicas":[]}""");

        GalectlRun real = await GalectlRun.OfAsync("--api", replica.Url, "disconnect", "--client", "203.0.113.9");
        GalectlRun dry = await GalectlRun.OfAsync("--api", replica.Url, "disconnect", "--node", "node-1", "--dry-run");

        (real.ExitCode, real.Output).Should().Be((1, "ended 40 connections\n"));
        real.Error.Should().Contain("10.0.0.2:9090 does not answer");
        (dry.ExitCode, dry.Output).Should().Be((0, "would end 1 connection\n"));
    }

    [Theory]
    [InlineData("--dry-run", "", 0, "would end 6 connections")]
    [InlineData("", "", 0, "ending the surplus over 5m; Ctrl-C stops that", "ended 2 connections")]
    [InlineData("", ",\"stopped\":\"b is down\"", 1, "ending the surplus over 5m; Ctrl-C stops that", "ended 2 connections")]
    public async Task Disconnect_Surplus_ShowsTheSharesFirst(string option, string stopped, int exitCode, params string[] lines)
    {
        const string request = "DELETE /api/v1/connections?service=web&surplus=true&over=5m";
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync())
            .Answer(request, $$"""{"connections":2{{stopped}}}""")
            .Answer(
                $"{request}&dry_run=true",
                """{"dry_run":true,"connections":6,"nodes":[{"name":"a","open":12,"share":6,"ended":6},{"name":"b","share":6}]}""");

        GalectlRun run = await GalectlRun.OfAsync(
            ["--api", replica.Url, .. $"disconnect --service web --surplus --over 5m {option}".TrimEnd().Split(' ')]);

        run.Lines.Should().Equal(["NODE OPEN SHARE SURPLUS", "a 12 6 6", "b 0 6 0", .. lines]);
        (run.ExitCode, run.Error.Trim()).Should().Be((exitCode, exitCode == 0 ? "" : "galectl: stopped early, because b is down"));
        replica.Received.Should().HaveCount(lines.Length);
    }

    [Fact]
    public async Task Disconnect_SurplusWhoseConnectionCloses_IsNotSentAgain()
    {
        using TcpListener closing = new(IPAddress.Loopback, 0);
        closing.Start();
        await using ReplicaDouble other = await ReplicaDouble.StartAsync();

        Task<GalectlRun> running = GalectlRun.OfAsync(
            "--api", $"http://{closing.LocalEndpoint}", "--api", other.Url, "disconnect", "--service", "web", "--surplus");
        using (TcpClient connection = await closing.AcceptTcpClientAsync())
        {
            using StreamReader requests = new(connection.GetStream());
            await SkipRequestAsync(requests);
            await connection.GetStream().WriteAsync(Encoding.ASCII.GetBytes("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}"));
            await SkipRequestAsync(requests);
        }

        (await Task.WhenAny(running, closing.AcceptTcpClientAsync())).Should().BeSameAs(running, "the request is not repeated");
        GalectlRun run = await running;
        other.Received.Should().BeEmpty();
        run.ExitCode.Should().Be(1);
        run.Error.Should().Contain("Some connections may have ended");

        static async Task SkipRequestAsync(StreamReader requests)
        {
            string? line;
            do
            {
                line = await requests.ReadLineAsync();
            }
            while (line is { Length: > 0 });
        }
    }

    [Theory]
    [InlineData("disconnect")]
    [InlineData("disconnect --surplus")]
    [InlineData("disconnect --surplus --service web --node a")]
    [InlineData("disconnect --surplus --service web --over 2h")]
    [InlineData("disconnect --service web --over 1m")]
    [InlineData("conntrack --top --each")]
    [InlineData("conntrack --top --source-port 20417")]
    public async Task WrongUsage_SendsNothing(string command)
    {
        await using ReplicaDouble replica = await ReplicaDouble.StartAsync();

        (await GalectlRun.OfAsync(["--api", replica.Url, .. command.Split(' ')])).ExitCode.Should().Be(2);

        replica.Received.Should().BeEmpty();
    }

    [Fact]
    public async Task ServicesShow_HasTheStateAndTheChecksOfEachNode()
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync()).Answer(
            "GET /api/v1/services/db/nodes",
            $$"""
            {"service":"db","states":[{"state":"standby","nodes":1},{"state":"failing","nodes":1}],"open_connections":40,{{Replicas}},
             "nodes":[
              {"id":"db-1","address":"10.0.0.11:5432","defined":true,"state":"failing","reason":"why","weight":100,"open_connections":40,
               "checks":[{"replica":"a","outcome":"failed","detail":"status 503"},{"replica":"b","outcome":"passed"},
                         {"replica":"c","outcome":"failed","detail":"status 503"}]},
              {"id":"db-2","address":"10.0.0.12:5432","state":"standby","backup":true,"weight":50,"open_connections":0}]}
            """);

        GalectlRun run = await GalectlRun.OfAsync("--api", replica.Url, "services", "show", "db");

        (run.ExitCode, run.Error).Should().Be((0, ""));
        run.Lines.Should().Equal(
            "db: 1 standby, 1 failing; open connections: 40", "NODE ADDRESS STATE WEIGHT SHARE OPEN CHECKS REASON",
            "db-1 10.0.0.11:5432 failing 100 0.00 % 40 1 of 3 pass why", "db-2 10.0.0.12:5432 standby, backup 50 0.00 % 0 by gale-node",
            "db-1, checked by a, c: status 503", "without replica 10.0.0.2:9090, which does not answer");
    }

    [Fact]
    public async Task Nodes_NodeThatFailsOneService_IsNotPlainlyRoutable()
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync()).Answer(
            "GET /api/v1/nodes?open=true",
            """{"nodes":[{"id":"db-1","address":"10.0.0.11","state":"routable","not_serving":["write"]}]}""");

        GalectlRun run = await GalectlRun.OfAsync("--api", replica.Url, "nodes");

        run.Lines[1].Should().StartWith("db-1 10.0.0.11 routable, failing ").And.EndWith("does not serve write");
    }

    [Theory]
    [InlineData("table", "ended 1 connection", "yellow(only NAT)")]
    [InlineData("json", "{", "\"connections\": 1,", "\"note\": \"only NAT\"", "}")]
    public async Task Disconnect_AnswerWithANote_PrintsIt(string format, params string[] lines)
    {
        GalectlRun run = await GalectlRun.WithAnswerAsync(
            $"disconnect --node a -o {format}", "DELETE connections?node=a", """{"connections":1,"note":"only NAT"}""");

        run.Lines.Should().Equal(lines);
    }
}
