using System.Net;
using System.Text.Json;
using GaleLb.Configuration;
using GaleLb.DataPlane;
using GaleLb.LoadBalancer.Rest.Responses;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Rest.Resources;

public sealed class ApplyApiTests : IAsyncLifetime
{
    private const string Web = "[[services]]\nname = 'web'\nport = 80\n";
    private const string Node = "[[nodes]]\nname = 'web-1'\nip = '10.98.2.21'\n";

    private ApiHarness _api = null!;

    public async Task InitializeAsync()
    {
        _api = await ApiHarness.StartAsync();
        _api.Replica.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
    }

    public async Task DisposeAsync() => await _api.DisposeAsync();

    [Theory]
    [InlineData("PUT", "config", Web + Node + "[[services]]\nname = 'db'\nport = 5432\nnodes = ['*']\n")]
    [InlineData("POST", "services", """{"name":"db","port":5432,"nodes":["*"]}""")]
    public async Task Write_ASecondService_NeedsAListAndNamesItsNodesAlsoInADryRun(string method, string path, string body)
    {
        (await _api.SendAsync("PUT", "config", Web + Node)).Being(200);
        (await _api.SendAsync(method, path, body.Replace("'*'", "").Replace("\"*\"", ""))).Being(409)["detail"]
            .Should().StartWith("service 'db' would get the servers of service 'web'");

        foreach (string query in new[] { "?dry_run=true", "" })
        {
            JsonElement report = (await _api.SendAsync(method, path + query, body)).Being(200).Json.GetProperty("report");
            report.GetProperty("notes").EnumerateArray().Select(line => line.GetString())
                .Should().Equal("service db gets these nodes: web-1");
        }
    }

    [Fact]
    public async Task Put_AFile_SaysWhatItChangesAlsoInADryRun()
    {
        string file = SampleOptions.Text(checksTimeout: "5m", services: Web + Node);
        string[] changes =
        [
            "removed service default, port 8080", "changed node_health: checks_timeout from \"5s\" to \"5m\"", "added service web, port 80",
            "added node web-1, ip 10.98.2.21",
        ];

        ApiAnswer preview = (await _api.SendAsync("PUT", "config?dry_run=true", file)).Being(200);
        Changes(preview).Should().Equal(changes);
        preview["services"].Should().Contain("65537 from no node to web-1");
        _api.State.Services.Keys.Should().Equal("default");

        Changes((await _api.SendAsync("PUT", "config", file)).Being(200)).Should().Equal(changes);
        _api.State.Services.Keys.Should().Equal("web");
        (await _api.SendAsync("PUT", "config", file)).Being(200)["detail"].Should().Be("nothing to change");
    }

    [Theory]
    [InlineData("[[services]]\nname = 'web'\nprot = 80\n", 422, "services[0].port")]
    [InlineData(Web + "[[nodes]]\nname = 'far'\nip = '10.7.0.1'\n", 422, "nodes.far.ip")]
    [InlineData("[[services]]\nname = 'web'\nport = 5555\n", 422, "services[0].port")]
    [InlineData("", 422, "services")]
    public async Task Put_AWrongFile_ChangesNothing(string file, int status, string field)
    {
        ClusterState before = _api.State;

        (await _api.SendAsync("PUT", "config", file)).Being(status)["field"].Should().Be(field);

        _api.State.Should().BeSameAs(before);
    }

    [Theory]
    [InlineData("config")]
    [InlineData("config?dry_run=true")]
    public async Task Put_KeysThatNeedARestart_NamesThem(string path)
    {
        using HttpResponseMessage export = await _api.SendRawAsync("GET", "/api/v1/config/export");

        (await KeysAsync(SampleOptions.Text(publicInterface: "eth9"))).Should().Equal("public_interface.net_interface_public");
        (await KeysAsync(await export.Content.ReadAsStringAsync())).Should().BeEmpty();
        (await KeysAsync(Web)).Should().BeEmpty();

        async Task<IEnumerable<string?>> KeysAsync(string file) => (await _api.SendAsync("PUT", path, file)).Being(200)
            .Json.GetProperty("report").GetProperty("needs_restart").EnumerateArray().Select(key => key.GetString());
    }

    [Theory]
    [InlineData("DELETE", "nodes/web-1", true)]
    [InlineData("DELETE", "services/web", true)]
    [InlineData("POST", "nodes/web-1/drain", false)]
    public async Task DryRun_OfOneNodeOrService_SaysIfConnectionsWouldEnd(string method, string path, bool ends)
    {
        (await _api.SendAsync("PUT", "config", Web + "forwarding = 'l3'\naddresses = ['192.0.2.1']\n" + Node)).Being(200);
        _api.Replica.Apply(new NodeRoutable("web-1", _api.State.Nodes["web-1"].LastChange));

        ApiAnswer preview = (await _api.SendAsync(method, $"{path}?dry_run=true&force=true")).Being(200);

        (preview["report"] ?? "").Contains("web-1", StringComparison.Ordinal).Should().Be(ends);
    }

    [Fact]
    public async Task Put_TwiceWithTheSameTag_LetsOneWin()
    {
        string tag = (await _api.GetAsync("config")).ETag!;

        (await _api.SendAsync("PUT", "config", Web, ifMatch: tag)).Being(200);
        (await _api.SendAsync("PUT", "config", Web + Node, ifMatch: tag)).Being(412);
    }

    [Fact]
    public async Task Put_WithWait_WaitsForTheFirstNodeOfAServiceButNotForAFurtherOne()
    {
        (await _api.SendAsync("PUT", "config?wait=applied", Web + Node)).Being(200)["detail"]
            .Should().Be("service web still waits for the checks of its nodes");
        _api.Replica.Apply(new NodeRoutable("web-1", _api.State.Nodes["web-1"].LastChange));

        (await _api.SendAsync("PUT", "config?wait=applied", Web + Node + "[[nodes]]\nname = 'web-2'\nip = '10.98.2.22'\n"))
            .Being(200)["detail"].Should().BeNull();
    }

    [Fact]
    public async Task Export_HasWhatCommandsAddedAndIsPrunedByNothing()
    {
        (await _api.SendAsync("POST", "services", """{"name":"db","port":5432,"check":{"interval":"5m"}}""")).Being(200);
        using HttpResponseMessage response = await _api.SendRawAsync("GET", "/api/v1/config/export");
        byte[] file = await response.Content.ReadAsByteArrayAsync();
        string text = System.Text.Encoding.UTF8.GetString(file);

        text.Should().Contain("name = \"db\"\nport = 5432\ncheck = { interval = \"5m\" }\n").And.Contain("black_list_expiry = \"5m\"");
        ConfigurationFile.ReadLoadBalancer("lb.toml", file).Errors.Should().BeEmpty();
        Changes((await _api.SendAsync("PUT", "config?prune=true&dry_run=true", text)).Being(200)).Should().BeEmpty();
        Changes((await _api.SendAsync("PUT", "config", SampleOptions.Text())).Being(200)).Should().BeEmpty();
        Changes((await _api.SendAsync("PUT", "config?prune=true", SampleOptions.Text())).Being(200))
            .Should().Equal("removed service db, port 5432");
    }

    [Theory]
    [InlineData("port = '80-82'", "10.98.2.21", 0)]
    [InlineData("port = '80-81'", "10.98.2.21", 1)]
    [InlineData("port = '81-82'", "10.98.2.21", 1)]
    [InlineData("port = '80-82'", "10.98.2.22", 3)]
    [InlineData("port = '80-82'\nprotocol = 'udp'", "10.98.2.21", 3)]
    [InlineData("port = '80-82'\naddresses = ['192.0.2.1']", "10.98.2.21", 3)]
    public async Task Put_AsADryRun_CountsTheOpenConnectionsThatWouldEnd(string keys, string node, int ending)
    {
        (await _api.SendAsync("PUT", "config", Web.Replace("80", "'80-82'") + Node)).Being(200);
        _api.DataPlane.Flows =
        [
            To(80), To(81), To(82), To(80) with { State = "time_wait" }, To(80) with { NodeIndex = new(999) },
            To(999), To(80) with { WasEnded = true },
        ];

        ApiAnswer preview = await _api.SendAsync(
            "PUT", "config?dry_run=true&force=true", Web.Replace("port = 80", keys) + Node.Replace("10.98.2.21", node));

        preview.Being(200).Json.GetProperty("report").GetProperty("ending").GetRawText()
            .Should().Be(ending == 0 ? "[]" : $$"""[{"service":"web","node":"web-1","connections":{{ending}}}]""");

        FlowRow To(int port)
        {
            IPEndPoint end = new(IPAddress.Loopback, port);
            return new FlowRow(
                Protocol.Tcp, end, end, end, end, _api.State.Nodes["web-1"].Place!.Index, _api.State.Services["web"].Endpoints[0].Id,
                "established", TimeSpan.Zero, TimeSpan.Zero);
        }
    }

    [Fact]
    public void Report_WithoutOneOfItsStates_LeavesTheChangesUnknown()
    {
        CommandAnswer answer = _api.Replica.Apply(new RemoveService("default"));
        ChangeReport report = new(_api.Parts, state => state.Baseline);

        report.Of(answer, before: null, _api.State).Changes.Should().BeNull();
        report.Of(answer, _api.State, after: null).Changes.Should().BeNull();
    }

    [Theory]
    [InlineData("", "idle_timeout = '30s'", 2, "from 2h4m to 30s")]
    [InlineData("idle_timeout = '1d'", "", 1, "from 24h to 2h4m")]
    [InlineData("idle_timeout = '10s'", "idle_timeout = '30s'", 0, null)]
    [InlineData("", "idle_timeout = '1d'", 0, null)]
    public async Task Put_AsADryRunWithAShorterIdleTimeout_AnnouncesWhatEnds(string before, string after, int ending, string? note)
    {
        (await _api.SendAsync("PUT", "config", $"{Web}{before}\n{Node}")).Being(200);
        _api.DataPlane.Flows = [Idle(10), Idle(35), Idle(10_000), Idle(35) with { State = "syn_received" }];

        ApiAnswer preview = await _api.SendAsync("PUT", "config?dry_run=true", $"{Web}{after}\n{Node}");

        JsonElement report = preview.Being(200).Json.GetProperty("report");
        report.GetProperty("ending").EnumerateArray().Sum(e => e.GetProperty("connections").GetInt32()).Should().Be(ending);
        report.GetProperty("notes").EnumerateArray().Select(line => line.GetString()).Should().Equal(
            note is null ? [] : [$"service web: the idle timeout falls {note}, which also ends open connections that are idle for longer"]);

        FlowRow Idle(int seconds)
        {
            IPEndPoint end = new(IPAddress.Loopback, 80);
            return new FlowRow(
                Protocol.Tcp, end, end, end, end, _api.State.Nodes["web-1"].Place!.Index, _api.State.Services["web"].Endpoints[0].Id,
                "established", TimeSpan.FromDays(1), TimeSpan.FromSeconds(seconds));
        }
    }

    [Fact]
    public async Task Put_DefinitionsThatCouldNotBeAddedAnyMore_AreTakenOnlyIfUnchanged()
    {
        const string direct = Web + "forwarding = 'l3'\naddresses = ['10.98.2.4']\n";
        (await _api.SendAsync("PUT", "config", direct + Node)).Being(200);
        _api.Access.Allowed = [];
        _api.Replica.Membership = _api.Replica.Membership.With(new(new(0x22), "10.98.2.4:9090", MemberRole.Observer));

        (await _api.SendAsync("PUT", "config", direct + Node)).Being(200);
        (await _api.SendAsync("PUT", "config", direct.Replace("80", "81") + Node)).Being(409)["field"]
            .Should().Be("services.web.addresses");
    }

    [Fact]
    public async Task Put_AsADryRunWithL3_NamesTheNodeOnlyIfItsConnectionsEnd()
    {
        const string direct = Web + "forwarding = 'l3'\naddresses = ['192.0.2.1']\n";
        (await _api.SendAsync("PUT", "config", direct + Node)).Being(200);

        (await EndingAsync("false")).Should().Be("[]");
        (await EndingAsync("true")).Should().Be("""[{"service":"web","node":"web-1","connections":0,"uncounted":true}]""");

        async Task<string> EndingAsync(string force) => (await _api.SendAsync("PUT", $"config?dry_run=true&force={force}", direct))
            .Being(200).Json.GetProperty("report").GetProperty("ending").GetRawText();
    }

    [Theory]
    [InlineData("unstage", true)]
    [InlineData("force", false)]
    [InlineData("ignore_guards", false)]
    public async Task Put_ThePresentFileWhileAnotherIsStaged_WithdrawsThatOnRequest(string parameter, bool withdraws)
    {
        await using ApiHarness api = await ApiHarness.StartAsync();
        (await api.SendAsync("PUT", "config", Web + Node)).Being(200);
        api.Replica.Apply(new StageSettings(api.State.Baseline with { Nodes = [] })).IsOk.Should().BeTrue();

        string report = (await api.SendAsync("PUT", $"config?{parameter}=true", Web + Node)).Being(200)["report"]!;

        (api.State.Staged is null, report.Contains("withdraws the file", StringComparison.Ordinal)).Should().Be((withdraws, withdraws));
    }

    [Fact]
    public async Task Put_TheStagedFile_IsNotCalledAWithdrawal()
    {
        (await _api.SendAsync("PUT", "config", Web + Node)).Being(200);
        _api.Replica.Apply(new StageSettings(_api.State.Baseline with { Nodes = [] })).IsOk.Should().BeTrue();

        (await _api.SendAsync("PUT", "config", Web)).Being(200)["report"].Should().NotContain("withdraws");

        _api.State.Staged.Should().BeNull();
    }

    [Fact]
    public async Task DryRun_OfACommandWithNothingToReport_HasNoReport() =>
        (await _api.SendAsync("POST", "blocks?dry_run=true", """{"cidr":"192.0.2.1"}""")).Being(200).Json.GetRawText()
        .Should().NotContain("changes");

    [Fact]
    public async Task Weight_OfACommand_IsShownUntilTheFileReplacesIt()
    {
        (await _api.SendAsync("PUT", "config", Web + Node)).Being(200);
        _api.Replica.Apply(new SetNodeWeight("web-1", 80, Force: false));
        (await _api.GetAsync("nodes/web-1")).Json.GetProperty("own_weight").GetInt32().Should().Be(100);
        using HttpResponseMessage export = await _api.SendRawAsync("GET", "/api/v1/config/export");
        (await export.Content.ReadAsStringAsync()).Should().Contain("# The weight 80 of galectl node weight applies in place of 100.\n");

        ApiAnswer answer = (await _api.SendAsync("PUT", "config", Web + Node + "weight = 0\n")).Being(200);

        answer.Json.GetProperty("report").GetProperty("notes")[0].GetString().Should().StartWith("node web-1: its own weight 0 applies");
        (await _api.GetAsync("nodes/web-1")).Json.TryGetProperty("own_weight", out _).Should().BeFalse();
    }

    internal static IEnumerable<string?> Changes(ApiAnswer answer) =>
        answer.Json.GetProperty("report").GetProperty("changes").EnumerateArray()
            .Select((JsonElement change) => change.GetProperty("summary").GetString());
}
