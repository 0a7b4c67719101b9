using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Commands;

namespace GaleLb.LoadBalancer.Tests.Rest.Responses;

public sealed class OverrideReportTests : IAsyncLifetime
{
    private const string Web = "[[services]]\nname = 'web'\nport = 80\n";
    private const string Node = "[[nodes]]\nname = 'a'\nip = '10.98.2.21'\n";
    private const string Team =
        """{"services":[{"name":"db","port":5432}],"nodes":[{"name":"b","address":"10.98.2.22","services":["db"]}]}""";

    private ApiHarness _api = null!;

    public async Task InitializeAsync()
    {
        _api = await ApiHarness.StartAsync();
        _api.Replica.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        (await _api.SendAsync("PUT", "config", Web + Node)).Being(200);
    }

    public async Task DisposeAsync() => await _api.DisposeAsync();

    [Fact]
    public async Task DryRun_AfterCommands_ListsThemUntilTheyEnd()
    {
        (await OverridesAsync(Web + Node)).Should().BeEmpty();
        await SendAsync("PUT", "nodes/a/weight", """{"weight":0}""");
        await SendAsync("POST", "nodes/a/drain");
        await SendAsync("POST", "blacklist", """{"node":"a"}""");

        (await OverridesAsync(Web + Node)).Should().Equal(
            "a weight: node a keeps the weight 0 in place of 100; to end that: galectl node weight a default",
            "a drain: node a stays drained; to end that: galectl node undrain a",
            "a ban: node a stays banned; to end that: galectl unban a");

        await SendAsync("PUT", "nodes/a/weight", """{"weight":null}""");
        await SendAsync("POST", "nodes/a/undrain");
        await SendAsync("DELETE", "blacklist/a");
        (await OverridesAsync(Web + Node)).Should().BeEmpty();
    }

    [Theory]
    [InlineData(100, Web + Node, 0)]
    [InlineData(50, Web + Node, 1)]
    [InlineData(50, Web + Node + "weight = 70\n", 0)]
    [InlineData(50, Web + "nodes = [{ name = 'a', weight = 50 }]\n" + Node, 0)]
    [InlineData(100, Web + "nodes = [{ name = 'a', weight = 50 }]\n" + Node, 1)]
    [InlineData(50, Web + "nodes = [{ name = 'a', weight = 0 }]\n" + Node, 0)]
    [InlineData(50, Web, 0)]
    public async Task DryRun_AWeightOfACommand_IsListedIfItStaysAndDiffers(int weight, string file, int count)
    {
        await SendAsync("PUT", "nodes/a/weight", $$"""{"weight":{{weight}}}""");

        (await OverridesAsync(file)).Should().HaveCount(count);
    }

    [Fact]
    public async Task DryRun_OfAFileOrGroup_ListsOnlyItsOwnNodes()
    {
        (await _api.SendAsync("PUT", "groups/team", Team)).Being(200);
        await SendAsync("POST", "nodes/a/drain");
        await SendAsync("POST", "nodes/b/drain");

        (await OverridesAsync(Web + Node)).Should().ContainSingle().Which.Should().StartWith("a drain");
        (await OverridesAsync(Team, "groups/team")).Should().ContainSingle().Which.Should().StartWith("b drain");
    }

    private async Task SendAsync(string method, string path, string? body = null) =>
        (await _api.SendAsync(method, $"{path}?force=true", body)).Being(200);

    private async Task<string[]> OverridesAsync(string file, string path = "config")
    {
        ApiAnswer preview = await _api.SendAsync("PUT", $"{path}?dry_run=true&force=true", file);
        return
        [
            .. preview.Being(200).Json.GetProperty("report").GetProperty("overrides").EnumerateArray()
                .Select(one => $"{one.GetProperty("node")} {one.GetProperty("kind")}: {one.GetProperty("summary")}"),
        ];
    }
}
