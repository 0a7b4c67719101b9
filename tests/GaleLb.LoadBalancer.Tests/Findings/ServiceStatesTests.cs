using System.Net;
using GaleLb.Api;
using GaleLb.Checks;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Findings;
using GaleLb.LoadBalancer.Nodes.Heartbeats;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Tests.Findings;

public sealed class ServiceStatesTests : IAsyncLifetime
{
    private const string Http = """ "check":{"type":"http","port":8008} """;
    private const string First = """ "scheduler":"first","nodes":["node-1","node-2","node-3"] """;
    private const string Answered = "http://10.98.2.102/primary answered 503";

    private readonly ServiceFaults _faults = new(new ServiceStates((_, _) => Failing(Answered)), new ManualTime());
    private ApiHarness _api = null!;

    public async Task InitializeAsync()
    {
        _api = (await ApiHarness.StartAsync()).WithRoutable(3);
        Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        Apply(new RemoveService("default"));
    }

    public Task DisposeAsync() => _api.DisposeAsync().AsTask();

    [Theory]
    [InlineData(0, "down", "failing", "healthy")]
    [InlineData(1, "down", "down", "failing")]
    public async Task Get_NoReplicaAnswersForAddresses_TheirServicesAreNotHealthy(int omitted, params string[] states)
    {
        await AddAsync("a", """ "addresses":["192.0.2.1"] """);
        await AddAsync("b", """ "addresses":["192.0.2.1","192.0.2.2"] """);
        await AddAsync("c", """ "addresses":["192.0.2.2","192.0.2.3"] """);
        ReplicaFindings report = new("10.98.2.1:9090", Forwards: true, [], omitted, [])
        {
            Served = new HashSet<IPAddress> { IPAddress.Parse("192.0.2.3") },
        };
        _api.Findings = new([VisibleFinding.Of(new(FindingCode.AddressUnserved, "") { Subject = "192.0.2.1" }, "")], [report], 1);

        (await _api.GetAsync("service-states")).Being(200).Column("services", "state").Should().Equal(states);
        (await _api.GetAsync("addresses")).Being(200).Json.GetProperty("addresses").EnumerateArray()
            .Select(address => address.GetProperty("unserved").GetBoolean()).Should().Equal(true, omitted > 0, false);
    }

    [Fact]
    public async Task Get_NodesFail_ListsTheWorstFirst()
    {
        await AddAsync("a", """ "nodes":["node-1"] """);
        await AddAsync("b", """ "nodes":["node-1","node-2"] """);
        await AddAsync("c", """ "nodes":["node-1","gone"] """);
        await AddAsync("d", First);
        await AddAsync("e", """ "nodes":["node-3"] """);
        (await _api.GetAsync("service-states")).Column("services", "state").Count(state => state == "healthy").Should().Be(4);
        Apply(new DrainNode("node-2", Force: true));
        Apply(new NodeDown("node-3", _api.State.Nodes["node-3"].LastChange, DownReason.Leaving));
        (await _api.SendAsync("POST", "services", """{"name":"new","port":70,"nodes":["*"]}""")).Being(200);

        ApiAnswer answer = (await _api.GetAsync("service-states")).Being(200);

        answer.Column("services", "name").Should().Equal("e", "d", "c", "b", "new", "a");
        answer.Column("services", "state").Should().Equal("down", "degraded", "degraded", "draining", "checking", "healthy");
    }

    [Fact]
    public async Task Of_ServiceWithAFinding_IsFailing()
    {
        await AddAsync("a", Http);
        await AddAsync("b", Http);

        Read(Answered, "b", "").Services.Select(one => (one.Name, one.State)).Should().Equal(("b", "failing"), ("a", "healthy"));
    }

    [Theory]
    [InlineData(First + "," + Http, Answered, "healthy", 1)]
    [InlineData(First + "," + Http, "connecting to 10.98.2.102:80: Connection refused", "degraded", 0)]
    [InlineData(First, Answered, "degraded", 0)]
    [InlineData(Http, Answered, "degraded", 0)]
    public async Task Of_NodeFailsItsOnlyCheck_IsAStandbyIfItAnswersACheckForThePrimary(
        string keys, string failure, string state, int standbys)
    {
        await AddAsync("db", keys);
        Apply(new NodeDown("node-2", _api.State.Nodes["node-2"].LastChange, DownReason.NotServing));

        ServiceStatesDocument answer = Read(failure);

        (answer.Services.Single().State, answer.Standbys.Count).Should().Be((state, standbys));
    }

    [Fact]
    public async Task Of_ServicesForPrimaryAndStandbys_AreHealthyUntilANodeFailsBoth()
    {
        await AddAsync("write", First + "," + Http);
        await AddAsync("read", Http);
        foreach (NodeRecord node in _api.State.Nodes.Values)
            Apply(new NodeServiceHealth(node.Name, node.LastChange, [node.Name == "node-1" ? "read" : "write"]));
        Read(Answered).Services.Select(one => (one.State, one.Active, one.Standby)).Should().Equal(("healthy", 2, 1), ("healthy", 1, 2));
        Find().Should().HaveCount(3).And.OnlyContain(found => found.StartsWith("Note node_in_other_role", StringComparison.Ordinal));
        _api.Findings = _api.Findings with { Visible = [.. _faults.Find(_api.State).Select(found => VisibleFinding.Of(found, "a"))] };
        (await _api.GetAsync("status"))["nodes"].Should().Match("*failing_by_role\":3*down_by_role\":0*");

        Apply(new NodeDown("node-2", _api.State.Nodes["node-2"].LastChange, DownReason.NotServing));

        Read(Answered).Services.Select(one => one.State).Should().Equal("degraded", "degraded");
        Find().Should().HaveCount(3).And.EndWith("Risk node_failed node-2");
        _api.Findings = _api.Findings with { Visible = [.. _faults.Find(_api.State).Select(found => VisibleFinding.Of(found, "a"))] };
        (await _api.GetAsync("status"))["nodes"].Should().Match("*failing_by_role\":2*down_by_role\":0*");
    }

    [Fact]
    public async Task Of_PrimaryFailsACheckOnAnotherPort_IsDegraded()
    {
        await AddAsync("db", First + "," + Http);
        await AddAsync("web", """ "check":{"type":"http"} """);
        Apply(new NodeServiceHealth("node-1", _api.State.Nodes["node-1"].LastChange, ["web"]));

        Read(Answered).Services.Select(one => (one.Name, one.State)).Should().Equal(("web", "degraded"), ("db", "healthy"));
    }

    [Theory]
    [InlineData(DownReason.NotServing, "Risk", "Outage no_nodes a")]
    [InlineData(DownReason.Leaving, "Note", "Note service_empty a")]
    public async Task Find_LastNodeIsForgotten_StaysAnOutageIfItHadFailed(DownReason reason, string severity, string afterwards)
    {
        await AddAsync("a", """ "nodes":["node-1*"] """);
        Apply(new NodeDown("node-1", _api.State.Nodes["node-1"].LastChange, reason));
        Find().Should().Equal("Outage no_nodes a", $"{severity} node_failed node-1");
        string remedy = reason == DownReason.Leaving ? "run `galectl node remove` if it is gone" : "Check its server and gale-node";
        _faults.Find(_api.State)[1].Message.Should().EndWith($"{remedy}. The check says: {Answered}");

        _api.Time.Advance(TimeSpan.FromDays(1));
        Apply(new NodeForget("node-1", _api.State.Nodes["node-1"].LastChange));

        Find().Should().Equal(afterwards);
    }

    [Theory]
    [InlineData(""" "nodes":["none*"] """, "Note service_empty a")]
    [InlineData(""" "nodes":["node-1"] """, "Note service_empty a")]
    [InlineData(""" "nodes":["gone"] """, "Risk nodes_absent a", "Outage no_nodes a")]
    [InlineData(""" "nodes":["node-1","node-2"],"backup_nodes":["node-2"] """, "Risk service_on_backup a")]
    [InlineData(""" "proxy_protocol":true """, "Note check_weak a")]
    [InlineData(""" "proxy_protocol":true, """ + Http)]
    public async Task Find_FirstNodeIsDrained_NamesWhatTheServiceLacks(string keys, params string[] expected)
    {
        await AddAsync("a", keys);
        Apply(new DrainNode("node-1", Force: true));

        Find().Should().Equal(expected);
    }

    [Fact]
    public async Task Find_OperatorBansANode_IsANote()
    {
        await AddAsync("a", Http);
        (await _api.SendAsync("POST", "blacklist", """{"node":"node-1","duration":"1h"}""")).Being(200);

        Find().Should().Equal("Note node_failed node-1");
    }

    [Fact]
    public async Task Find_LastNodeStopsAfterADrain_HasOnlyNotes()
    {
        await AddAsync("a", """ "nodes":["node-1"] """);
        Apply(new DrainNode("node-1", Force: true));
        Apply(new NodeDown("node-1", _api.State.Nodes["node-1"].LastChange, DownReason.NotServing));

        Find().Should().Equal("Note service_empty a", "Note node_failed node-1");
    }

    [Theory]
    [InlineData("l2", 8080, true)]
    [InlineData("l2", 80, false)]
    [InlineData("l4", 8080, false)]
    public async Task Find_PortOfANode_IsNamedIfNoServiceUsesIt(string forwarding, ushort port, bool isNamed)
    {
        await AddAsync("a", $""" "forwarding":"{forwarding}","addresses":["192.0.2.1"] """);
        await AddAsync("b", """ "forwarding":"l2","addresses":["192.0.2.1"],"nodes":["node-1"] """);
        (await _api.SendAsync("PUT", "nodes/own", $$"""{"address":"10.98.2.9","port":{{port}}}""")).Being(200);

        Find().Should().Equal(isNamed ? ["Note node_port_ignored a"] : []);
    }

    [Theory]
    [InlineData(First, true, true)]
    [InlineData(First, false, false)]
    [InlineData(Http, true, false)]
    public async Task Put_ProxyProtocol_WarnsIfItChangesUnderACheckThatOnlyConnects(string keys, bool isOn, bool warns)
    {
        await AddAsync("a", keys);

        ApiAnswer answer = await _api.SendAsync(
            "PUT", "services/a?dry_run=true", $$"""{"port":80,{{keys}},"proxy_protocol":{{(isOn ? "true" : "false")}}}""");

        answer.Being(200).Json.GetRawText().Contains("only connects", StringComparison.Ordinal).Should().Be(warns);
    }

    [Theory]
    [InlineData(null, 10)]
    [InlineData("", 10)]
    [InlineData("Connection refused", 2)]
    public async Task Find_WorkingNodeJoinsAService_WaitsForItsChecksUnlessOneHasFailed(string? failure, int seconds)
    {
        await AddAsync("a", """ "nodes":["db"] """);
        await AddAsync("b", """ "nodes":["db"] """);
        (await _api.SendAsync("PUT", "nodes/db", """{"address":"10.98.2.21"}""")).Being(200);
        Apply(new NodeRoutable("db", _api.State.Nodes["db"].LastChange));
        Apply(new NodeServiceHealth("db", _api.State.Nodes["db"].LastChange, ["b"]));

        List<Finding> found = new ServiceFaults(new ServiceStates((_, _) => Failing(failure)), new ManualTime()).Find(_api.State);

        found.Select(one => (one.Code, one.After.Seconds)).Should().Equal(("no_nodes", seconds), ("node_failed", seconds));
    }

    [Theory]
    [InlineData("10.98.2.102:80 answered -BUSY", false, "node_failed")]
    [InlineData("any wording", true, "node_in_other_role")]
    public async Task Find_CheckSaysWhetherItFoundARole_IgnoresItsText(string detail, bool isRole, string code)
    {
        await AddAsync("db", First + "," + Http);
        Apply(new NodeDown("node-2", _api.State.Nodes["node-2"].LastChange, DownReason.NotServing));
        FailedCheck ofReplica = FailedCheck.Of(new CheckResult(CheckOutcome.Failed, detail) { HasOtherAnswer = isRole }, default);
        FailedCheck ofNode = FailedCheck.Of(null, new NodeLiveness(0, 0, null, detail, isRole));

        List<Finding> found = new ServiceFaults(new ServiceStates((_, _) => ofReplica), new ManualTime()).Find(_api.State);

        found.Select(one => one.Code).Should().Equal(code);
        ofNode.Should().Be(ofReplica);
    }

    [Theory]
    [InlineData(CheckOutcome.Failed, true)]
    [InlineData(CheckOutcome.Unreached, false)]
    public async Task Find_ServiceWithoutACheckLosesANode_NamesTheKeyIfTheMachineAnswers(CheckOutcome outcome, bool namesKey)
    {
        await AddAsync("web", Http);
        await AddAsync("vpn", """ "protocol":"udp" """);
        Apply(new ReplaceService(_api.State.Services["vpn"].Definition with { LastPort = 20_000 }));
        Apply(new NodeDown("node-2", _api.State.Nodes["node-2"].LastChange, DownReason.NotServing));
        FailedCheck failure = FailedCheck.Of(new CheckResult(outcome, "refused"), default);

        Finding found = new ServiceFaults(new ServiceStates((_, _) => failure), new ManualTime()).Find(_api.State).Single();

        found.Message.Should().StartWith("It is down in service vpn: it fails the checks of its other services");
        found.Message.EndsWith("only for that reason: vpn. With independent = true, they keep it.", StringComparison.Ordinal)
            .Should().Be(namesKey);
    }

    [Fact]
    public async Task Find_AllNodesFailAndAreKept_IsARiskThatSaysSo()
    {
        await AddAsync("web", Http + """, "if_all_fail":"keep" """);
        foreach (NodeRecord node in _api.State.Nodes.Values)
            Apply(new NodeServiceHealth(node.Name, node.LastChange, ["web"]));

        Find().Should().Contain("Risk service_on_failed_nodes web").And.NotContainMatch("*no_nodes*");
        (await _api.GetAsync("services/web/nodes")).Column("nodes", "reason").Should().OnlyContain(text => text.EndsWith("last resort"));
    }

    [Fact]
    public async Task Put_AnotherListOfNodes_SaysThatTheServiceKeepsTheFormerOne()
    {
        await AddAsync("web", """ "nodes":["node-1"] """);
        Apply(new DefineNode(new("green", IPAddress.Parse("10.98.2.200"), 0, 100, [])));
        Apply(new NodeRoutable("green", _api.State.Nodes["green"].LastChange));
        (await _api.GetAsync("nodes/green"))["reason"].Should().Be("unused");

        ApiAnswer answer = (await _api.SendAsync("PUT", "services/web", """{"port":80,"nodes":["green"]}""")).Being(200);

        answer.Json.GetRawText().Should().Contain("service web keeps its former list of nodes until a node of the new one passes");
        (await _api.GetAsync("services/web/nodes")).Column("nodes", "state").Should().BeEquivalentTo("active", "checking");
    }

    private static FailedCheck Failing(string? detail) =>
        FailedCheck.Of(null, new NodeLiveness(0, 0, null, detail ?? "", MayBeOtherRole: detail == Answered));

    private IEnumerable<string> Find() => _faults.Find(_api.State).Select(f => $"{f.Severity} {f.Code} {f.Service}{f.Node}");

    private ServiceStatesDocument Read(string failure, params string[] findings) =>
        new ServiceStates((_, _) => Failing(failure)).Of(_api.State, findings, isUnserved: _ => false);

    private void Apply(Command command) => _api.Replica.Apply(command).IsOk.Should().BeTrue();

    private async Task AddAsync(string name, string keys)
    {
        keys += keys.Contains("\"nodes\"", StringComparison.Ordinal) ? "" : """, "nodes":["*"] """;
        (await _api.SendAsync("POST", "services", $$"""{"name":"{{name}}","port":{{80 + _api.State.Services.Count}},{{keys}} }"""))
            .Being(200);
        if (_api.State.Services[name].Pending is null)
            return;
        Apply(new ServiceChecked(name, _api.State.Services[name].CheckChange, [.. _api.State.Nodes.Values
            .Where(_api.State.Services[name].Includes).Select(node => node.Place!.Index)]));
    }
}
