using System.Text;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.LoadBalancer.Rest.Watching;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.LoadBalancer.Tests.Addresses;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Pools;
using GaleLb.State.Settings;

namespace GaleLb.LoadBalancer.Tests.Rest.Resources;

public sealed class PoolApiTests : IAsyncLifetime
{
    private const string Pools = """
        services = []
        [[pools]]
        name = "public"
        addresses = ["10.98.0.1-10.98.0.3", "2001:db8::/64"]
        [[pools]]
        name = "secret"
        addresses = ["10.98.9.1"]
        """;

    private const string Web = """{"pools":["public"],"claims":[{"key":"default/web","family":"ipv4"}]}""";

    /// <summary>gale-kube 0.5.0 searches for these words.</summary>
    private const string AddressesExpected = "addresses expected that are assigned to the group";

    private ApiHarness _api = null!;

    public async Task InitializeAsync() => _api = await StartAsync(tokens: null);

    public async Task DisposeAsync() => await _api.DisposeAsync();

    [Fact]
    public async Task Put_Twice_WritesOnceAndIsShownEverywhere()
    {
        const string claimed = """[{"key":"default/web","family":"ipv4","address":"10.98.0.1","pool":"public","refusal":null}]""";
        const string assigned = """
            [{"address":"10.98.0.1","family":"ipv4","pool":"public","group":"prod","key":"default/web","services":["shop"],"outside":false}]
            """;
        (await _api.SendAsync("PUT", "groups/prod/addresses?dry_run=true", Web)).Being(200)["addresses"].Should().Be(claimed);
        (await _api.GetAsync("groups/prod/addresses")).Being(404);

        ApiAnswer first = (await _api.SendAsync("PUT", "groups/prod/addresses?wait=applied", Web)).Being(200);
        ApiAnswer second = (await _api.SendAsync("PUT", "groups/prod/addresses?wait=applied", Web)).Being(200);

        (first["addresses"], second["addresses"], second["outcome"]).Should().Be((claimed, claimed, "unchanged"));
        $"{_api.State.AppliedIndex}".Should().Be(first["index"]).And.Be(second["index"]);
        (await _api.SendAsync("PUT", "groups/prod", Shop("10.98.0.1"))).Being(200);
        ApiAnswer own = (await _api.GetAsync("groups/prod/addresses")).Being(200);
        (own["addresses"], own.ETag).Should().Be((assigned, $"\"{first["index"]}\""));
        (await _api.GetAsync("pools/public")).Being(200)["assignments"].Should().Be(assigned);
        (await _api.GetAsync("pools")).Being(200)["pools"].Should()
            .Contain("""{"family":"ipv4","size":3,"assigned":1,"outside":0,"free":2}""");
        (await _api.GetAsync("pools/Public")).Being(404)["detail"].Should().Contain("\"public\" exists");
        (await _api.GetAsync("events")).Being(200)["events"].Should().Contain("pool_address_assigned");
        (await _api.GetMetricsAsync()).Should().Contain("galelb_pool_addresses_free{pool=\"public\",family=\"ipv4\"} 2\n")
            .And.Contain("galelb_pool_addresses{pool=\"public\",family=\"ipv6\"} 1.8446744073709552E+19\n");
        using HttpResponseMessage export = await _api.SendRawAsync("GET", "/api/v1/config/export");
        (await export.Content.ReadAsStringAsync()).Should().EndWith("[[pools]]\nname = \"secret\"\naddresses = [\"10.98.9.1\"]\n");
    }

    [Fact]
    public async Task Pool_ThatIsRemoved_IsListedUntilItsAddressesAreReleased()
    {
        (await _api.SendAsync("PUT", "groups/prod/addresses", Web)).Being(200);

        ApplyApiTests.Changes((await _api.SendAsync("PUT", "config", "services = []")).Being(200)).Should()
            .Contain("removed pool secret, addresses 10.98.9.1");

        (await _api.GetAsync("pools/public")).Being(200)["families"].Should()
            .Be("""[{"family":"ipv4","size":0,"assigned":1,"outside":1,"free":0}]""");
        (await _api.SendAsync("DELETE", "groups/prod")).Being(200);
        (await _api.GetAsync("pools")).Being(200)["pools"].Should().Be("[]");
    }

    [Fact]
    public async Task Put_WithConditionsOrAKey_ObeysThem()
    {
        (await _api.SendAsync("PUT", "groups/prod/addresses", Web, ifMatch: "\"1\"")).Being(412);
        string index = (await _api.SendAsync("PUT", "groups/prod/addresses", Web, ifMatch: "\"0\"", key: "k")).Being(200)["index"]!;
        (await _api.SendAsync("PUT", "groups/prod/addresses", Web, ifMatch: "\"0\"")).Being(412);
        (await _api.SendAsync("PUT", "groups/prod/addresses", Web, key: "k")).Being(200)["addresses"].Should().Contain("10.98.0.1");
        (await _api.SendAsync("PUT", "groups/prod/addresses", """{"claims":[]}""", ifMatch: $"\"{index}\"")).Being(200);

        ApiAnswer late = (await _api.SendAsync("PUT", "groups/prod/addresses", Web, key: "k")).Being(200);

        late["index"].Should().Be(index);
        late["addresses"].Should().Contain("\"address\":null");
    }

    [Fact]
    public async Task Put_OfSeveralGroupsAtOnce_GivesEachAnotherAddress()
    {
        ApiAnswer[] answers = await Task.WhenAll(
            Enumerable.Range(0, 8).Select(i => _api.SendAsync("PUT", $"groups/g{i}/addresses", Web.Replace("ipv4", "ipv6"))));

        answers.Select(answer => Field(answer.Being(200), "address").Single()).Should()
            .BeEquivalentTo(Enumerable.Range(1, 8).Select(i => $"2001:db8::{i}"));
        ApiAnswer page = (await _api.GetAsync("pools/public?search=db8&offset=6&limit=1")).Being(200);
        (page["total"], page.Json.GetProperty("assignments").EnumerateArray().Single().GetProperty("address").GetString())
            .Should().Be(("8", "2001:db8::7"));
        (await _api.GetAsync("pools/public?search=g3")).Being(200)["total"].Should().Be("1");
    }

    [Theory]
    [InlineData("""{"pools":["public"]}""", 422, "claims")]
    [InlineData("""{"claims":[{"family":"ipv4"}]}""", 422, "claims[0].key")]
    [InlineData("""{"claims":[{"key":"a"}]}""", 422, "claims[0].family")]
    [InlineData("""{"claims":[{"key":"a","family":"ipv4"},{"key":"a","family":"IPv4"}]}""", 422, "claims[1].key")]
    [InlineData("""{"claims":[null]}""", 422, "claims")]
    [InlineData("""{"pools":["a b"],"claims":[]}""", 422, "pools")]
    [InlineData("""{"claims":[{"key":"a","family":"ipv4","ip":"10.98.0.1"}]}""", 400, "ip")]
    public async Task Put_AWrongBody_ReleasesNothing(string body, int status, string field)
    {
        (await _api.SendAsync("PUT", "groups/prod/addresses", Web)).Being(200);

        (await _api.SendAsync("PUT", "groups/prod/addresses", body)).Being(status)["field"].Should().Be(field);

        _api.State.Pools.Assigned.Should().HaveCount(1);
    }

    [Fact]
    public async Task Put_WrongClaims_AreRefusedOneByOne()
    {
        ApiAnswer answer = (await _api.SendAsync("PUT", "groups/prod/addresses", """
            {"pools":["public"],"claims":[{"key":"a","family":"ipv4","address":"10.1"},{"key":"b\n","family":"ipv4"},
            {"key":"c","family":"ipv4","pool":"a b"},{"key":"d","family":"ipv4","preferred":"10.98.0.3"}]}
            """)).Being(200);

        Field(answer, "address").Should().Equal(null, null, null, "10.98.0.3");
        Field(answer, "refusal").Select(text => text?[..18]).Should()
            .Equal("\"10.1\" is not an I", "a key has 1 to 512", "the name of a pool", null);
    }

    [Theory]
    [InlineData("config", "10.98.2.101", "the address of node 'node-1'")]
    [InlineData("config", "10.98.1.2", "an address of replica 10.98.2.2:9090")]
    [InlineData("config/staged", "10.98.1.253", "a gateway of replica 10.98.2.2:9090")]
    [InlineData("config", "10.98.2.21", "the address of node 'new'")]
    public async Task File_WithAPoolThatGainsAMachinesAddress_IsRefused(string path, string address, string machine)
    {
        MachineAddressesTests.Of(_api.WithRoutable(1), movesAddresses: false);
        string file = SampleOptions.Text(
            services: $"[[nodes]]\nname = 'new'\nip = '10.98.2.21'\n[[pools]]\nname = 'p'\naddresses = ['10.98.0.1', '{address}']");

        ApiAnswer answer = (await _api.SendAsync("PUT", path, file)).Being(422);

        (answer["field"], answer["detail"]).Should()
            .Be(("pools.p.addresses", $"{address} is {machine}; expected only addresses that no machine has"));
    }

    [Fact]
    public async Task Nodes_ThatComeAfterThePool_AreWarnedOfAndBlockNoFile()
    {
        (await _api.SendAsync("PUT", "groups/prod/addresses", Web)).Being(200);
        (await _api.SendAsync("PUT", "nodes/a", """{"address":"10.98.0.1"}""")).Being(200);
        (await _api.SendAsync("PUT", "nodes/b", """{"address":"10.98.0.2"}""")).Being(200);

        (await _api.SendAsync("PUT", "config", Pools.Replace("10.98.0.3", "10.98.0.4"))).Being(200);

        Field((await _api.SendAsync("PUT", "groups/test/addresses", Web)).Being(200), "address").Should().Equal("10.98.0.3");
        (await _api.GetAsync("status")).Being(200)["warnings"].Should().Contain(
            "pool 'public': 10.98.0.1 is the address of node 'a', but default/web of group 'prod' had it before and keeps it; "
            + "10.98.0.2 is the address of node 'b', so it is never assigned");
    }

    [Fact]
    public async Task Tokens_OfTwoGroupsWithOnePool_CannotTouchEachOther()
    {
        await using ApiHarness api = await StartAsync("group:prod pools:public,secret prod\ngroup:test pools:public test\ngroup:free free");
        (await SendAsync(api, "prod", "PUT", "prod/addresses", Web)).Should().Contain("10.98.0.1");
        (await SendAsync(api, "test", "PUT", "test/addresses", Web)).Should().Contain("10.98.0.2");
        (await SendAsync(api, "prod", "PUT", "prod", Shop("10.98.0.1"))).Should().Contain("added service shop");
        (await SendAsync(api, "test", "PUT", "test", """{"services":[]}""")).Should().StartWith("200");
        (await SendAsync(api, "free", "PUT", "free", """{"services":[]}""")).Should().StartWith("200");
        ClusterState before = api.State;

        (await SendAsync(api, "test", "PUT", "prod/addresses", """{"claims":[]}""")).Should().StartWith("403");
        (await SendAsync(api, "test", "PUT", "prod", """{"services":[]}""")).Should().StartWith("403");
        (await SendAsync(api, "test", "DELETE", "prod", "")).Should().StartWith("403");
        (await SendAsync(api, "test", "PUT", "test/addresses", Web.Replace("public", "secret"))).Should().StartWith("403");
        (await SendAsync(api, "test", "PUT", "test/addresses", With("pool", "secret"))).Should().Contain("takes no addresses from");
        (await SendAsync(api, "test", "PUT", "test/addresses", With("address", "10.98.9.1"))).Should().Contain("is not in pool 'public'");
        (await SendAsync(api, "test", "PUT", "test/addresses", With("address", "10.98.0.1"))).Should().Contain("assigned to group 'prod'");
        (await SendAsync(api, "test", "PUT", "test", Shop("10.98.0.2"))).Should().Contain("belongs to group 'prod'");
        foreach (string? address in new[] { "10.98.0.1", "10.98.0.3", "192.0.2.1", null })
            (await SendAsync(api, "test", "PUT", "test", Shop(address, "other", 81))).Should().Contain(AddressesExpected);
        (await SendAsync(api, "free", "PUT", "free", Shop("10.98.0.1", "other", 81))).Should().Contain("is assigned to group 'prod'");

        api.State.Should().BeSameAs(before);
        (await SendAsync(api, "test", "PUT", "test", Shop("10.98.0.2", "other"))).Should().Contain("added service other");

        static string With(string field, string value) => Web.Replace("\"ipv4\"", $"\"ipv4\",\"{field}\":\"{value}\"");
    }

    [Fact]
    public async Task Token_OfAPool_UsesAnAddressThatWasJustAssignedThroughAnotherReplica()
    {
        await using ApiHarness api = await StartAsync("group:prod pools:public prod");
        api.Replica.Delays = claim =>
        {
            api.Replica.NotYetApplied.Enqueue(claim);
            return true;
        };
        await SendAsync(api, "prod", "PUT", "prod/addresses", Web);
        api.Replica.Delays = _ => false;
        api.State.Pools.Assigned.Should().BeEmpty();

        (await SendAsync(api, "prod", "PUT", "prod", Shop("10.98.0.1"))).Should().Contain("added service shop");
    }

    [Fact]
    public async Task Token_OfOnePool_CannotUseItsGroupsAddressFromAnother()
    {
        await using ApiHarness api = await StartAsync("group:prod pools:public,secret wide\ngroup:prod pools:public narrow");
        (await SendAsync(api, "wide", "PUT", "prod/addresses", Web.Replace("public", "secret"))).Should().Contain("10.98.9.1");

        (await SendAsync(api, "narrow", "PUT", "prod", Shop("10.98.9.1"))).Should().Contain(AddressesExpected)
            .And.Contain("unassigned_address");

        (await SendAsync(api, "wide", "PUT", "prod", Shop("10.98.9.1"))).Should().Contain("added service shop");
    }

    [Theory]
    [InlineData("group:prod", "a role without a token")]
    [InlineData("group:prod pools:public", "a role without a token")]
    [InlineData("group:prod pools: s3cret", "the name of a pool has")]
    [InlineData("group:prod pool:public s3cret", "expected TOKEN")]
    [InlineData("group:prod pools:a, b s3cret", "expected TOKEN")]
    [InlineData("order pools:public s3cret", "expected TOKEN")]
    public void TokenFile_WithAWrongLimit_IsRefusedWithoutShowingTheToken(string line, string error) =>
        Assert.Throws<StartException>(() => Load(line)).Message.Should().Contain($":1: {error}").And.NotContain("s3cret");

    [Fact]
    public async Task Put_TooManyPoolsOrAWrongGroup_IsRefused()
    {
        string pools = string.Join(',', Enumerable.Range(0, AddressPool.PoolsMax + 1).Select(n => $"\"p{n}\""));

        (await _api.SendAsync("PUT", "groups/prod/addresses", $$"""{"pools":[{{pools}}],"claims":[]}""")).Being(422)["field"]
            .Should().Be("pools");
        (await _api.SendAsync("PUT", "groups/a%20b/addresses", Web)).Being(422)["field"].Should().Be("name");
    }

    [Fact]
    public async Task Put_BeforeTheBootstrapIsComplete_IsUnavailable()
    {
        await using ApiHarness api = await ApiHarness.StartAsync(new ReplicaSetup(IsBootstrapped: false));
        api.BeginBootstrap();

        (await api.SendAsync("PUT", "groups/prod/addresses", Web)).Being(503)["detail"].Should().Contain("may not have its pools yet");
    }

    [Theory]
    [InlineData(9, 200)]
    [InlineData(10, 503)]
    public async Task Put_WhileOtherGroupsTakeTheChosenAddress_IsTriedTenTimes(int others, int status)
    {
        _api.Replica.Delays = envelope =>
        {
            if (others-- > 0)
                _api.Replica.Apply((ChangeClaims)envelope.Command with { Group = $"other-{others}" });
            return false;
        };

        (await _api.SendAsync("PUT", "groups/prod/addresses", Web.Replace("ipv4", "ipv6"))).Being(status);
    }

    [Fact]
    public async Task Put_UnchangedAsADryRunOrUnderItsKey_IsAnsweredAsSuch()
    {
        ApiAnswer first = (await _api.SendAsync("PUT", "groups/prod/addresses", Web, key: "k")).Being(200);

        ApiAnswer again = await _api.SendAsync("PUT", "groups/prod/addresses", Web, key: "k");

        (again["outcome"], again["addresses"]).Should().Be(("committed", first["addresses"]));
        (await _api.SendAsync("PUT", "groups/prod/addresses?dry_run=true", Web))["outcome"].Should().Be("would_commit");
    }

    [Fact]
    public async Task Apply_ReservationAndAnotherRange_AreShownAndKeepTheAddress()
    {
        const string keys = "auto_assign = false\nnamespaces = [\"shop\"]\n";
        (await _api.SendAsync("PUT", "groups/prod/addresses", Web)).Being(200);

        (await _api.SendAsync("PUT", "config", $"services = []\n[[pools]]\nname = 'public'\naddresses = ['10.98.0.9']\n{keys}")).Being(200);

        Field(await _api.SendAsync("PUT", "groups/prod/addresses", Web), "address").Should().Equal("10.98.0.1");
        ApiAnswer pool = await _api.GetAsync("pools/public");
        (pool.Json.GetProperty("auto_assign").GetBoolean(), pool["namespaces"]).Should().Be((false, """["shop"]"""));
        pool["families"].Should().Be("""[{"family":"ipv4","size":1,"assigned":1,"outside":1,"free":1}]""");
        pool["assignments"].Should().Contain("\"outside\":true");
        using HttpResponseMessage export = await _api.SendRawAsync("GET", "/api/v1/config/export");
        (await export.Content.ReadAsStringAsync()).Should().Contain(keys);
    }

    /// <summary>Sends a request about a group, and returns the status and the body of the answer.</summary>
    private static async Task<string> SendAsync(ApiHarness api, string token, string method, string path, string body)
    {
        using HttpResponseMessage response = await api.SendRawAsync(
            method, $"/api/v1/groups/{path}", new StringContent(body, Encoding.UTF8, "application/json"),
            ("Authorization", $"Bearer {token}"));
        return $"{(int)response.StatusCode} {await response.Content.ReadAsStringAsync()}";
    }

    private static string Shop(string? address, string name = "shop", int port = 80) =>
        $$"""{"services":[{"name":"{{name}}","port":{{port}},"addresses":[{{(address is null ? "" : $"\"{address}\"")}}]}]}""";

    private static IEnumerable<string?> Field(ApiAnswer answer, string name) =>
        answer.Json.GetProperty("addresses").EnumerateArray().Select(claim => claim.GetProperty(name).GetString());

    private static ApiTokens Load(string text)
    {
        string path = Path.GetTempFileName();
        try
        {
            File.WriteAllText(path, text);
            return ApiTokens.Load(path);
        }
        finally
        {
            File.Delete(path);
        }
    }

    private static async Task<ApiHarness> StartAsync(string? tokens)
    {
        ApiHarness api = await ApiHarness.StartAsync(new WatchOptions(), tokens is null ? null : Load(tokens));
        api.Replica.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        ClusterSettings file = SampleOptions.Of(services: Pools["services = []".Length..]).ToClusterSettings();
        api.Replica.Apply(new ApplySettings(file with { Services = [] }, [], Prune: false, Overrides.None)).IsOk.Should().BeTrue();
        return api;
    }
}
