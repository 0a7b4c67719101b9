namespace GaleLb.Cli.Tests;

[Trait("Category", "Extended")]
public sealed class SpellingsTests
{
    [Theory]
    [InlineData("nodes", "node", "node list", "node ls", "get nodes", "list node")]
    [InlineData("nodes a", "node a", "node show a", "nodes show a", "describe node a", "get nodes a")]
    [InlineData("nodes drain", "node show drain")]
    [InlineData("nodes --state down", "node list --state down", "nodes list --state down", "nodes --state down list")]
    [InlineData("nodes -o json", "-o json get nodes", "get -ojson nodes", "node --output=json list")]
    [InlineData("node drain a --force", "nodes drain a --force", "nodes drain --force a", "drain a --force", "drain node a --force")]
    [InlineData("node undrain a --force", "undrain node/a --force", "undrain node --force a", "undrain --force a")]
    [InlineData("node remove a", "nodes remove a", "node delete a", "delete node a", "nodes rm a")]
    [InlineData("node weight a 5 --force", "nodes weight a 5 --force", "nodes weight --force a 5")]
    [InlineData("services", "service", "services list", "service list", "get svc")]
    [InlineData("services show web", "service show web", "get service web", "describe svc web", "get svc/web", "service web")]
    [InlineData("services show web --local", "service show --local web")]
    [InlineData("services add web --port 80", "service add web --port 80", "create service web --port 80")]
    [InlineData("groups show shop", "group show shop", "get group shop")]
    [InlineData("pools public", "pool public", "pools show public")]
    [InlineData("cluster", "member list", "get replicas", "cluster status", "cluster show")]
    [InlineData("addresses", "address list")]
    [InlineData("blocks", "block list", "blocks list")]
    [InlineData("blacklist", "bans", "blacklist list")]
    [InlineData("tokens revoke a", "token revoke a", "delete token a")]
    [InlineData("tokens create a node", "token add a node")]
    [InlineData("conntrack --top", "conntrack --top --state open")]
    [InlineData("status", "endpoint status")]
    [InlineData("conntrack --node a --state open", "connections --open --node a", "connection list --open --node a")]
    public async Task Run_AnotherSpelling_SendsTheSameRequests(string usual, params string[] others)
    {
        string[] expected = await RequestsAsync(usual);

        expected.Should().NotBeEmpty();
        foreach (string other in others)
            (await RequestsAsync(other)).Should().Equal(expected, other);
    }

    [Theory]
    [InlineData("nodes a drain b")]
    [InlineData("node dran a")]
    [InlineData("delete nodes")]
    [InlineData("delete services")]
    [InlineData("delete pool a")]
    [InlineData("get ban")]
    [InlineData("get services remove web")]
    [InlineData("get cluster hold")]
    [InlineData("cluster status release")]
    [InlineData("config show unstage")]
    [InlineData("config show --local unstage")]
    [InlineData("tokens show revoke a")]
    [InlineData("get nodes -o")]
    [InlineData("connections --open --follow")]
    public async Task Run_Nonsense_SendsNothing(string line) => (await RequestsAsync(line)).Should().BeEmpty();

    [Theory]
    [InlineData("nodes list", "nodes/list?open=true", 404, "no nodes")]
    [InlineData("nodes list", "nodes/list?open=true", 200, "node list")]
    [InlineData("nodes list", "nodes/list?open=true", 403, null)]
    [InlineData("nodes lost", "nodes/lost?open=true", 404, null)]
    [InlineData("pools list", "pools/list", 404, "no pools; [[pools]] in lb.toml defines them")]
    public async Task List_IsANameOnlyIfThereIsSuchAnItem(string line, string path, int status, string? first)
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync())
            .Answer("GET /api/v1/nodes?open=true", "{}").Answer("GET /api/v1/pools", "{}")
            .Answer($"GET /api/v1/{path}", $$"""{"id":"list","title":"No","status":{{status}}}""", status);

        GalectlRun run = await GalectlRun.OfAsync(["--api", replica.Url, .. line.Split(' ')]);

        (run.ExitCode, run.Lines is [string shown, ..] ? shown : null).Should().Be((first is null ? 1 : 0, first));
    }

    [Theory]
    [InlineData("--version", "version")]
    [InlineData("--help", "help")]
    [InlineData("node --help", "help node")]
    [InlineData("node drain --help", "help nodes drain")]
    [InlineData("services --help", "service -h")]
    [InlineData("backup --help", "snapshot save --help")]
    public async Task Run_AnotherSpelling_PrintsTheSame(string usual, string other) =>
        (await GalectlRun.OfAsync(other.Split(' '))).Should().Be(await GalectlRun.OfAsync(usual.Split(' ')) with { ExitCode = 0 });

    [Fact]
    public async Task Version_AsJson_IsADocument() =>
        (await GalectlRun.OfAsync("version", "-o", "json")).Output.Should().MatchRegex("""^\{"version":"\d[^"]+"\}$""");

    private static async Task<string[]> RequestsAsync(string line)
    {
        await using ReplicaDouble replica = await ReplicaDouble.StartAsync();
        await GalectlRun.OfAsync(["--api", replica.Url, .. line.Split(' ')]);
        return [.. replica.Received.Select(request => request.ToString())];
    }
}
