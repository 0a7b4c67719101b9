using System.IO.Pipes;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace GaleLb.Cli.Tests;

public sealed class WriteCommandTests
{
    private const string Committed = """{"index":43,"outcome":"committed","detail":null,"applied_on":[],"missing":[]}""";

    /// <summary>Tests which request a command line results in.</summary>
    [Theory]
    [InlineData("node drain node-1", "POST", "/api/v1/nodes/node-1/drain", "")]
    [InlineData("node undrain node-1", "POST", "/api/v1/nodes/node-1/undrain", "")]
    [InlineData("node weight node-1 0", "PUT", "/api/v1/nodes/node-1/weight", """{"weight":0}""")]
    [InlineData("node weight node-1 default", "PUT", "/api/v1/nodes/node-1/weight", """{"weight":null}""")]
    [InlineData(
        "node add db-1 10.0.0.21 --service pg --weight 50", "PUT", "/api/v1/nodes/db-1",
        """{"address":"10.0.0.21","weight":50,"services":["pg"]}""")]
    [InlineData("node remove node-1 --force", "DELETE", "/api/v1/nodes/node-1?force=true", "")]
    [InlineData("node drain node-1 --force --wait 1m30s", "POST", "/api/v1/nodes/node-1/drain?force=true&wait=applied&timeout=1m30s", "")]
    [InlineData(
        "ban node-1 --for 10m --reason flapping", "POST", "/api/v1/blacklist",
        """{"node":"node-1","duration":"10m","reason":"flapping"}""")]
    [InlineData("ban node-1", "POST", "/api/v1/blacklist", """{"node":"node-1"}""")]
    [InlineData("unban node-1", "DELETE", "/api/v1/blacklist/node-1", "")]
    [InlineData("cluster add 10.0.0.4:9090", "POST", "/api/v1/cluster/members", """{"address":"10.0.0.4:9090"}""")]
    [InlineData("cluster add 10.0.0.4", "POST", "/api/v1/cluster/members", """{"address":"10.0.0.4:9090"}""")]
    [InlineData("cluster add 10.0.0.4:9091", "POST", "/api/v1/cluster/members", """{"address":"10.0.0.4:9091"}""")]
    [InlineData("cluster add fd00::4", "POST", "/api/v1/cluster/members", """{"address":"[fd00::4]:9090"}""")]
    [InlineData("cluster drain 10.0.0.2", "POST", "/api/v1/cluster/members/10.0.0.2/drain", "")]
    [InlineData("cluster undrain a1", "POST", "/api/v1/cluster/members/a1/undrain", "")]
    [InlineData("cluster remove a1", "DELETE", "/api/v1/cluster/members/a1", "")]
    [InlineData("cluster transfer b2", "POST", "/api/v1/cluster/transfer-leadership", """{"to":"b2"}""")]
    [InlineData("cluster transfer", "POST", "/api/v1/cluster/transfer-leadership", "{}")]
    [InlineData("services add web --port 443 --address 203.0.113.10 --address 203.0.113.11 --target-port 8443", "POST", "/api/v1/services",
        """{"name":"web","addresses":["203.0.113.10","203.0.113.11"],"port":443,"target_port":8443}""")]
    [InlineData("services add web --port 80,443", "POST", "/api/v1/services", """{"name":"web","port":"80,443"}""")]
    [InlineData("services add rtp --port 10000-10999", "POST", "/api/v1/services", """{"name":"rtp","port":10000,"last_port":10999}""")]
    [InlineData(
        "services add web --port 80 --backup-node page --backup-node dr-* --min-nodes 2", "POST", "/api/v1/services",
        """{"name":"web","port":80,"backup_nodes":["page","dr-*"],"min_nodes":2}""")]
    [InlineData(
        "services add web --port 80 --slow-start 30s", "POST", "/api/v1/services", """{"name":"web","port":80,"slow_start":"30s"}""")]
    [InlineData(
        "services add mail --port 25 --proxy-protocol on", "POST", "/api/v1/services",
        """{"name":"mail","port":25,"proxy_protocol":true}""")]
    [InlineData("services add web --port 80 --check path=/health --check drain_status=503 --check type=http", "POST", "/api/v1/services",
        """{"name":"web","port":80,"check":{"type":"http","path":"/health","drain_status":503}}""")]
    [InlineData("services add db --port 5432 --allow 198.51.100.0/24 --allow 2001:db8::/32", "POST", "/api/v1/services",
        """{"name":"db","port":5432,"allow":["198.51.100.0/24","2001:db8::/32"]}""")]
    [InlineData("services add db --port 5432 --allow all", "POST", "/api/v1/services", """{"name":"db","port":5432,"allow":[]}""")]
    [InlineData(
        "services add db --port 1 --node a --node b*=5 --failback off --backup-use first --flow-grace forever --idle-timeout 9s", "POST",
        "/api/v1/services", """{"name":"db","port":1,"nodes":[{"name":"a"},{"name":"b*","weight":5}],"failback":false,"""
        + "\"backup_use\":\"first\",\"flow_grace\":\"forever\",\"idle_timeout\":\"9s\"}")]
    [InlineData(
        "services add db --port 1 --client-limit connections=9 --client-limit except=10.0.0.0/8 --client-limit except=fd00::/8", "POST",
        "/api/v1/services", """{"name":"db","port":1,"client_limits":{"connections":9,"except":["10.0.0.0/8","fd00::/8"]}}""")]
    [InlineData(
        "services add db --port 1 --node all --client-limit none", "POST", "/api/v1/services",
        """{"name":"db","port":1,"nodes":[],"client_limits":{}}""")]
    [InlineData("services remove web", "DELETE", "/api/v1/services/web", "")]
    [InlineData("block 203.0.113.7 --for 1h", "POST", "/api/v1/blocks", """{"cidr":"203.0.113.7/32","duration":"1h"}""")]
    [InlineData("block 2001:db8::/32", "POST", "/api/v1/blocks", """{"cidr":"2001:db8::/32"}""")]
    [InlineData("unblock 203.0.113.0/24", "DELETE", "/api/v1/blocks/203.0.113.0%2F24", "")]
    [InlineData("block 2001:db8::7", "POST", "/api/v1/blocks", """{"cidr":"2001:db8::7/128"}""")]
    [InlineData("groups bind shop u:a/b", "PUT", "/api/v1/groups/shop/binding", """{"controller":"u:a/b"}""")]
    [InlineData("groups remove shop", "DELETE", "/api/v1/groups/shop", "")]
    public async Task Write_OnTheCommandLine_BecomesItsRequest(string line, string method, string pathAndQuery, string body)
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync()).Answer($"{method} {pathAndQuery}", Committed);

        GalectlRun run = await GalectlRun.OfAsync([.. line.Split(' '), "--api", replica.Url]);

        run.Error.Should().BeEmpty();
        run.ExitCode.Should().Be(0);
        replica.Received.Should().ContainSingle().Which.Should().Be(new ReceivedRequest(method, pathAndQuery, body, null, "key-1", null));
    }

    [Fact]
    public async Task ConfigStage_AFile_IsSentAsItIs()
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync()).Answer("PUT /api/v1/config/staged", Committed);
        string file = SampleFile("5s");

        GalectlRun run = await GalectlRun.OfAsync("--api", replica.Url, "config", "stage", file);

        run.Error.Should().BeEmpty();
        run.Output.Should().Be("staged the file; committed at index 43\n");
        replica.Received.Single().Body.Should().Be(await File.ReadAllTextAsync(file));
    }

    [Fact]
    public async Task ConfigStage_IgnoringGuards_SaysSoInItsRequest()
    {
        await using ReplicaDouble replica =
            (await ReplicaDouble.StartAsync()).Answer("PUT /api/v1/config/staged?ignore_guards=true", Committed);

        GalectlRun run = await GalectlRun.OfAsync("--api", replica.Url, "config", "stage", SampleFile("5s"), "--ignore-guards");

        run.Output.Should().Be("staged the file; committed at index 43\n");
    }

    /// <summary>Tests a pipe, as in <c>config stage &lt;(envsubst &lt; lb.toml.in)</c>.</summary>
    [Fact]
    public async Task ConfigStage_APipe_IsSentAsItIs()
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync()).Answer("PUT /api/v1/config/staged", Committed);
        string text = await File.ReadAllTextAsync(SampleFile("5s"));
        using AnonymousPipeServerStream pipe = new(PipeDirection.Out);
        await pipe.WriteAsync(Encoding.UTF8.GetBytes(text));
        using SafePipeHandle end = pipe.ClientSafePipeHandle;
        await pipe.DisposeAsync();

        GalectlRun run = await GalectlRun.OfAsync("--api", replica.Url, "config", "stage", $"/dev/fd/{end.DangerousGetHandle()}");

        run.Error.Should().BeEmpty();
        replica.Received.Single().Body.Should().Be(text);
    }

    [Fact]
    public async Task ConfigStage_ABadFile_IsReportedByItsNameAndNotSent()
    {
        await using ReplicaDouble replica = await ReplicaDouble.StartAsync();
        string file = SampleFile("soon");

        GalectlRun run = await GalectlRun.OfAsync("--api", replica.Url, "config", "stage", file);

        run.ExitCode.Should().Be(2);
        run.Error.Should().Contain($"{file}:4:").And.Contain("node_health.checks_timeout");
        replica.Received.Should().BeEmpty();
    }

    [Fact]
    public async Task ConfigUnstage_BecomesItsRequest()
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync()).Answer("DELETE /api/v1/config/staged", Committed);

        (await GalectlRun.OfAsync("--api", replica.Url, "config", "unstage")).ExitCode.Should().Be(0);
    }

    private static string SampleFile(string checksTimeout)
    {
        string file = Path.Combine(Directory.CreateTempSubdirectory("galectl-").FullName, "lb.toml");
        File.WriteAllText(file, $$"""
            private_interface.net_interface_private = "priv"
            public_interface.net_interface_public = "pub"
            load_balancer_quorum.addresses = [{ ip = "10.0.0.1", port = 9090 }]
            node_health.checks_timeout = "{{checksTimeout}}"
            """);
        return file;
    }

    [Fact]
    public async Task Write_Committed_AnswersWithItsIndex()
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync()).Answer("POST /api/v1/nodes/node-1/drain", Committed);

        GalectlRun run = await GalectlRun.OfAsync("--api", replica.Url, "node", "drain", "node-1");

        run.Output.Should().Be("node node-1 gets no new connections; committed at index 43\n");
    }

    [Fact]
    public async Task Write_WithIfMatchAndKey_SendsBoth()
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync()).Answer("DELETE /api/v1/nodes/node-1", Committed);

        await GalectlRun.OfAsync("--api", replica.Url, "node", "remove", "node-1", "--if-match", "7", "--idempotency-key", "mine");

        replica.Received.Single().IfMatch.Should().Be("\"7\"");
        replica.Received.Single().IdempotencyKey.Should().Be("mine");
    }

    [Fact]
    public async Task Write_AppliedEverywhere_Succeeds()
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync()).Answer(
            "POST /api/v1/nodes/node-1/drain?wait=applied&timeout=5s",
            """{"index":43,"outcome":"committed","applied_on":["10.0.0.2:9090","10.0.0.1:9090"],"missing":[]}""");

        GalectlRun run = await GalectlRun.OfAsync("--api", replica.Url, "node", "drain", "node-1", "--wait");

        run.ExitCode.Should().Be(0);
        run.Lines.Should().Equal("node node-1 gets no new connections; committed at index 43", "applied on 10.0.0.1:9090, 10.0.0.2:9090");
    }

    [Fact]
    public async Task Write_NotAppliedSomewhere_FailsAndNamesIt()
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync()).Answer(
            "POST /api/v1/nodes/node-1/drain?wait=applied&timeout=5s",
            """{"index":43,"outcome":"committed","applied_on":["10.0.0.1:9090"],"missing":["10.0.0.2:9090"]}""");

        GalectlRun run = await GalectlRun.OfAsync("--api", replica.Url, "node", "drain", "node-1", "--wait");

        run.ExitCode.Should().Be(1);
        run.Lines.Should().EndWith("not yet applied on 10.0.0.2:9090");
    }

    [Fact]
    public async Task Write_DryRun_ShowsWhatWouldMove()
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync()).Answer(
            "POST /api/v1/nodes/node-1/drain?dry_run=true",
            """{"dry_run":true,"outcome":"would_commit","applied_index":6,"services":[{"service":"web","slots":65537,"moved":32769,"share":0.500008,"moves":[],"summary":"50.0 % of slots of service web move: 32769 from node-1 to node-2"}]}""");

        GalectlRun run = await GalectlRun.OfAsync("--api", replica.Url, "node", "drain", "node-1", "--dry-run");

        run.ExitCode.Should().Be(0);
        run.Lines.Should().Equal("the request would succeed", "50.0 % of slots of service web move: 32769 from node-1 to node-2");
    }

    [Fact]
    public async Task Write_UnknownToThisVersion_IsSaidSo()
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync()).Answer("DELETE /api/v1/services/web", "", 404);

        GalectlRun run = await GalectlRun.OfAsync("--api", replica.Url, "services", "remove", "web");

        run.ExitCode.Should().Be(1);
        run.Error.TrimEnd().Should().Be("galectl: answered 404 Not Found (this gale-lb does not support DELETE /api/v1/services/web)");
    }

    [Fact]
    public async Task Write_Refused_ShowsTheProblem()
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync())
            .Refuse("PUT /api/v1/nodes/node-1/weight", 409, "Refused", "min_routable is 2 and 2 are routable.", "weight");

        GalectlRun run = await GalectlRun.OfAsync("--api", replica.Url, "node", "weight", "node-1", "0");

        run.ExitCode.Should().Be(1);
        run.Output.Should().BeEmpty();
        run.Error.TrimEnd().Should().Be("galectl: Refused (weight): min_routable is 2 and 2 are routable.");
    }

    [Fact]
    public async Task Write_FirstReplicaHangsUp_IsRepeatedUnderTheSameKey()
    {
        await using HangingUpPort dying = new();
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync()).Answer("POST /api/v1/nodes/node-1/drain", Committed);

        GalectlRun run = await GalectlRun.OfAsync("--api", dying.Url, "--api", replica.Url, "node", "drain", "node-1");

        run.ExitCode.Should().Be(0);
        dying.Requests.Should().BeGreaterThan(0);
        replica.Received.Single().IdempotencyKey.Should().Be("key-1");
    }

    [Fact]
    public async Task Write_OnlyReplicaHangsUp_SaysHowToRepeatIt()
    {
        await using HangingUpPort dying = new();

        GalectlRun run = await GalectlRun.OfAsync("--api", dying.Url, "node", "drain", "node-1");

        run.ExitCode.Should().Be(1);
        run.Error.Should().Contain("To repeat it without carrying it out twice, add: --idempotency-key key-1");
    }

    [Fact]
    public async Task DryRun_OnlyReplicaHangsUp_DoesNotReportAnUnknownOutcome()
    {
        await using HangingUpPort dying = new();

        GalectlRun run = await GalectlRun.OfAsync("--api", dying.Url, "node", "drain", "node-1", "--dry-run");

        run.Error.Should().Contain("no replica could answer").And.NotContain("carried out");
    }

    [Fact]
    public async Task Write_NobodyAnswersInTime_SaysHowToRepeatIt()
    {
        using TcpListener silent = new(IPAddress.Loopback, 0);
        silent.Start();

        GalectlRun run = await GalectlRun.OfAsync(
            "--api", $"http://{silent.LocalEndpoint}", "--timeout", "200ms", "node", "drain", "node-1");

        run.ExitCode.Should().Be(1);
        run.Error.Should().Contain("To repeat it without carrying it out twice, add: --idempotency-key key-1");
    }

    [Fact]
    public async Task Write_NobodyListens_DoesNotReportAnUnknownOutcome()
    {
        using ClosedPort closed = new();

        GalectlRun run = await GalectlRun.OfAsync("--api", closed.Url, "node", "drain", "node-1");

        run.ExitCode.Should().Be(1);
        run.Error.Should().NotContain("--idempotency-key");
    }

    [Fact]
    public async Task ServicesSet_OneField_KeepsTheOthersAndComparesTheIndex()
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync())
            .Answer("GET /api/v1/services", Recorded.Services).Answer("PUT /api/v1/services/default", Committed);

        GalectlRun run = await GalectlRun.OfAsync("--api", replica.Url, "services", "set", "default", "--hash", "source");

        run.ExitCode.Should().Be(0);
        ReceivedRequest put = replica.Received[^1];
        put.IfMatch.Should().Be("\"1\"");
        put.Body.Should().Be(
            """{"name":"default","addresses":[],"port":8080,"last_port":8080,"protocol":"tcp","forwarding":"l4","hash":"source","target_port":8080,"target_port_set":false,"scheduler":"maglev","proxy_protocol":false}""");
    }

    [Theory]
    [InlineData(
        "--hash source", "\"port\":10000,\"last_port\":10999",
        "\"hash\":\"source\",\"target_port\":10000,\"target_port_set\":false,\"scheduler\":\"maglev\",")]
    [InlineData(
        "--target-port 20000", "\"port\":10000,\"last_port\":10999",
        "\"target_port\":20000,\"target_port_set\":true,\"scheduler\":\"maglev\",")]
    [InlineData(
        "--port 443", "\"port\":443,\"last_port\":443", "\"hash\":\"five_tuple\",\"target_port_set\":false,\"scheduler\":\"maglev\",")]
    [InlineData(
        "--port 20000-20999", "\"port\":20000,\"last_port\":20999",
        "\"hash\":\"five_tuple\",\"target_port_set\":false,\"scheduler\":\"maglev\",")]
    public async Task ServicesSet_OneFieldOfARange_KeepsWhatElseWasSet(string change, string port, string end)
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync())
            .Answer(
                "GET /api/v1/services",
                Recorded.Services.Replace("8080,\"last_port\":8080", "10000,\"last_port\":10999", StringComparison.Ordinal)
                .Replace("\"target_port\":8080", "\"target_port\":10000,\"target_port_set\":false", StringComparison.Ordinal))
            .Answer("PUT /api/v1/services/default", Committed);

        GalectlRun run = await GalectlRun.OfAsync(["--api", replica.Url, "services", "set", "default", .. change.Split(' ')]);

        run.ExitCode.Should().Be(0);
        replica.Received[^1].Body.Should().Contain(port).And.EndWith(end + "\"proxy_protocol\":false}");
    }

    [Fact]
    public async Task ServicesSet_UnknownService_NamesThoseThatExist()
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync()).Answer("GET /api/v1/services", Recorded.Services);

        GalectlRun run = await GalectlRun.OfAsync("--api", replica.Url, "services", "set", "web", "--hash", "source");

        run.ExitCode.Should().Be(1);
        run.Error.Should().Contain("no service has the name \"web\"; expected one of: default");
    }

    [Theory]
    [InlineData("node weight node-1 1001", "\"1001\" is not a weight; expected 0 to 1000, or default")]
    [InlineData("node weight node-1 heavy", "is not a weight")]
    [InlineData("node drain", "Required argument missing")]
    [InlineData("node drain node-1 --wait soon", "--wait: \"soon\" is not a duration")]
    [InlineData("node drain node-1 --if-match x", "x")]
    [InlineData("node drain node-1 --idempotency-key für-die-Wartung", "--idempotency-key: expected printable ASCII")]
    [InlineData("node drain node-1 --idempotency-key two\nlines", "--idempotency-key: expected printable ASCII")]
    [InlineData("ban node-1 --for ever", "--for: \"ever\" is not a duration")]
    [InlineData("cluster add lb-4", "\"lb-4\" is not the address of a replica")]
    [InlineData("cluster replace a1 lb-4", "\"lb-4\" is not the address of a replica")]
    [InlineData("services add web", "--port")]
    [InlineData("services add web --port 70000", "70000")]
    [InlineData("services add web --port 80 --protocol sctp", "sctp")]
    [InlineData("services add web --port 80 --address lb", "--address: \"lb\" is not an IP address")]
    [InlineData("block everyone", "\"everyone\" is not a network")]
    [InlineData("block 203.0.113", "\"203.0.113\" is not a network")]
    [InlineData("block 192.168/16", "\"192.168/16\" is not a network")]
    [InlineData("block 203.0.113.7/24", "\"203.0.113.7/24\" is not a network")]
    [InlineData("block 2001:db8::/129", "\"2001:db8::/129\" is not a network")]
    [InlineData("services add web --port 443 --address 203.0.113", "\"203.0.113\" is not an IP address")]
    [InlineData("explain --src 10.0.0.1 --dst 10.0.0.2:80", "--src: \"10.0.0.1\" is not an address and port")]
    [InlineData("explain --dst 10.0.0.2:80", "--src")]
    [InlineData("top --interval 1ms", "--interval: \"1ms\"")]
    [InlineData("completion fish", "fish")]
    [InlineData("status --api http://", "--api: \"http://\" is not the address")]
    [InlineData("status --timeout 0s", "--timeout: \"0s\" is not a duration")]
    [InlineData("status --timeout 25h", "--timeout: \"25h\" is not a duration")]
    [InlineData("status --token-file /nonexistent/token", "--token-file: /nonexistent/token")]
    [InlineData("node drain node-1 --idempotency-key ", "--idempotency-key: expected printable ASCII")]
    [InlineData("nodes node-1 --service web", "use either them or ID")]
    [InlineData("cluster add 10.0.4", "\"10.0.4\" is not the address of a replica")]
    [InlineData("services add web --port 80,80", "--port: 80 is listed twice")]
    [InlineData("services add web --port 80,81-90", "or a list as 80,443")]
    [InlineData("cluster add 4", "\"4\" is not the address of a replica")]
    [InlineData("cluster add 10.0.0.4:0", "\"10.0.0.4:0\" is not the address of a replica")]
    [InlineData("cluster add [fd00::4]:0", "\"[fd00::4]:0\" is not the address of a replica")]
    [InlineData("cluster remove a1 --if-match 7", "--if-match")]
    [InlineData("explain --src client --dst 10.0.0.2:80", "--src: \"client\" is not an address and port")]
    [InlineData("addresses move web a1", "ADDRESS: \"web\" is not an IP address")]
    [InlineData("groups remove ..", "group")]
    [InlineData("apply lb.toml --group shop --prune", "--prune is not for --group")]
    [InlineData("config export -o json", "config export prints TOML")]
    [InlineData("restore /nonexistent/backup", "/nonexistent/backup cannot be read")]
    [InlineData("services add web --port 0", "--port: \"0\" is not a port")]
    [InlineData("services add web --port 80 --node a=heavy", "--node: \"a=heavy\" has no whole number")]
    [InlineData("services add web --port 80 --client-limit speed=1", "\"speed=1\" is not a limit")]
    [InlineData("services add web --port 80 --check http", "\"http\" is not a field")]
    [InlineData("services add web --port 80 --check colour=red", "there is no field colour")]
    [InlineData("services add web --port 80 --check verify=maybe", "verify=maybe; expected true or false")]
    [InlineData("services add web --port 80 --check rise=-1", "rise=-1; expected a number")]
    public async Task Write_BadUsage_AsksNobody(string line, string expected)
    {
        await using ReplicaDouble replica = await ReplicaDouble.StartAsync();

        GalectlRun run = await GalectlRun.OfAsync([.. line.Split(' '), "--api", replica.Url]);

        run.ExitCode.Should().Be(2);
        run.Error.Should().Contain(expected);
        replica.Received.Should().BeEmpty();
    }

    [Theory]
    [InlineData("cluster hold", "the cluster is pinned at state version 7; releases that support it can return")]
    [InlineData("cluster hold -o json", "}")]
    [InlineData("cluster hold --dry-run", "the request would succeed: nothing to change")]
    public async Task ClusterHold_UnlessJsonOrDryRun_NamesTheVersion(string line, string lastLine)
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync())
            .Answer("PUT /api/v1/cluster/hold", Committed).Answer("GET /api/v1/state", """{"state_version":7}""")
            .Answer("PUT /api/v1/cluster/hold?dry_run=true", """{"dry_run":true,"detail":"nothing to change"}""");

        GalectlRun run = await GalectlRun.OfAsync([.. line.Split(' '), "--api", replica.Url]);

        (run.ExitCode, run.Lines[^1]).Should().Be((0, lastLine));
    }

    [Fact]
    public async Task Write_NotAppliedSomewhereWithoutWait_Succeeds() =>
        (await GalectlRun.WithAnswerAsync("unban a", "DELETE blacklist/a", """{"missing":["10.0.0.2:9090"]}""")).ExitCode.Should().Be(0);

    [Theory]
    [InlineData("cluster replace a1 --force")]
    [InlineData("cluster replace a1 10.0.0.9:9090 --force")]
    public async Task ClusterReplace_Forced_DoesNotAskWhetherAReplicaWaits(string line)
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync()).Answer("GET /api/v1/cluster", Recorded.Cluster)
            .Answer("DELETE /api/v1/cluster/members/a1?force=true", Committed).Answer("POST /api/v1/cluster/members?force=true", Committed);

        GalectlRun run = await GalectlRun.OfAsync([.. line.Split(' '), "--api", replica.Url]);

        run.ExitCode.Should().Be(0, run.Error);
        replica.Received.Select(request => request.Method).Should().Equal("GET", "DELETE", "POST");
    }
}
