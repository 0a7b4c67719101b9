namespace GaleLb.Cli.Tests;

/// <summary>Tests the lines and colours that read commands print for each state of the cluster.</summary>
public sealed class ReadOutputTests
{
    [Theory]
    [InlineData("""{"raft":{"role":"voter","term":2,"leader_contact":true}}""", "role green(voter, term 2)", "leader red(none known)")]
    [InlineData(
        """{"raft":{"role":"voter","term":2,"leader":"a1","leader_contact":false}}""", "role red(voter, term 2)",
        "leader red(a1, not heard from)")]
    [InlineData("""{"raft":{"leader":"a1","leader_contact":true,"log":"complete"}}""", "leader a1", "log committed 0, applied 0, complete")]
    [InlineData("""{"raft":{"log":"future"}}""", "log red(committed 0, applied 0, future)", "nodes yellow(0 of 0 routable)")]
    [InlineData("""{"nodes":{"total":1,"routable":1},"waiting":"for a1"}""", "nodes green(1 of 1 routable)", "waiting yellow(for a1)")]
    [InlineData(
        """{"replica":{"witness":true},"raft":{"role":"voter"}}""", "role green(witness, voter, term 0)",
        "data plane green(none: a witness only votes)")]
    [InlineData("""{"data_plane":{"attached":true,"mode":"native"}}""", "data plane green(attached, native)", "table - at index 0")]
    [InlineData(
        """{"data_plane":{"attached":true,"mode":"native","error":"full"}}""", "data plane red(attached, native)", "error red(full)")]
    [InlineData("""{"data_plane":{"mode":"native"}}""", "data plane red(not attached, native)")]
    [InlineData("""{"data_plane":{"unresolved_nodes":["a","b"],"unresolved_count":2}}""", "unresolved yellow(a, b)")]
    [InlineData("""{"data_plane":{"unresolved_nodes":["a"],"unresolved_count":3}}""", "unresolved yellow(a and 2 more)")]
    [InlineData(
        """{"data_plane":{"interfaces":[{"name":"eth0","side":"public","mode":"generic","reason":"old driver"}]}}""",
        "public side eth0, generic: old driver")]
    [InlineData(
        """{"data_plane":{"interfaces":[{"name":"eth2","side":"public","mode":"tc","down":true}]}}""", "public side eth2 (down), tc")]
    [InlineData(
        """{"data_plane":{"shared_machines":true,"local_sources":["10.0.0.51","fd00::51"]}}""",
        "machine shared: nodes can run here, and ip address does not list moving addresses",
        "local nodes see connections from 10.0.0.51, fd00::51")]
    [InlineData("""{"data_plane":{"interfaces":[{"name":"eth0","side":"both","mode":"tc"}]}}""", "both sides eth0, tc")]
    [InlineData("""{"raft":{"members":3,"members_reachable":3}}""", "replicas green(3 of 3 reachable)")]
    [InlineData("""{"raft":{"members":3,"members_reachable":2}}""", "replicas yellow(2 of 3 reachable)")]
    public async Task Status_StateOfTheReplica_IsShown(string answer, params string[] lines) =>
        (await LinesAsync("status", "status", answer)).Should().Contain(lines);

    [Fact]
    public async Task Addresses_Floating_ShowsTheChecksOfASectionOnce()
    {
        const string one = """{"address":"192.0.2.1","floating":"a","checks":[{"replica":"r","result":"fails","detail":"why"}]}""";

        var lines = await LinesAsync("addresses", "addresses", $$"""{"addresses":[{{one}},{{one}}]}""");

        lines.Should().Contain("192.0.2.1 - - - - - floating a").And.ContainSingle(line => line == "a r fails why");
    }

    [Theory]
    [InlineData(550)]
    [InlineData(5000, "failover_time in force: 5s")]
    public async Task Addresses_FailoverTime_IsShownUnlessItIsTheDefault(int milliseconds, params string[] belowTheTable)
    {
        string answer = $$"""{"failover":"arp","failover_time_ms":{{milliseconds}},"addresses":[{"address":"192.0.2.1"}]}""";

        (await LinesAsync("addresses", "addresses", answer)).Skip(2).Should().Equal(belowTheTable);
    }

    [Fact]
    public async Task Cluster_InTrouble_NamesEachProblem()
    {
        const string answer = """
            {"founding":"1 of 3","digests_agree":false,"members":[
              {"id":"a1","address":"A","role":"voter","vacant":true},
              {"id":"b2","address":"B","role":"voter","witness":true,"reachable":true,
               "differences":[{"key":"x","cluster":"1"},{"key":"y","replica":"2"}]}]}
            """;

        (await LinesAsync("cluster", "cluster", answer)).Skip(1).Should().Equal(
            "a1 A yellow(voter, vacant) red(no) - - -", "b2 B voter, witness green(yes) - - -", "yellow(B has different settings:)",
            "x: (absent) there, 1 in the cluster", "y: 2 there, (absent) in the cluster", "yellow(founding: 1 of 3)",
            "red(no known leader)", "red(ALARM: replicas at the same index have different tables)");
    }

    [Theory]
    [InlineData(
        "cluster", "cluster", Recorded.Cluster, "a1 10.0.0.1:9090 leader green(yes) 42 42 0123456789abcdef c0ffee 10.0.0.1:5555 0.1.0")]
    [InlineData("ring default", "services/default/ring", Recorded.Ring, "65537 slots, table 0123456789abcdef at index 42")]
    [InlineData("services", "services", Recorded.Services, "default self 8080 tcp l4 green(3) 8080 maglev five_tuple off all 1")]
    [InlineData("status", "status", """{"data_plane":{"table_digest":"0123456789abcdef"}}""", "table 0123456789abcdef at index 0")]
    public async Task Command_Wide_AddsDetails(string command, string path, string answer, string line) =>
        (await LinesAsync($"{command} -o wide", path, answer)).Should().Contain(line);

    [Theory]
    [InlineData("\"per_datagram\":true", "per_datagram")]
    [InlineData("\"persistence\":\"10m\"", "five_tuple,persistence=10m")]
    [InlineData("\"persistence\":\"0s\"", "five_tuple")]
    public async Task Services_Wide_ShowWhatStaysWithANode(string field, string cell) =>
        (await LinesAsync("services -o wide", "services", Recorded.Services.Replace("\"nodes\"", $"{field},\"nodes\"")))
            .Should().ContainMatch($"* maglev {cell} off *");

    [Theory]
    [InlineData("addresses", "addresses", "no service has an address of its own")]
    [InlineData("blacklist", "blacklist", "no node is blacklisted")]
    [InlineData("conntrack --top", "connections/top", "no connections")]
    [InlineData("pools", "pools", "no pools; [[pools]] in lb.toml defines them")]
    [InlineData("ring web", "services/web/ring", "red(the ring of web is empty: no node accepts its connections)")]
    [InlineData("services", "services", "no services")]
    [InlineData("services show web --local", "services/web/nodes?consistency=local", "web: no nodes")]
    public async Task Command_NothingToList_SaysSoInsteadOfATable(string command, string path, string line) =>
        (await LinesAsync(command, path, """{"service":"web"}""")).Should().Equal(line);

    [Theory]
    [InlineData("addresses", """{"address":"A","holder":"a1","reason":"moved","epoch":7,"services":["x","y"]}""", "A a1 - moved 7 - x, y")]
    [InlineData("addresses", """{"address":"A","holder":"a1","last_client_ago_ms":5,"services":["x"]}""", "A a1 - - - 5ms ago x")]
    [InlineData("addresses", """{"address":"A","next":"b2","source_of":"a1"}""", "A - - moving to b2 - - source of a1")]
    [InlineData("blacklist", """{"id":"7","node":"a","ms_left":5}""", "a 5ms - -")]
    [InlineData("blacklist", """{"id":"a","ms_left":5}""", "a 5ms - -")]
    [InlineData("groups", """{"name":"shop","index":4,"nodes":["a"],"services":["x","y"]}""", "shop 4 1 x, y")]
    [InlineData("nodes", """{"id":"a","port":80,"state":"probing","weight":1,"fails":2}""", "a - yellow(probing) 1 yellow(2) - -")]
    public async Task List_OneItem_IsOneRow(string command, string item, string row) =>
        (await LinesAsync(command, command == "nodes" ? "nodes?open=true" : command, $$"""{"{{command}}":[{{item}}]}"""))
            .Skip(1).Should().Equal(row);

    [Fact]
    public async Task Groups_OneIsBound_NamesItsController() =>
        (await LinesAsync("groups", "groups", """{"groups":[{"name":"a","controller":"u:c"},{"name":"b"}]}"""))[^1]
            .Should().Be("a is bound to u:c");

    [Theory]
    [InlineData("""{"name":"a","addresses":["A","B"],"port":1,"last_port":2}""", "a A,B 1-2 *red(0) *")]
    [InlineData("""{"proxy_protocol":true,"allow":["10.0.0.0/8"]}""", "* on 10.0.0.0/8 0")]
    [InlineData("""{"allow":["10.0.0.0/8","fd00::/8"]}""", "* off 2 networks 0")]
    [InlineData("""{"name":"a","checking":true}""", "yellow(a: the service is new or changed, and waits for the checks of its nodes)")]
    [InlineData("""{"name":"a","chosen":"n","scheduler":"first"}""", "a: n is the node in use")]
    [InlineData("""{"name":"a","chosen":"n","scheduler":"maglev"}""", "a: n is the backup node in use")]
    [InlineData(
        """{"name":"a","on_backup":true,"min_nodes":2}""", "yellow(a: backup nodes get connections, because fewer than 2 others can)")]
    [InlineData("""{"name":"a","warning":"no route"}""", "yellow(a: no route)")]
    public async Task Services_StateOfAService_IsShown(string service, string lastLine) =>
        (await LinesAsync("services -o wide", "services", $$"""{"services":[{{service}}]}"""))[^1].Should().Match(lastLine);

    [Fact]
    public async Task ServicesShow_NodesInEachState_ShowsWhoChecksThem()
    {
        const string answer = """
            {"service":"web","nodes":[
              {"id":"a","state":"starting"},{"id":"b","state":"standby","backup":true,"defined":true},{"id":"c","state":"absent"},
              {"id":"d","state":"active","checks":[{"outcome":"passed"}]},
              {"id":"e","state":"checking","checks":[{"outcome":"failed","replica":"A","detail":"refused"}]}]}
            """;

        (await LinesAsync("services show web", "services/web/nodes", answer)).Skip(2).Should().Equal(
            "a - green(starting) 0 0.00 % - by gale-node", "b - standby, backup 0 0.00 % - -", "c - red(absent) 0 0.00 % - -",
            "d - green(routable) 0 0.00 % - 1 of 1 pass", "e - yellow(probing) 0 0.00 % - yellow(0 of 1 pass)",
            "yellow(e, checked by A: refused)");
    }

    [Theory]
    [InlineData("""{"address":"fd00::1","port":80,"load_share":40}""", "address [fd00::1]:80", "load share 40 %", "heartbeat none heard")]
    [InlineData("""{"state":"routable","not_serving":["x","y"]}""", "state yellow(routable, failing)", "reason does not serve x and y")]
    [InlineData("""{"state":"down","not_serving":["x"]}""", "state red(down)")]
    [InlineData("""{"drain_requests":["x"],"check_failure":"refused","warning":"old"}""", "reason asks to drain x, refused, old")]
    public async Task Nodes_OneNode_ShowsOnlyFieldsWithAValue(string node, params string[] lines) =>
        (await LinesAsync("nodes a", "nodes/a?open=true", node)).Should().Contain(lines).And.NotContain(["reason", "replica -"]);

    [Fact]
    public async Task Config_FileThatRemovesAKeyAndAnUnknownFile_MarksBoth()
    {
        const string answer = """
            {"settings":{"a":"1","b":"2"},"staged":{"differences":[{"key":"a"}]},"refusal":"A differs",
             "replicas":[{"digest":"ff","is":"other","replicas":["A"]}]}
            """;

        (await LinesAsync("config", "config", answer)).Should()
            .Contain(["a 1 yellow((removed))", "b 2", "A red(other) ff", "red(A differs)"]);
    }

    [Theory]
    [InlineData("config export --group shop", "config/export?group=shop", "a = 1", "a = 1")]
    [InlineData("config export --group shop --local", "config/export?consistency=local&group=shop", "a = 1", "a = 1")]
    [InlineData("config", "config", "{}", "REPLICA ITS FILE IS DIGEST")]
    [InlineData("pools a", "pools/a", """{"assignments":[]}""", "no address is assigned")]
    [InlineData("conntrack --top", "connections/top", """{"note":"only NAT"}""", "only NAT")]
    [InlineData("events", "events?after=0", """{"events":[{"index":5,"text":"why","origin":"leader"}]}""", "- 5 why")]
    [InlineData("events -o wide", "events?after=0", """{"events":[{"index":5,"text":"why"}]}""", "- 5 why")]
    public async Task Command_OptionalPart_IsPrintedOnlyIfItApplies(string command, string path, string answer, string lastLine) =>
        (await LinesAsync(command, path, answer))[^1].Should().Be(lastLine);

    [Theory]
    [InlineData("""{"list":["a",{"b":1}]}""", "list", "a", """{"b":1}""")]
    [InlineData("""{"list":[{"a":1},{"b":[true,false]}]}""", "list", "A B", "1 -", "- yes,no")]
    [InlineData("""{"empty":{}}""", "empty {}")]
    [InlineData("7", "7")]
    public async Task State_AnyShape_IsShownAsLinesAndTables(string answer, params string[] lines) =>
        (await LinesAsync("state", "state", answer)).Should().Equal(lines);

    private static async Task<IReadOnlyList<string>> LinesAsync(string command, string path, string answer)
    {
        GalectlRun run = await GalectlRun.WithAnswerAsync(command, $"GET {path}", answer);
        run.ExitCode.Should().Be(0, run.Error);
        return run.Lines;
    }
}
