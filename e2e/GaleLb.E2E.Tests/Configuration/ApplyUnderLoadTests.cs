using System.Net.Http.Json;
using System.Text;
using System.Text.Json;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Configuration;

[Trait("Category", "Long")]
public sealed class ApplyUnderLoadTests(ClusterFixture fixture) : ClusterTests(fixture), IClassFixture<ClusterFixture>
{
    /// <summary>The node has weight 0, so that all connections go to the others.</summary>
    [RootFact]
    public async Task Apply_AddsAndRemovesANode200Times_CostsNoConnectionAndReachesAllKernels()
    {
        var without = await Cluster.Api(1).GetTextAsync("/api/v1/config/export");
        var extended = $"{without}\n[[nodes]]\nname = 'extra'\nip = '{Topology.NodeAddress(4)}'\nweight = 0\n";
        await using var held = new HeldConnections(pause: TimeSpan.FromMilliseconds(500));
        await held.OpenAsync(200, Cluster.AllReplicas);
        await using var load = ClientRequests.LoadThrough(TimeSpan.FromMilliseconds(10), Cluster.AllReplicas);

        for (var round = 0; round < 200; round++)
        {
            var answer = await PutAsync((round % 3) + 1, "wait=applied&timeout=30s", round % 2 == 0 ? extended : without);

            answer.GetProperty("report").GetProperty("changes").GetArrayLength().Should().Be(1);
            answer.GetProperty("missing").GetArrayLength().Should().Be(0);
            foreach (var replica in Cluster.AllReplicas)
            {
                (await Cluster.Api(replica).GetAsync("/api/v1/status")).GetProperty("data_plane").GetProperty("applied_index").GetInt64()
                    .Should().BeGreaterThanOrEqualTo(answer.GetProperty("index").GetInt64());
            }
        }

        (await load.StopAsync()).Should().NotBeEmpty().And.OnlyContain(answer => answer.Failure == null);
        (await PutAsync(1, "dry_run=true", "services = []")).GetProperty("report").GetProperty("ending").EnumerateArray()
            .Sum(ending => ending.GetProperty("connections").GetInt32()).Should().BeInRange(60, 200, "a third goes through this replica");
        await held.EachAnswersAsync();
        (await held.StopAsync()).Should().HaveCount(200).And.OnlyContain(connection => connection.Failure == null);
    }

    private async Task<JsonElement> PutAsync(int replica, string query, string file)
    {
        using var response = await Cluster.Api(replica).SendWithLeaderAsync(
            HttpMethod.Put, $"/api/v1/config?{query}", Encoding.UTF8.GetBytes(file));
        response.IsSuccessStatusCode.Should().BeTrue(await response.Content.ReadAsStringAsync());
        return await response.Content.ReadFromJsonAsync<JsonElement>();
    }
}
