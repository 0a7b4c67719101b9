using System.Text;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.LoadBalancer.Rest.Watching;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Commands;

namespace GaleLb.LoadBalancer.Tests.Rest.Resources;

[Trait("Category", "Extended")]
public sealed class GroupApiTests : IAsyncLifetime
{
    private const string Shop = """{"services":[{"name":"shop","port":81}],"nodes":[{"name":"w-1","address":"10.98.2.21"}]}""";
    private const string ShopFile = "[[services]]\nname = \"shop\"\nport = 81\n";

    private ApiHarness _api = null!;

    public async Task InitializeAsync()
    {
        _api = await ApiHarness.StartAsync();
        _api.Replica.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
    }

    public async Task DisposeAsync() => await _api.DisposeAsync();

    [Fact]
    public async Task Put_Twice_WritesOnceAndIsListedExportedAndRemoved()
    {
        ApiAnswer first = (await _api.SendAsync("PUT", "groups/prod", Shop, key: "k")).Being(200);
        (await _api.SendAsync("PUT", "groups/prod", Shop)).Being(200)["outcome"].Should().Be("unchanged");

        ApplyApiTests.Changes(first).Should().Equal("added service shop, port 81", "added node w-1, ip 10.98.2.21");
        $"{_api.State.AppliedIndex}".Should().Be(first["index"]);
        (await _api.SendAsync("PUT", "groups/prod", Shop, key: "k")).Being(200)["index"].Should().Be(first["index"]);
        (await _api.GetAsync("groups/prod")).Being(200).ETag.Should().Be($"\"{first["index"]}\"");
        (await _api.GetAsync("groups")).Being(200)["groups"].Should().Contain("\"services\":[\"shop\"],\"nodes\":[\"w-1\"]");
        (await ExportAsync("?group=prod")).Should().Contain(ShopFile).And.NotContain("default");
        (await ExportAsync("")).Should().NotContain("shop");
        ApplyApiTests.Changes((await _api.SendAsync("DELETE", "groups/prod")).Being(200)).Should().HaveCount(2);
        (await _api.GetAsync("groups/prod")).Being(404);
    }

    [Fact]
    public async Task Put_WithATag_NeedsThePresentOne()
    {
        (await _api.SendAsync("PUT", "groups/prod", Shop, ifMatch: "\"1\"")).Being(412);
        string tag = $"\"{(await _api.SendAsync("PUT", "groups/prod", Shop)).Being(200)["index"]}\"";

        (await _api.SendAsync("PUT", "groups/prod", Shop.Replace("81", "82"), ifMatch: tag)).Being(200);
        (await _api.SendAsync("PUT", "groups/prod", Shop.Replace("81", "82"), ifMatch: tag)).Being(412);
    }

    [Fact]
    public async Task Put_UnchangedWithANewKeyOrAsADryRun_WritesNothingAndSaysSo()
    {
        string? index = (await _api.SendAsync("PUT", "groups/prod", Shop)).Being(200)["index"];

        (await _api.SendAsync("PUT", "groups/prod", Shop, key: "new")).Being(200)["outcome"].Should().Be("unchanged");
        ApiAnswer dryRun = (await _api.SendAsync("PUT", "groups/prod?dry_run=true", Shop)).Being(200);

        dryRun.Json.GetProperty("dry_run").GetBoolean().Should().BeTrue();
        $"{_api.State.AppliedIndex}".Should().Be(index);
    }

    [Theory]
    [InlineData(4, null, 200)]
    [InlineData(5, null, 412)]
    [InlineData(1, "*", 412)]
    public async Task Put_WhileTheGroupChanges_IsTriedFiveTimesUnlessItHasACondition(int changes, string? ifMatch, int status)
    {
        (await _api.SendAsync("PUT", "groups/prod", Shop)).Being(200);
        _api.Replica.Delays = _ =>
        {
            if (changes-- > 0)
                _api.Replica.Apply(new ReplaceService(_api.State.Services["shop"].Definition with { SlowStartMs = 1000 * (1 + changes) }));
            return false;
        };

        (await _api.SendAsync("PUT", "groups/prod?force=true", """{"services":[]}""", ifMatch: ifMatch)).Being(status);

        _api.State.Services.ContainsKey("shop").Should().Be(status != 200);
    }

    [Theory]
    [InlineData("""{"nodes":[]}""", "services", "the services of the group expected")]
    [InlineData("""{"services":[null]}""", "services", "null")]
    [InlineData("""{"services":[{"name":"a","port":1},{"name":"a","port":2}]}""", "services[1].name", "is given twice")]
    [InlineData("""{"services":[{"port":1}]}""", "services[0].name", "a name expected")]
    public async Task Put_WithoutAClearListOfServices_ChangesNothing(string body, string field, string detail)
    {
        (await _api.SendAsync("PUT", "groups/prod", Shop)).Being(200);

        ApiAnswer answer = (await _api.SendAsync("PUT", "groups/prod?force=true", body)).Being(422);

        answer["field"].Should().StartWith(field);
        answer["detail"].Should().Contain(detail);
        _api.State.Services.Keys.Should().Equal("default", "shop");
    }

    [Fact]
    public async Task Put_FileThatIsLargerThanJsonMayBe_IsTaken()
    {
        string comment = new('#', 1_000_000);
        string file = string.Concat(Enumerable.Range(1, 17).Select(n => $"[[services]]\nname = 's{n}'\nport = {n}0\n{comment}\n"));

        using HttpResponseMessage response =
            await _api.SendRawAsync("PUT", "/api/v1/groups/prod", new StringContent(file, Encoding.UTF8, "application/toml"));

        (await response.Content.ReadAsStringAsync()).Should().Contain("added service s17");
    }

    [Fact]
    public async Task Put_WrongServicesInALargeBody_AreReportedAndBlockNoOther()
    {
        (await _api.SendAsync("PUT", "groups/prod", Shop)).Being(200);
        string nodes = string.Join(',', Enumerable.Range(0, 1500).Select(
            i => $$"""{"name":"worker-{{i}}.prod.example.com","address":"10.98.{{10 + (i / 250)}}.{{1 + (i % 250)}}"}"""));

        ApiAnswer answer = (await _api.SendAsync("PUT", "groups/prod", $$"""
            {"services":[{"name":"shop","port":0},{"name":"twin","port":8080},{"name":"good","port":90,"check":{"type":"http"},
            "nodes":["worker-*"]}],"nodes":[{{nodes}},{"name":"far","address":"10.7.0.1"}]}
            """)).Being(200);

        answer.Json.GetProperty("report").GetProperty("rejected").EnumerateArray().Select(r => r.GetProperty("field").GetString())
            .Should().Equal("services.shop.port", "nodes.far.address", "services.twin.port");
        _api.State.Services.Keys.Should().Equal("default", "good", "shop");
        _api.State.Nodes.Should().HaveCount(1500);
    }

    [Theory]
    [InlineData("PUT", "services/shop", """{"port":82}""")]
    [InlineData("DELETE", "services/shop", null)]
    [InlineData("PUT", "nodes/w-1", """{"address":"10.98.2.22"}""")]
    [InlineData("DELETE", "nodes/w-1", null)]
    public async Task Request_ForAPartOfAGroup_NeedsForce(string method, string path, string? body)
    {
        (await _api.SendAsync("PUT", "groups/prod", Shop)).Being(200);

        (await _api.SendAsync(method, path, body)).Being(409)["detail"].Should().Contain("group 'prod'");
        (await _api.SendAsync(method, path + "?force=true", body)).Being(200);
    }

    [Theory]
    [InlineData("PUT", "groups/prod", ShopFile, 200, "added service shop")]
    [InlineData("GET", "services", "", 200, "default")]
    [InlineData("PUT", "groups/prod2", ShopFile, 403, "limited to the group prod")]
    [InlineData("PUT", "config", ShopFile, 403, "limited to the group prod")]
    [InlineData("DELETE", "services/default", "", 403, "limited to the group prod")]
    [InlineData("PUT", "groups/prod", ShopFile + "[[nodes]]\nname = 'n'\nfile = '/nodes'", 422, "cannot read files")]
    [InlineData("PUT", "groups/prod", ShopFile + "check = { type = 'mysql', user = 'u', password_file = 'db' }", 200, "begins with")]
    [InlineData("PUT", "groups/prod", ShopFile + "check = { type = 'mysql', user = 'u', password_file = 'prod.db' }", 200, "added service")]
    public async Task Token_OfAGroup_ReadsAndChangesThatGroupOnly(string method, string path, string file, int status, string part)
    {
        string tokens = Path.GetTempFileName();
        await File.WriteAllTextAsync(tokens, "group:prod team-1\n");
        await using ApiHarness api = await ApiHarness.StartAsync(new WatchOptions(), ApiTokens.Load(tokens));
        File.Delete(tokens);
        api.Replica.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));

        using HttpResponseMessage response = await api.SendRawAsync(
            method, $"/api/v1/{path}", file.Length > 0 ? new StringContent(file, Encoding.UTF8, "application/toml") : null,
            ("Authorization", "Bearer team-1"));

        (await response.Content.ReadAsStringAsync()).Should().Contain(part);
        ((int)response.StatusCode).Should().Be(status);
        api.State.Services.ContainsKey("shop").Should().Be(part.StartsWith("added", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Put_FileWithANodeOutsideTheAllowedNetworks_RejectsOnlyThatNode()
    {
        using StringContent file = new(ShopFile + TenantCluster.Node("far", "10.7.0.1"), Encoding.UTF8, "application/toml");

        using HttpResponseMessage response = await _api.SendRawAsync("PUT", "/api/v1/groups/prod", file);

        (await response.Content.ReadAsStringAsync()).Should().Contain("\"field\":\"nodes.far.ip\"").And.Contain("added service shop");
        _api.State.Nodes.Should().BeEmpty();
    }

    [Fact]
    public async Task Delete_WithADryRunInTheBody_RemovesNothing()
    {
        (await _api.SendAsync("PUT", "groups/prod", Shop)).Being(200);

        using HttpResponseMessage response =
            await _api.SendRawAsync("DELETE", "/api/v1/groups/prod", new StringContent("""{"dry_run":true}"""));

        (await response.Content.ReadAsStringAsync()).Should().Contain("dry_run belongs in the query");
        _api.State.Groups.Should().ContainKey("prod");
    }

    [Fact]
    public async Task Put_WithoutALeader_IsNotAnsweredAsUnchanged()
    {
        (await _api.SendAsync("PUT", "groups/prod", Shop)).Being(200);
        _api.Replica.Confirms = false;

        (await _api.SendAsync("PUT", "groups/prod", Shop)).Being(503);
    }

    [Fact]
    public async Task Put_BeforeThisReplicaHasAppliedTheNewStateVersion_CatchesUp()
    {
        await using ApiHarness behind = await ApiHarness.StartAsync();
        behind.Replica.NotYetApplied.Enqueue(new CommandEnvelope(new RaiseStateVersion(ClusterState.StateVersionMax)));

        (await behind.SendAsync("PUT", "groups/prod", Shop)).Being(200);
    }

    [Fact]
    public async Task Export_OfAnUnknownGroup_IsNotFound() => (await ExportAsync("?group=prod")).Should().Contain("\"status\":404");

    private async Task<string> ExportAsync(string query)
    {
        using HttpResponseMessage response = await _api.SendRawAsync("GET", $"/api/v1/config/export{query}");
        return await response.Content.ReadAsStringAsync();
    }
}
