using GaleLb.Api;
using GaleLb.LoadBalancer.Rest;
using GaleLb.LoadBalancer.Rest.Guards;
using GaleLb.LoadBalancer.Rest.Requests;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Tests.Rest.Requests;

public sealed class ServiceRequestTests : IAsyncLifetime
{
    private const string FirstBackup = "\"backup_nodes\":[\"page\"],\"backup_use\":\"first\"";

    private ApiHarness _api = null!;

    public async Task InitializeAsync() => _api = (await ApiHarness.StartAsync()).WithRoutable(2);

    public Task DisposeAsync() => _api.DisposeAsync().AsTask();

    [Fact]
    public async Task Post_NodesAreNotCheckedYet_SaysSoAfterTheWait()
    {
        RaiseWithoutServices();

        ApiAnswer answer = await _api.SendAsync("POST", "services?wait=applied", """{"name":"shop","port":80}""");

        answer.Being(200)["detail"].Should().Be("the service still waits for the checks of its nodes");
        (await _api.GetAsync("services/shop")).Should().Match<ApiAnswer>(shop => shop["checking"] == "true" && shop["nodes"] == "0");
    }

    [Fact]
    public async Task Post_AProtectedPortAtAServiceAddress_IsServed()
    {
        const string Git = """{"name":"git","port":22,"addresses":["203.0.113.10"]}""";

        (await _api.SendAsync("POST", "services", Git)).Being(200)["outcome"].Should().Be("committed");
    }

    [Fact]
    public async Task Post_AService_IsCommittedAndServed()
    {
        ApiAnswer answer = await _api.SendAsync(
            "POST", "services", """{"name":"web","addresses":["203.0.113.10","2001:db8::1"],"port":443,"target_port":8443}""");

        answer.Being(200)["outcome"].Should().Be("committed");
        answer["index"].Should().Be($"{_api.State.AppliedIndex}");
        ServiceDefinition web = _api.State.FindService("web")!.Definition;
        (web.Port, web.TargetPort, web.Protocol, web.Forwarding, web.Hash).Should().Be(
            ((ushort)443, (ushort)8443, Protocol.Tcp, ForwardingMode.L4, HashPolicy.FiveTuple));
        web.Addresses.Select(a => a.ToString()).Should().Equal("203.0.113.10", "2001:db8::1");
        ApiAnswer shown = await _api.GetAsync("services/web");
        shown.Being(200).ETag.Should().Be($"\"{answer["index"]}\"");
        _api.PassChecks("web");
        (await _api.GetAsync("services/web"))["nodes"].Should().Be("2");
    }

    [Fact]
    public async Task Put_AsTheServicesDocumentShowsIt_ChangesWhatDiffersAlone()
    {
        string etag = (await _api.GetAsync("services/default")).ETag!;

        ApiAnswer answer = await _api.SendAsync(
            "PUT", "services/default",
            """{"name":"default","addresses":[],"port":8080,"protocol":"tcp","forwarding":"l4","hash":"source","target_port":8080}""",
            etag);

        answer.Being(200);
        _api.State.FindService("default")!.Definition.Hash.Should().Be(HashPolicy.Source);
    }

    [Fact]
    public async Task Put_WithoutTheScheduler_KeepsItOnlyWithIfMatch()
    {
        const string Body = """{"name":"web","port":80,"scheduler":"least_load"}""";
        (await _api.SendAsync("POST", "services", Body)).Being(200);

        ApiAnswer shown = await _api.GetAsync("services/web");
        shown["scheduler"].Should().Be("least_load");

        // Earlier releases of galectl do not send a scheduler when they change a service.
        (await _api.SendAsync("PUT", "services/web", """{"name":"web","port":81}""", shown.ETag)).Being(200);
        (await _api.GetAsync("services/web"))["scheduler"].Should().Be("least_load");
        (await _api.SendAsync("PUT", "services/web", """{"name":"web","port":81}""")).Being(200);
        (await _api.GetAsync("services/web"))["scheduler"].Should().Be("maglev");
    }

    [Theory]
    [InlineData("""{"name":"db","port":5432}""", false)]
    [InlineData("""{"name":"db","port":5432,"target_port":5432}""", true)]
    [InlineData("""{"name":"db","port":5432,"target_port":5432,"target_port_set":false}""", false)]
    [InlineData("""{"name":"db","port":5432,"target_port_set":true}""", true)]
    public async Task Post_TargetPortGivenOrNot_IsKnownAndShown(string body, bool isSet)
    {
        RaiseWithoutServices();

        (await _api.SendAsync("POST", "services", body)).Being(200);

        _api.State.FindService("db")!.Definition.TargetPortSet.Should().Be(isSet);
        ApiAnswer shown = await _api.GetAsync("services/db");
        (shown["target_port"], shown["target_port_set"]).Should().Be(("5432", isSet ? "true" : "false"));
    }

    [Fact]
    public async Task Put_ProxyProtocol_IsShownAndKeptByWhoDoesNotKnowIt()
    {
        const string Body = """{"name":"mail","port":25,"proxy_protocol":true}""";
        RaiseWithoutServices();
        (await _api.SendAsync("POST", "services", """{"name":"dns","port":53,"protocol":"udp","proxy_protocol":true}"""))
            .Being(422)["field"]
            .Should().Be("proxy_protocol");
        (await _api.SendAsync("POST", "services", Body)).Being(200);

        ApiAnswer shown = await _api.GetAsync("services/mail");
        shown["proxy_protocol"].Should().Be("true");

        // Earlier releases of galectl do not send the field when they change a service.
        (await _api.SendAsync("PUT", "services/mail", """{"name":"mail","port":26}""", shown.ETag)).Being(200);
        (await _api.GetAsync("services/mail"))["proxy_protocol"].Should().Be("true");
    }

    [Fact]
    public async Task Put_NetworksOfClients_AreShownAndKeptUntilTheyAreCleared()
    {
        const string Body = """{"name":"db","port":5432,"allow":["198.51.100.0/24","2001:db8::7"]}""";
        RaiseWithoutServices();
        (await _api.SendAsync("POST", "services", Body.Replace("100.0/24", "100.7/24", StringComparison.Ordinal))).Being(422)["field"]
            .Should().Be("allow");
        (await _api.SendAsync("POST", "services", Body)).Being(200);

        ApiAnswer shown = await _api.GetAsync("services/db");
        shown["allow"].Should().Be("""["198.51.100.0/24","2001:db8::7/128"]""");

        // Earlier releases of galectl do not send the field when they change a service.
        (await _api.SendAsync("PUT", "services/db", """{"name":"db","port":5433}""", shown.ETag)).Being(200);
        _api.State.FindService("db")!.Definition.Allow.Should().HaveCount(2);
        (await _api.SendAsync("PUT", "services/db", """{"name":"db","port":5433,"allow":[]}""", (await _api.GetAsync("services/db")).ETag))
            .Being(200);
        _api.State.FindService("db")!.Definition.Allow.Should().BeEmpty();
    }

    [Fact]
    public async Task Put_BackupNodes_AreShownAndKeptByWhoDoesNotKnowThem()
    {
        const string Body = """{"name":"shop","port":80,"backup_nodes":["page"],"min_nodes":2}""";
        RaiseWithoutServices();
        (await _api.SendAsync("POST", "services", """{"name":"shop","port":80,"min_nodes":2}""")).Being(422)["field"]
            .Should().Be("min_nodes");
        (await _api.SendAsync("POST", "services", """{"name":"shop","port":80,"backup_nodes":["p*ge"]}""")).Being(422)["field"]
            .Should().Be("backup_nodes");
        (await _api.SendAsync("POST", "services", Body)).Being(200);

        ApiAnswer shown = await _api.GetAsync("services/shop");
        (shown["min_nodes"], shown["on_backup"]).Should().Be(("2", "false"));

        // Earlier releases of galectl do not send the fields when they change a service.
        (await _api.SendAsync("PUT", "services/shop", """{"name":"shop","port":81}""", shown.ETag)).Being(200);
        shown = await _api.GetAsync("services/shop");
        shown["min_nodes"].Should().Be("2");
        (await _api.SendAsync("PUT", "services/shop", """{"name":"shop","port":81,"backup_nodes":[]}""", shown.ETag)).Being(200);
        (await _api.GetAsync("services/shop"))["min_nodes"].Should().Be("1");
    }

    [Fact]
    public async Task Put_Policy_IsShownAndKeptByWhoDoesNotKnowIt()
    {
        const string Body = """
            {"name":"db","port":80,"nodes":["a",{"name":"b*","weight":"5"}],"flow_grace":"0s","idle_timeout":"90s",
             "client_limits":{"perSecond":5,"except":"10.0.0.0/8"}}
            """;
        RaiseWithoutServices();
        (await _api.SendAsync("POST", "services", Body)).Being(200);

        (await _api.SendAsync("PUT", "services/db", """{"port":81}""", (await _api.GetAsync("services/db")).ETag)).Being(200);

        _api.State.FindService("db")!.Definition.Policy.Select(setting => $"{setting.Key}: {setting.Value}").Should().Equal(
            "nodes: a,b*=5", "flow_grace: 0", "idle_timeout: 90000", "client_limits: per_second = 5, except = 10.0.0.0/8");
        ApiAnswer shown = await _api.GetAsync("services/db");
        shown["policy"].Should().Contain("\"flow_grace\":\"0s\",\"idle_timeout\":\"1m30s\"");
        shown["warning"].Should().Be("these listed nodes do not exist or are for other services: a");
        const string Reset = """{"port":81,"nodes":[],"flow_grace":"default","idle_timeout":"default","client_limits":{}}""";
        (await _api.SendAsync("PUT", "services/db", Reset, shown.ETag)).Being(200);
        _api.State.FindService("db")!.Definition.Policy.Should().BeEmpty();
    }

    [Theory]
    [InlineData("\"nodes\":[true]", "nodes")]
    [InlineData("\"nodes\":[{\"weight\":1}]", "nodes")]
    [InlineData("\"nodes\":[{\"name\":\"a\",\"weight\":65537}]", "nodes")]
    [InlineData("\"failback\":false", "failback")]
    [InlineData("\"flow_grace\":\"5\"", "flow_grace")]
    [InlineData("\"idle_timeout\":\"8d\"", "idle_timeout")]
    [InlineData("\"client_limits\":{\"connections\":0}", "client_limits.connections")]
    public async Task Post_WrongPolicy_NamesTheField(string field, string name)
    {
        _api.Replica.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));

        (await _api.SendAsync("POST", "services", $$"""{"name":"db","port":80,{{field}} }""")).Being(422)["field"].Should().Be(name);
    }

    [Fact]
    public async Task Put_SlowStart_IsShownAndKeptByWhoDoesNotKnowIt()
    {
        const string Body = """{"name":"shop","port":80,"slow_start":"30s"}""";
        RaiseWithoutServices();
        (await _api.SendAsync("POST", "services", """{"name":"shop","port":80,"slow_start":"30"}""")).Being(422)["field"]
            .Should().Be("slow_start");
        (await _api.SendAsync("POST", "services", """{"name":"shop","port":80,"slow_start":"2h"}""")).Being(422)["field"]
            .Should().Be("slow_start");
        (await _api.SendAsync("POST", "services", Body)).Being(200);

        (await _api.SendAsync("PUT", "services/shop", """{"name":"shop","port":81}""", (await _api.GetAsync("services/shop")).ETag))
            .Being(200);
        ApiAnswer shown = await _api.GetAsync("services/shop");
        shown["slow_start"].Should().Be("30s");
        (await _api.SendAsync("PUT", "services/shop", """{"name":"shop","port":81,"slow_start":"0s"}""", shown.ETag)).Being(200);
        _api.State.FindService("shop")!.Definition.SlowStartMs.Should().Be(0);
    }

    /// <summary>The galectl of the previous release reads all fields and sends them back with every change.</summary>
    [Fact]
    public async Task Put_RepeatsTheTargetPortThatItRead_DoesNotSetIt()
    {
        _api.Replica.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        string etag = (await _api.GetAsync("services/default")).ETag!;
        const string changed = """{"name":"default","port":8080,"hash":"source","target_port":8080}""";

        (await _api.SendAsync("PUT", "services/default", changed, etag)).Being(200);
        _api.State.FindService("default")!.Definition.TargetPortSet.Should().BeFalse();
        (await _api.SendAsync("PUT", "services/default", changed)).Being(200);

        _api.State.FindService("default")!.Definition.TargetPortSet.Should().BeTrue("it is not said to be a change of what was read");
    }

    [Theory]
    [InlineData("""{"name":"rtp","port":"10000-10999","protocol":"udp"}""")]
    [InlineData("""{"name":"rtp","port":10000,"last_port":10999,"protocol":"udp"}""")]
    [InlineData("""{"name":"rtp","port":"10000-10999","last_port":10999}""")]
    public async Task Post_ARange_IsShownByItsFirstAndLastPort(string body)
    {
        RaiseWithoutServices();

        (await _api.SendAsync("POST", "services", body)).Being(200);

        ApiAnswer shown = await _api.GetAsync("services/rtp");
        (shown["port"], shown["last_port"], shown["target_port"]).Should().Be(("10000", "10999", "10000"));
    }

    /// <summary>A client that does not know port ranges changes another field of the service.</summary>
    [Fact]
    public async Task Put_RepeatsThePortOfARangeThatItRead_KeepsTheRange()
    {
        RaiseWithoutServices();
        await _api.SendAsync("POST", "services", """{"name":"rtp","port":"10000-10999"}""");
        string etag = (await _api.GetAsync("services/rtp")).ETag!;

        (await _api.SendAsync("PUT", "services/rtp", """{"port":10000,"hash":"source"}""", etag)).Being(200);
        _api.State.FindService("rtp")!.Definition.LastPort.Should().Be(10999);
        (await _api.SendAsync("PUT", "services/rtp", """{"port":10000}""")).Being(200);

        _api.State.FindService("rtp")!.Definition.LastPort.Should().Be(10000, "a service is replaced as a whole");
    }

    [Fact]
    public async Task Get_NodeWhosePortDoesNotCount_IsWarnedOfEverywhere()
    {
        _api.Replica.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        NodeRecord node = _api.State.FindNode("node-1")!;
        _api.Replica.Apply(
            new NodeRegister("node-1", node.LastChange, new NodeDescription(1, node.Place!.Address, 8080, 100, []), Serving: true)).IsOk
                .Should().BeTrue();
        (await _api.GetAsync("status"))["warnings"].Should().NotContain("service_port");

        await _api.SendAsync("POST", "services", """{"name":"db","port":5432,"target_port":5432,"nodes":["*"]}""");

        (await _api.GetAsync("status"))["warnings"]
            .Should().Contain("service db: target_port 5432 wins over the service_port of node-1 (8080)");
        (await _api.GetAsync("services/db"))["warning"].Should().Be("target_port 5432 wins over the service_port of node-1 (8080)");
        (await _api.GetAsync("services/default"))["warning"].Should().Be("null");
        (await _api.GetAsync("nodes/node-1"))["warning"].Should().Be("service_port 8080 does not count for db (target_port 5432)");
        (await _api.GetAsync("nodes/node-2"))["warning"].Should().Be("null");
    }

    [Fact]
    public async Task Put_WithAnOldIndex_IsRefusedAndChangesNothing()
    {
        string etag = (await _api.GetAsync("services/default")).ETag!;
        await _api.SendAsync("PUT", "services/default", """{"port":8081}""");

        ApiAnswer answer = await _api.SendAsync("PUT", "services/default", """{"port":8082}""", etag);

        answer.Being(412)["title"].Should().Be("Changed meanwhile");
        _api.State.FindService("default")!.Definition.Port.Should().Be(8081);
    }

    [Fact]
    public async Task Delete_AService_TakesItAway()
    {
        (await _api.SendAsync("DELETE", "services/default")).Being(200);

        _api.State.Services.Should().BeEmpty();
        (await _api.SendAsync("DELETE", "services/default")).Being(404)["detail"].Should().Be("no service is named 'default'");
        (await _api.GetAsync("services/default")).Being(404);
    }

    [Fact]
    public async Task Post_TwiceUnderOneKey_IsCarriedOutOnce()
    {
        const string web = """{"name":"web","port":443}""";
        ApiAnswer first = await _api.SendAsync("POST", "services", web, key: "once");

        ApiAnswer second = await _api.SendAsync("POST", "services", web, key: "once");

        second.Being(200)["index"].Should().Be(first["index"]);
        (await _api.SendAsync("POST", "services", web)).Being(409)["field"].Should().Be("name");
    }

    /// <summary>This happens if the private interface has no Ethernet headers.</summary>
    [Fact]
    public void Define_ByL2WhereThatIsImpossible_IsRefusedWithTheCause()
    {
        ServiceRequestParser parser = new(
            new ReservedPorts([], [], _ => false), Addresses.MachineAddressesTests.Of(_api, movesAddresses: false), "no MACs here",
            _api.Replica, _api.Store);
        ServiceRequest Request(string forwarding) =>
            new() { Addresses = ["203.0.113.10"], Port = new PortRequest(80, null), Forwarding = forwarding };

        parser.Define("web", Request("l3")).Forwarding.Should().Be(ForwardingMode.L3);
        ProblemDocument refusal = Assert.Throws<Problem>(() => parser.Define("web", Request("l2"))).Document;
        (refusal.Status, refusal.Field, refusal.Detail).Should().Be((409, "forwarding", "no MACs here"));
    }

    [Theory]
    [InlineData("""{"port":80}""", 422, "name", "name expected")]
    [InlineData("""{"name":"w e b","port":80}""", 422, "name", "w e b")]
    [InlineData("""{"name":"web"}""", 422, "port", "1 to 65535")]
    [InlineData("""{"name":"web","port":0}""", 422, "port", "1 to 65535 expected, not 0")]
    [InlineData("""{"name":"web","port":80,"target_port":65536}""", 422, "target_port", "not 65536")]
    [InlineData("""{"name":"web","port":80,"addresses":["lb"]}""", 422, "addresses", "not \"lb\"")]
    [InlineData("""{"name":"web","port":80,"addresses":["203.0.113"]}""", 422, "addresses", "not \"203.0.113\"")]
    [InlineData("""{"name":"web","port":80,"protocol":"sctp"}""", 422, "protocol", "tcp or udp expected, not \"sctp\"")]
    [InlineData("""{"name":"web","port":80,"forwarding":"l7"}""", 422, "forwarding", "l4 or l3 or l2 expected")]
    [InlineData("""{"name":"web","port":80,"hash":"random"}""", 422, "hash", "five_tuple or source expected")]
    [InlineData(
        """{"name":"web","port":80,"scheduler":"rr"}""", 422, "scheduler",
        "maglev or least_load or first or least_connections or round_robin ")]
    [InlineData("""{"name":"web","port":80,"forwarding":"l3"}""", 422, "addresses", "needs addresses")]
    [InlineData("""{"name":"web","port":"80-"}""", 422, "port", "\"10000-10999\", or a list as [80, 443], expected; not \"80-\"")]
    [InlineData(
        """{"name":"web","port":80,"last_port":79}""", 422, "last_port", "80 to 65535, or nothing for a single port, expected; not 79")]
    [InlineData("""{"name":"web","port":"80-90","last_port":91}""", 422, "last_port", "90 or nothing expected")]
    [InlineData("""{"name":"web","port":"5000-6000"}""", 409, "port", "gale-lb itself listens on port 5555")]
    [InlineData("""{"name":"web","port":"10-30"}""", 409, "port", "port 22 is protected")]
    [InlineData("""{"name":"web","port":5555}""", 409, "port", "gale-lb itself listens on port 5555")]
    [InlineData("""{"name":"web","port":22}""", 409, "port", "protected")]
    [InlineData("""{"name":"web","port":22,"addresses":["10.98.1.80","10.98.2.2"]}""", 409, "port", "10.98.2.2 is a replica's own")]
    [InlineData("""{"name":"web","port":8080}""", 409, "port", "'default' is already at")]
    [InlineData("""{"name":"web","port":80,"forwarding":"l3","addresses":["10.98.2.2"]}""", 409, "addresses", "a replica's own address")]
    [InlineData("""{"name":"web","prot":80}""", 400, null, "prot")]
    [InlineData("""{"name":"web","port":80,"min_nodes":65537}""", 422, "min_nodes", "not 65537")]
    [InlineData("""{"name":"web","port":80,"last_port":65616}""", 422, "last_port", "not 65616")]
    [InlineData("""{"name":"web","port":80,"idle_timeout":"0s"}""", 422, "idle_timeout", "not \"0s\"")]
    [InlineData("""{"name":"web","port":80,"addresses":["2001:db8::1%1"]}""", 422, "addresses", "IP addresses such as")]
    [InlineData("""{"name":"web","port":80,"proxy_protocol":"yes"}""", 422, "proxy_protocol", "true or false expected")]
    [InlineData("""{"name":"web","port":[80,90]}""", 409, "port", "later state version")]
    public async Task Post_ABadService_IsRefusedByFieldAndChangesNothing(string body, int status, string? field, string detail)
    {
        _api.Replica.Membership = _api.Replica.Membership.With(new Member(new MemberId(0x22), "10.98.2.2:9090", MemberRole.Voter));

        ApiAnswer answer = await _api.SendAsync("POST", "services", body);

        answer.Being(status)["detail"].Should().Contain(detail);
        if (field is not null)
            answer["field"].Should().Be(field);
        _api.State.Services.Keys.Should().Equal("default");
    }

    [Theory]
    [InlineData("\"scheduler\":\"first\",\"failback\":false", "", "failback", "false")]
    [InlineData("\"scheduler\":\"first\",\"failback\":false", "\"scheduler\":\"maglev\"", "failback", "true")]
    [InlineData("\"scheduler\":\"first\"", "", "failback", "false")]
    [InlineData("\"scheduler\":\"first\",\"failback\":true", "", "failback", "true")]
    [InlineData(FirstBackup, "", "backup_use", "\"first\"")]
    [InlineData(FirstBackup, "\"backup_use\":\"all\"", "backup_use", "\"all\"")]
    [InlineData(FirstBackup, "\"backup_nodes\":[]", "backup_use", "\"all\"")]
    [InlineData("\"flow_grace\":\"forever\"", "", "flow_grace", "\"forever\"")]
    [InlineData("\"idle_timeout\":\"90s\"", "\"idle_timeout\":\"default\"", "idle_timeout", "null")]
    public async Task Put_APartOfThePolicy_KeepsTheRestWhereItStillApplies(string before, string change, string field, string value)
    {
        _api.Replica.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        ApiAnswer added = (await _api.SendAsync("POST", "services", $$"""{"name":"db","port":80,"nodes":["a"],{{before}} }""")).Being(200);

        (await _api.SendAsync("PUT", "services/db", $$"""{"port":81,{{change}} }""", added["index"])).Being(200);

        (await _api.GetAsync("services/db")).Json.GetProperty("policy").GetProperty(field).GetRawText().Should().Be(value);
    }

    [Theory]
    [InlineData("connections")]
    [InlineData("per_second")]
    public async Task Put_OneClientLimitAsItIsShown_IsTaken(string limit)
    {
        _api.Replica.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        (await _api.GetAsync("services/default"))["policy"].Should().Be("null");
        (await _api.SendAsync("PUT", "services/default", $$"""{"port":80,"client_limits":{"{{limit}}":5} }""")).Being(200);
        string shown = (await _api.GetAsync("services/default")).Json.GetProperty("policy").GetProperty("client_limits").GetRawText();

        (await _api.SendAsync("PUT", "services/default", $$"""{"port":81,"client_limits":{{shown}} }""")).Being(200);

        shown.Should().Contain($"\"{limit}\":5");
    }

    [Theory]
    [InlineData("""{"port":8080}""", 80)]
    [InlineData("""{"port":8080,"target_port":8080}""", 8080)]
    public async Task Put_ATargetPortThatIsNewOrWasSet_IsSet(string before, int port)
    {
        _api.Replica.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        (await _api.SendAsync("PUT", "services/default", before)).Being(200);
        string? tag = (await _api.GetAsync("services/default")).ETag;

        (await _api.SendAsync("PUT", "services/default", $$"""{"port":{{port}},"target_port":{{port}} }""", tag)).Being(200);

        (await _api.GetAsync("services/default"))["target_port_set"].Should().Be("true");
    }

    [Fact]
    public async Task Ring_OfAServiceWithoutNodesOrAnUnknownOne_HasNoSlots()
    {
        await using ApiHarness api = await ApiHarness.StartAsync();

        ApiAnswer ring = (await api.GetAsync("services/default/ring")).Being(200);

        (ring["slots"], ring["shares"]).Should().Be(("0", "[]"));
        (await api.GetAsync("services/web/ring")).Being(404);
    }

    /// <summary>The nodes have no list of services, so only the first service gets them unasked.</summary>
    private void RaiseWithoutServices()
    {
        _api.Replica.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        _api.Replica.Apply(new RemoveService("default")).IsOk.Should().BeTrue();
    }
}
