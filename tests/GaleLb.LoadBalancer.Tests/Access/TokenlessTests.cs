using System.Text;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Commands;

namespace GaleLb.LoadBalancer.Tests.Access;

/// <summary>What a caller on loopback gets without a token, in a cluster without a key.</summary>
public sealed class TokenlessTests : IAsyncLifetime
{
    private const string Block = """{"cidr":"192.0.2.0/24"}""";

    private ApiHarness _api = null!;

    public async Task InitializeAsync() => _api = await ApiHarness.StartAsync();

    public async Task DisposeAsync() => await _api.DisposeAsync();

    [Theory]
    [InlineData(StateVersions.SafeDefaults - 1, false, 403)]
    [InlineData(StateVersions.SafeDefaults - 1, true, 200)]
    [InlineData(StateVersions.SafeDefaults, true, 403)]
    public async Task FormerAccesses_AreOpenOnlyInAnUnfinishedUpgrade(uint version, bool hasCaughtUp, int status)
    {
        Reach(version, hasCaughtUp);

        (await TryAsync()).Should().Equal(status, status, status, status);
        (await StatusAsync("GET", "status", ("Host", "page.example"))).Should().Be(200);
        (await StatusAsync("GET", "nodes")).Should().Be(200);
        _api.Authorize(WithoutKey.Local);
        (await TryAsync()).Should().Equal(200, 200, 200, 200);
    }

    [Fact]
    public async Task Status_InAnUnfinishedUpgrade_NamesOnlyTheAccessesInUse()
    {
        Reach(StateVersions.SafeDefaults - 1);
        _api.Authorize(WithoutKey.Local);
        await TryAsync();
        (await WarningsAsync()).Should().NotContain("upgrade is finished");

        _api.Authorize(null);
        await TryAsync();

        (await WarningsAsync()).Should()
            .ContainAll("a backup needs", "connection records need", "changes need", "must name the replica", "from 127.0.0.1")
            .And.NotContain("texts that checks send");
        Reach(StateVersions.SafeDefaults);
        (await WarningsAsync()).Should().NotContain("upgrade is finished");
    }

    [Theory]
    [InlineData("Origin", "https://page.example", 403)]
    [InlineData("Origin", "null", 403)]
    [InlineData("Origin", "http://127.0.0.1:1", 403)]
    [InlineData("Host", "page.example", 403)]
    [InlineData("Sec-Fetch-Site", "cross-site", 403)]
    [InlineData("Sec-Fetch-Site", "same-origin", 200)]
    public async Task Change_InAnUnfinishedUpgrade_IsNotTakenFromOtherSites(string header, string value, int status)
    {
        Reach(StateVersions.SafeDefaults - 1);

        (await StatusAsync("POST", "blocks", (header, value))).Should().Be(status);
    }

    [Fact]
    public async Task Change_InAnUnfinishedUpgrade_IsTakenFromThePageOfTheReplica()
    {
        Reach(StateVersions.SafeDefaults - 1);

        (await StatusAsync("POST", "blocks", ("Origin", _api.Address.GetLeftPart(UriPartial.Authority)))).Should().Be(200);
    }

    [Theory]
    [InlineData("""{"type":"http","path":"/up","headers":{"X-Any":"Bearer hush"}}""")]
    [InlineData("""{"type":"http","path":"/up?any=hush"}""")]
    [InlineData("""{"type":"tcp","send":"a\", expect = \"hush\r\n","expect":"OK"}""")]
    [InlineData("""{"type":"tcp","steps":[{"expect":"220"},{"send":"HELO hush"}]}""")]
    [InlineData("""{"type":"mysql","user":"hush","query":"SELECT 'hush'"}""")]
    public async Task TextOfACheck_ReachesOnlyCallersWithAToken(string check)
    {
        Reach(StateVersions.SafeDefaults);
        _api.Authorize(WithoutKey.Local);
        ulong before = _api.State.AppliedIndex.Value;
        (await _api.SendAsync("POST", "services", $$"""{"name":"web","port":81,"check":{{check}}}""")).Being(200);
        using StringContent file = new(await ReadAsync("config/export"), Encoding.UTF8, "application/toml");
        using HttpResponseMessage staged = await _api.SendRawAsync("PUT", "/api/v1/config/staged", file);
        staged.EnsureSuccessStatusCode();
        string[] paths =
            ["services", "services/web", "state", "events", "config", "config/export", $"diff?from={before}&to={_api.State.AppliedIndex}"];

        foreach (string path in paths)
        {
            _api.Authorize(WithoutKey.Local);
            (await ReadAsync(path)).Should().Contain("hush", "{0} has the text", path);
            _api.Authorize(null);
            (await ReadAsync(path)).Should().NotContain("hush", "{0} hides it", path).And.Contain("a token");
        }

        using EventReader events = await _api.WatchAsync($"events?watch=true&kind=service_added&from={before}");
        (await events.NextAsync())!.Data.Should().Contain(CheckTextFilter.Hidden).And.NotContain("hush");
        string shown = (await _api.GetAsync("services/web")).Being(200)["check"]!;
        _api.Authorize(WithoutKey.Local);
        (await _api.SendAsync("PUT", "services/web", $$"""{"port":81,"check":{{shown}}}""")).Being(422)["detail"]
            .Should().Contain("read the service with a token");
    }

    [Fact]
    public async Task Export_WithoutSuchTexts_NeedsNoToken()
    {
        Reach(StateVersions.SafeDefaults);

        (await StatusAsync("GET", "config/export")).Should().Be(200);
    }

    [Theory]
    [InlineData("changed service web: check.send from \"a\" to \"b\"", "changed service web: check.send from #")]
    [InlineData("changed service web: check.path from \"/\" to \"/?a=b\"", "changed service web: check.path from \"/\" to \"/?#")]
    [InlineData("services.web.check: type = \"tcp\", send = \"a\" there, none here", "services.web.check: type = \"tcp\", send = #")]
    [InlineData("http://10.98.2.11:80/up?a=b answered 500", "http://10.98.2.11:80/up?# answered 500")]
    [InlineData("10.98.2.11:81 answered \"unknown: HELO hush\"", "10.98.2.11:81 answered \"unknown: #\"")]
    [InlineData("10.98.2.11:81 answered \"role:slave\"", null)]
    [InlineData("check type = \"http\", path = \"/up\", interval_ms = 500", null)]
    public async Task Sentence_LosesOnlyWhatACheckSends(string text, string? shown)
    {
        Reach(StateVersions.SafeDefaults);
        _api.Authorize(WithoutKey.Local);
        (await _api.SendAsync("POST", "services", """{"name":"web","port":81,"check":{"send":"HELO hush\r\nQUIT\r\n"}}""")).Being(200);

        byte[]? changed = new CheckTextFilter(() => _api.State, () => false).Apply("text/plain", Encoding.UTF8.GetBytes(text));

        (changed is null ? null : Encoding.UTF8.GetString(changed)).Should().Be(shown?.Replace("#", CheckTextFilter.Hidden));
    }

    private void Reach(uint version, bool hasCaughtUp = true)
    {
        _api.Replica.Apply(new RaiseStateVersion(version));
        _api.Facts.CatchUp.Publish(hasCaughtUp ? _api.Store.AppliedIndex : null);
        _api.Authorize(null);
    }

    private async Task<int[]> TryAsync() =>
    [
        await StatusAsync("POST", "blocks"), await StatusAsync("GET", "backup"), await StatusAsync("GET", "connections/log"),
        await StatusAsync("GET", "nodes", ("Host", "page.example")),
    ];

    private async Task<int> StatusAsync(string method, string path, params (string Name, string Value)[] headers)
    {
        using StringContent? body = method == "GET" ? null : new(Block, Encoding.UTF8, "application/json");
        using HttpResponseMessage response = await _api.SendRawAsync(method, $"/api/v1/{path}", body, headers);
        return (int)response.StatusCode;
    }

    private async Task<string> ReadAsync(string path)
    {
        using HttpResponseMessage response = await _api.SendRawAsync("GET", $"/api/v1/{path}");
        return await response.Content.ReadAsStringAsync();
    }

    private async Task<string> WarningsAsync() => (await _api.GetAsync("status"))["warnings"]!;
}
