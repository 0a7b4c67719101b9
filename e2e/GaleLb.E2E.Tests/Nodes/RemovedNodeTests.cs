using System.Net;
using System.Net.Http.Json;
using System.Text;
using System.Text.Json;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Nodes;

[Collection(nameof(ChangingDefinitionsFixture))]
public sealed class RemovedNodeTests(ChangingDefinitionsFixture fixture) : ClusterTests(fixture)
{
    [RootFact]
    public Task Apply_RenamesAndThenRemovesANode_KeepsItsConnectionsUntilTheyAreEnded() => ObserveAsync(async () =>
    {
        using var server = Daemon.Start(
            Topology.Node(4), Path.Combine(Lane.Directory, "removed-node.log"), Repository.Script("servers/http_node.py"), "node-4",
            $"{Topology.NodeAddress(4)}", $"{Topology.ClientsPort}");
        await Cluster.WaitForServerAsync(4, new IPEndPoint(Topology.NodeAddress(4), Topology.ClientsPort));
        var file = await Cluster.Api(1).GetTextAsync("/api/v1/config/export");
        var renamed = file.Replace($"name = \"{Cluster.Service}\"", "name = \"www\"", StringComparison.Ordinal);
        var idle = Node("idle") + "port = 9\nweight = 0\n";
        await ApplyAsync(file + Node("old"));
        await Cluster.WaitForRoutableAsync(4, Cluster.AllReplicas);
        await using var held = new HeldConnections(pause: TimeSpan.FromMilliseconds(500));
        await held.OpenAsync(80, Cluster.AllReplicas);
        await using var load = ClientRequests.LoadThrough(TimeSpan.FromMilliseconds(50), Cluster.AllReplicas);

        await ApplyAsync(renamed + Node("new") + idle);
        await held.EachAnswersAsync();
        await ApplyAsync(renamed);

        // The surveys that find the idle node unused have looked at the other one too.
        await Eventually.HoldsAsync("only the place with connections is left", async () =>
            (await Cluster.Api(1).GetAsync("/api/v1/state")).GetProperty("lingering_places").EnumerateArray()
                .Select(place => place.GetProperty("node").GetString()).SequenceEqual(["new"]));
        (await load.StopAsync()).Should().NotBeEmpty().And.OnlyContain(answer => answer.Failure == null);
        await held.EachAnswersAsync();
        held.Open.Should().HaveCount(80);

        using var ended = await Cluster.Api(2).SendAsync(HttpMethod.Delete, "/api/v1/connections?node=new");
        ended.StatusCode.Should().Be(HttpStatusCode.OK);
        await held.EachAnswersAsync();
        (await held.StopAsync()).Should().OnlyContain(connection => connection.Failure == null == (connection.Node != "node-4"));
    });

    private static string Node(string name) => $"\n[[nodes]]\nname = '{name}'\nip = '{Topology.NodeAddress(4)}'\n";

    private async Task ApplyAsync(string file)
    {
        foreach (var query in new[] { "dry_run=true", "wait=applied&timeout=30s" })
        {
            using var response = await Cluster.Api(1).SendWithLeaderAsync(
                HttpMethod.Put, $"/api/v1/config?{query}", Encoding.UTF8.GetBytes(file));
            response.IsSuccessStatusCode.Should().BeTrue(await response.Content.ReadAsStringAsync());
            (await response.Content.ReadFromJsonAsync<JsonElement>()).GetProperty("report").GetProperty("ending").GetRawText()
                .Should().Be("[]");
        }
    }
}
