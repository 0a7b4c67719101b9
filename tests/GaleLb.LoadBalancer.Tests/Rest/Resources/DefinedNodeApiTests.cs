using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State.Commands;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Tests.Rest.Resources;

public sealed class DefinedNodeApiTests : IAsyncLifetime
{
    private const string PortExpected = "1 to 65535, or nothing for the service's target port, expected; not ";

    private ApiHarness _api = null!;

    public async Task InitializeAsync()
    {
        _api = (await ApiHarness.StartAsync()).WithRoutable(1);
    }

    public Task DisposeAsync() => _api.DisposeAsync().AsTask();

    [Fact]
    public async Task Put_NewNode_IsDefinedAndCanBeRemoved()
    {
        (await _api.SendAsync("PUT", "nodes/db-1", """{"address":"10.98.2.21","services":["default"],"weight":50,"max_connections":500}"""))
            .Being(200);

        ApiAnswer shown = await _api.GetAsync("nodes/db-1");
        (shown["address"], shown["defined"], shown["state"], shown["weight"], shown["max_connections"])
            .Should().Be(("10.98.2.21", "true", "probing", "50", "500"));
        ApiAnswer other = await _api.GetAsync("nodes/node-1");
        (other["defined"], other["max_connections"]).Should().Be(("false", "null"));

        (await _api.SendAsync("DELETE", "nodes/db-1")).Being(200);
        _api.State.FindNode("db-1").Should().BeNull();
    }

    [Theory]
    [InlineData("""{"address":"10.98.2.21","services":["mail"]}""", 409, "services", "no service is named 'mail'")]
    [InlineData(
        """{"address":"10.7.0.1"}""", 422, "address",
        "10.7.0.1 is in none of the allowed networks (10.98.0.0/16); [security] allowed_nodes names them")]
    [InlineData(
        """{"address":"127.0.0.9"}""", 422, "address", "127.0.0.9 is every machine's own address; expected the address of the node")]
    [InlineData(
        """{"address":"127.0.0.1"}""", 422, "address", "127.0.0.1 is every machine's own address; expected the address of the node")]
    [InlineData(
        """{"address":"fe80::9"}""", 422, "address",
        "fe80::9 is a link-local address, which is not unique; expected another address of the node")]
    [InlineData("""{"address":"10.98.2.101"}""", 409, "address", "address 10.98.2.101 is held by node 'node-1'")]
    [InlineData("""{"address":"db.example"}""", 422, "address", "an IP address such as \"10.0.0.21\" expected, not \"db.example\"")]
    [InlineData("""{}""", 422, "address", "an IP address such as \"10.0.0.21\" expected, not \"\"")]
    [InlineData("""{"address":"10.98.2.21","weight":1001}""", 422, "weight", "0 to 1000 expected, not 1001")]
    [InlineData(
        """{"address":"10.98.2.21","max_connections":0}""", 422, "max_connections",
        "1 to 1000000, or nothing for no limit, expected; not 0")]
    [InlineData("""{"address":"10.98.2.21","port":0}""", 422, "port", PortExpected + "0")]
    [InlineData("""{"address":"10.98.2.21","port":65616}""", 422, "port", PortExpected + "65616")]
    [InlineData("""{"address":"10.98.2.21","weight":-1}""", 422, "weight", "0 to 1000 expected, not -1")]
    [InlineData("""{"name":"db-2"}""", 422, "name", "\"db-1\" or nothing expected, as in the path; not \"db-2\"")]
    public async Task Put_WrongNode_IsRefusedAndChangesNothing(string body, int status, string field, string detail)
    {
        ApiAnswer answer = await _api.SendAsync("PUT", "nodes/db-1", body);

        answer.Being(status);
        (answer["field"], answer["detail"]).Should().Be((field, detail));
        _api.State.Nodes.Keys.Should().Equal("node-1");
    }

    [Theory]
    [InlineData("", 409, "10.98.2.21")]
    [InlineData("?dry_run=true", 409, "10.98.2.21")]
    [InlineData("?force=true", 200, "10.98.2.22")]
    public async Task Put_LastNodeGetsAnotherAddress_NeedsForce(string query, int status, string address)
    {
        (await _api.SendAsync("PUT", "nodes/db-1", """{"address":"10.98.2.21"}""")).Being(200);
        _api.Replica.Apply(new NodeRoutable("db-1", _api.State.Nodes["db-1"].LastChange)).IsOk.Should().BeTrue();
        (await _api.SendAsync("DELETE", "nodes/node-1")).Being(200);

        (await _api.SendAsync("PUT", $"nodes/db-1{query}", """{"address":"10.98.2.22"}""")).Being(status);

        (await _api.GetAsync("nodes/db-1"))["address"].Should().Be(address);
    }

    [Fact]
    public async Task Check_OfAService_IsKeptByChangesThatOmitIt()
    {
        (await _api.SendAsync(
            "POST", "services",
            """{"name":"pg","port":5432,"check":{"type":"http","port":8008,"path":"/primary","fall":"2"}}""")).Being(200);
        ServiceCheck check = new() { Type = CheckType.Http, Port = 8008, Path = "/primary", Fall = 2 };
        _api.State.FindService("pg")!.Definition.HealthCheck.Should().Be(check);

        (await _api.GetAsync("state")).Json.GetProperty("services").EnumerateArray().Last().GetProperty("check").GetProperty("path")
            .GetString()
            .Should().Be("/primary");
        ApiAnswer shown = await _api.GetAsync("services/pg");
        (await _api.SendAsync("PUT", "services/pg", """{"port":5432,"hash":"source"}""", shown.ETag)).Being(200);
        _api.State.FindService("pg")!.Definition.HealthCheck.Should().Be(check, "earlier releases of galectl do not send it");

        (await _api.SendAsync("PUT", "services/pg", """{"port":5432,"check":{}}""")).Being(200);
        _api.State.FindService("pg")!.Definition.HealthCheck.Should().BeNull();
    }

    [Theory]
    [InlineData("""{"type":"ping"}""", 422, "check.type", "tcp or http or https or * expected, not \"ping\"")]
    [InlineData("""{"type":"http","path":"http://10.0.0.9/"}""", 422, "check.path", "a path that begins with / expected*")]
    [InlineData("""{"type":"http","host":"10.0.0.9:80"}""", 422, "check.host", "a host name expected, without a port; not \"10.0.0.9:80\"")]
    [InlineData("""{"fall":"many"}""", 422, "check.fall", "a whole number expected, not \"many\"")]
    [InlineData("""{"address":"10.0.0.9"}""", 400, "address", "There is no field address here; expected type, port, path*")]
    [InlineData("\"http\"", 422, "check", "an object with fields expected, not \"http\"")]
    [InlineData("""{"port":65616}""", 422, "check.port", "1 to 65535, *")]
    [InlineData("""{"rise":257}""", 422, "check.rise", "1 to * expected, not 257")]
    [InlineData("""{"type":"http","status":"ok"}""", 422, "check.status", "* expected, not \"ok\"")]
    [InlineData("""{"type":"http","drain_status":0}""", 422, "check.drain_status", "100 to 599 expected, not 0")]
    public async Task Check_Wrong_IsRefusedByField(string check, int status, string field, string detail)
    {
        ApiAnswer answer = await _api.SendAsync("POST", "services", $$"""{"name":"pg","port":5432,"check":{{check}}}""");

        answer.Being(status);
        answer["field"].Should().Be(field);
        answer["detail"].Should().Match(detail);
    }

    [Fact]
    public async Task Get_BypassedNode_NamesTheService()
    {
        await using ApiHarness api = (await ApiHarness.StartAsync()).WithRoutable(3);

        api.Replica.Apply(new SetBypass("node-1", "default", IsBypassed: true)).IsOk.Should().BeTrue();

        (await api.GetAsync("nodes/node-1")).Json.GetProperty("bypassed").EnumerateArray().Single().GetString().Should().Be("default");
    }

    [Fact]
    public async Task State_OfAFailedNodeWithALimit_HasBoth()
    {
        (await _api.SendAsync("PUT", "nodes/db-1", """{"address":"10.98.2.21","max_connections":500}""")).Being(200);
        _api.Replica.Apply(new NodeDown("db-1", _api.State.Nodes["db-1"].LastChange, DownReason.NotServing)).IsOk.Should().BeTrue();

        ApiAnswer state = await _api.GetAsync("state");

        state.Column("nodes", "reason").Should().Equal("not_serving", "");
        state.Json.GetProperty("nodes")[0].GetProperty("max_connections").GetInt32().Should().Be(500);
        (await _api.GetAsync("nodes/db-1"))["reason"].Should().Be("not_serving");
    }
}
