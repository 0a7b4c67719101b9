using System.Net;
using System.Text;
using GaleLb.E2E.Tests.Configuration;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Dashboard;

/// <summary>A cluster that keeps its leader while a browser starts.</summary>
public sealed class DashboardFixture : ClusterFixture
{
    protected override string[] Settings => ["GALE_ELECTION_TIMEOUT=2s"];
}

/// <summary>Tests the dashboard in a browser with a running cluster.</summary>
public sealed class DashboardTests(DashboardFixture fixture) : ClusterTests(fixture), IClassFixture<DashboardFixture>
{
    /// <summary>Text that would run as a script if the page inserted it as markup.</summary>
    private const string Hostile = "<img src=x onerror=\"document.title='markup'\">";

    /// <summary>A property name that every JavaScript object has.</summary>
    private const string HostileName = "__proto__";

    [BrowserFact]
    public Task Views_OfACluster_ShowIt() => BrowseAsync(Cluster.AllReplicas, async page =>
    {
        await page.SeesAsync("10.98.2.3:9090", "table");
        await page.SeesAsync("node-1 33", ".shares");
        await page.SeesAsync("3 of 3 routable", ".states .good");
        await page.SeesAsync("through all 3 replicas", "h2");

        await page.GoAsync("Nodes");
        await page.SeesAsync("node-3", "[role=row]");
        await page.ClickAsync("node-3", "[role=row] button");
        await page.SeesAsync("10.98.2.13, port 8080", "dialog");
        await page.SeesAsync("0 open", "dialog");
        await page.ClickAsync("Close", "dialog button");

        await page.GoAsync("Events");
        await page.ClickAsync("node routable node-2", "[role=row] a");
        await page.SeesAsync("Changed by this entry", ".inspector");
        await page.SeesAsync("probing", ".inspector td");
        await page.SeesAsync("node-2 routable", ".inspector li");

        await page.GoAsync("Packets");
        await page.TypeAsync("client", "10.98.1.100");
        await page.TypeAsync("service", "10.98.1.1:8080");
        await page.ClickAsync("Explain", "button");
        await page.SeesAsync("node node-", ".route");
        await page.ClickAsync("Start", "button");
        await page.SeesAsync("Stop", "button");
        await using (ClientRequests.LoadThrough(1))
        {
            await page.SeesAsync("10.98.1.100", ".trace td");
        }

        await page.ClickAsync("Stop", "button");
    });

    [BrowserFact]
    [Trait("Category", "Long")]
    public Task Pools_ShowTheirUseAndWhoHasTheirAddresses() => BrowseAsync(Cluster.AllReplicas, async page =>
    {
        var api = Cluster.Api(1);
        var file = await api.GetTextAsync("/api/v1/config/export");
        await page.GoAsync("Pools");
        await page.SeesAsync("There is no pool", "p");

        await api.WriteAsync(HttpMethod.Put, "/api/v1/config", Encoding.UTF8.GetBytes(
            file + "[[pools]]\nname = 'public'\naddresses = ['10.98.9.1-10.98.9.2', 'fd98:9::/64']\n"));
        await api.WriteAsync(HttpMethod.Put, "/api/v1/groups/prod/addresses", PoolTests.Claims(Hostile, "default/web"));
        await page.SeesAsync("1.8e19", "td");
        await page.SeesAsync("0", "td .badge.bad");
        await page.ClickAsync("public", "td a");
        await page.SeesAsync(Hostile, "td");
        await page.TypeAsync("search", "nothing");
        await page.SeesAsync("No assignment matches", "p");

        await api.WriteAsync(HttpMethod.Delete, "/api/v1/groups/prod");
        await api.WriteAsync(HttpMethod.Put, "/api/v1/config", Encoding.UTF8.GetBytes(file));
    });

    [BrowserFact]
    public Task Drain_ShowsWhatItMovesBeforeItDoes() => BrowseAsync(Cluster.AllReplicas, async page =>
    {
        await page.GoAsync("Nodes");
        await page.ClickAsync("node-1", "[role=row] button");
        await page.ClickAsync("Drain…", "dialog button");
        await page.EnterLocalTokenAsync(1);
        await page.SeesAsync("% of new connections move to node-", "dialog .preview");
        (await Cluster.Api(1).NodeAsync("node-1"))!.State.Should().Be("routable");

        await page.ClickAsync("Apply", "dialog button");

        await page.SeesAsync("Committed at log index", "dialog");
        await page.SeesAsync("in use 10.98.2.3:9090", "dialog li");
        await page.ClickAsync("Close", "dialog button");
        await page.SeesAsync("draining", "[role=row]");
        await page.GoAsync("Overview");
        await page.SeesAsync("2 of 3 routable, 1 draining", ".states .warn");
        (await Cluster.Api(1).RingAsync(Cluster.Service)).Should().NotContainKey("node-1");
        await Cluster.Api(1).WriteAsync(HttpMethod.Post, "/api/v1/nodes/node-1/undrain");
    });

    [BrowserFact]
    public Task Service_ShowsItsNodesAndEndsItsConnections() => BrowseAsync(Cluster.AllReplicas, async page =>
    {
        await using var held = new HeldConnections(TimeSpan.FromMilliseconds(200));
        await held.OpenAsync(6, Cluster.AllReplicas);
        await page.ClickAsync(Cluster.Service, ".service a");
        await page.SeesAsync("open connections: 6", "h2");
        await page.SeesAsync("Refused clients", ".totals");
        await page.SeesAsync("routable 3", ".filters a");
        await page.TypeAsync("search", "NODE-2");
        await page.SeesAsync("node-2", "tbody tr:only-child");

        await page.GoAsync("Connections");
        await page.SeesAsync("10.98.1.100", "td");
        await page.ClickAsync("End…", "td button");
        await page.EnterLocalTokenAsync(1);
        await page.SeesAsync("Open connections: 6.", "dialog");
        held.Open.Should().HaveCount(6);
        await page.ClickAsync("End them", "dialog button");

        await page.SeesAsync("Ended connections: 6.", "dialog");
        await held.EachAnswersAsync();
        held.Open.Should().BeEmpty();
    });

    [BrowserFact]
    public Task Leader_Killed_PageGoesOnWithAnotherReplica() => ObserveAsync(async () =>
    {
        await using var browser = await Browser.StartAsync();
        var leader = await Cluster.WaitForLeaderAsync(Cluster.AllReplicas);
        var others = Cluster.AllReplicas.Remove(leader);
        using var relay = await ApiRelay.StartAsync([leader, .. others]);
        using var single = await ApiRelay.StartAsync(leader);
        await using var page = await browser.OpenAsync(relay.Url);
        await using var lost = await browser.OpenAsync(single.Url);
        await page.SeesAsync($"10.98.2.{leader}:9090 leads", ".connection");
        await lost.SeesAsync($"10.98.2.{leader}:9090 leads", ".connection");

        Cluster.Replica(leader).Kill();

        await page.SeesAsync($"Replica 10.98.2.{leader}:9090 does not answer.", ".findings");
        await page.SeesAsync($"without 10.98.2.{leader}:9090, which does not answer", "h2");
        await page.SeesAsync($"10.98.2.{others[0]}:9090", ".connection");
        await lost.SeesAsync("What you see is its last state.", "[role=alert]");
        await lost.SeesAsync($"10.98.2.{others[0]}:9090", "[role=alert]");
        Cluster.StartReplica(leader);
        await lost.SeesAsync($"10.98.2.{leader}:9090 follows", ".connection");
        page.Errors.Concat(lost.Errors).Should().BeEmpty();
    });

    [BrowserFact]
    public Task TextOfOthers_StaysText() => ObserveAsync(async () =>
    {
        const int spare = 4;
        var config = Path.Combine(Cluster.Directory, "hostile.toml");
        await File.WriteAllTextAsync(
            config, (await Cluster.NodeConfigAsync(spare)).Replace($"\"node-{spare}\"", $"\"{HostileName}\"", StringComparison.Ordinal));
        using var service = Daemon.Start(
            Topology.Node(spare), Path.Combine(Cluster.Directory, "hostile-http.log"), Repository.Script("servers/http_node.py"),
            HostileName, $"{Topology.NodeAddress(spare)}", "8080");
        await Cluster.WaitForServerAsync(spare, new IPEndPoint(Topology.NodeAddress(spare), Topology.ClientsPort));
        using var node = Daemon.Start(
            Topology.Node(spare), Path.Combine(Cluster.Directory, "hostile.log"), Cluster.Binary("gale-node"), "--config", config);
        await Cluster.WaitForRoutableAsync(Cluster.Shape.Nodes.Length + 1, Cluster.AllReplicas);
        await Cluster.Api(1).WriteAsync(HttpMethod.Post, "/api/v1/blacklist", new { node = HostileName, reason = Hostile });

        await BrowseOnAsync(Cluster.AllReplicas, async page =>
        {
            await page.ClickAsync("note", ".notes summary");
            await page.SeesAsync($"node_failed, node {HostileName}", ".findings");
            await page.ClickAsync("degraded", ".states a");
            await page.SeesAsync("blacklisted for ", "td");
            await page.GoAsync("Nodes");
            await page.SeesAsync(Hostile, "[role=row]");
            await page.ClickAsync(HostileName, "[role=row] button");
            await page.SeesAsync(Hostile, "dialog");
            await page.ClickAsync("Close", "dialog button");
            await page.GoAsync("Events");
            await page.SeesAsync(Hostile, "[role=row]");
            (await page.TitleAsync()).Should().Be("Events · GaleLB");
        });

        node.Kill();
        await Cluster.Api(1).WriteAsync(HttpMethod.Delete, $"/api/v1/blacklist/{HostileName}");
        // Until then, its last heartbeat would register it again.
        await Eventually.HoldsAsync("the node is down", async () => (await Cluster.Api(1).NodeAsync(HostileName))?.State == "down");
        await Cluster.Api(1).WriteAsync(HttpMethod.Delete, $"/api/v1/nodes/{HostileName}");
    });

    private Task BrowseAsync(IEnumerable<int> through, Func<DashboardPage, Task> test) => ObserveAsync(() => BrowseOnAsync(through, test));

    /// <summary>
    /// Runs a test with an open page, which must not report an error. If the test fails, a picture is kept with the logs.
    /// </summary>
    private async Task BrowseOnAsync(IEnumerable<int> through, Func<DashboardPage, Task> test)
    {
        await using var browser = await Browser.StartAsync();
        using var relay = await ApiRelay.StartAsync([.. through]);
        await using var page = await browser.OpenAsync(relay.Url);
        try
        {
            await test(page);
            page.Errors.Should().BeEmpty();
        }
        catch
        {
            await page.PictureAsync(Path.Combine(Cluster.Directory, "dashboard.png"));
            throw;
        }
    }
}
