using System.Text;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Configuration;

/// <summary>Tests pools with three replicas, which learn each other's addresses and gateways in their handshakes.</summary>
public sealed class PoolTests : BareReplicaTests
{
    /// <summary>Returns a request for an IPv4 address of the pool "public" for each key.</summary>
    internal static object Claims(params string[] keys) =>
        new { pools = "public", claims = keys.Select(key => new { key, family = "ipv4" }) };

    [RootFact]
    [Trait("Category", "Long")]
    public async Task Assignments_ThroughAllReplicasAtOnce_AreDistinctAndSurviveACrash()
    {
        await Command.SucceedAsync(
            "ip", ["-n", Topology.Replica(3).Name, .. "route add default nexthop via 10.98.1.253 nexthop via 10.98.1.254".Split(' ')]);
        await StartAsync();
        foreach (var (addresses, error) in new[]
        {
            ("10.98.1.2", "an address of replica 10.98.2.2:9090"), ("10.98.1.254", "a gateway of replica 10.98.2.3:9090"),
        })
        {
            using var refusal = await Replicas.Api(1).SendWithLeaderAsync(HttpMethod.Put, "/api/v1/config", Pool(addresses));
            (await refusal.Content.ReadAsStringAsync()).Should().Contain($"{addresses} is {error}");
        }

        await Replicas.Api(1).WriteAsync(HttpMethod.Put, "/api/v1/config", Pool("10.98.9.0/29"));
        var assigned = await ClaimAsync(shift: 0);
        assigned.Should().BeEquivalentTo(Enumerable.Range(1, 6).Select(host => $"10.98.9.{host}"));
        Replicas.KillAll();
        await StartAsync();

        (await ClaimAsync(shift: 1)).Should().Equal(assigned);
        (await Command.InAsync(Topology.Replica(2), Repository.Binary("galectl"), "pools", "public")).Output.Should()
            .MatchRegex(@"public +ipv4 +6 +6 +0 +10.98.9.0/29").And.MatchRegex($@"{assigned[0]} +group-1 +default/web");

        static byte[] Pool(string addresses) =>
            Encoding.UTF8.GetBytes($"services = []\n[[pools]]\nname = 'public'\naddresses = ['{addresses}']\n");
    }

    /// <summary>Lets three groups claim two addresses each, through different replicas.</summary>
    private async Task<string[]> ClaimAsync(int shift)
    {
        var answers = await Task.WhenAll(Enumerable.Range(1, 3).Select(group => Replicas.Api(((group + shift) % 3) + 1)
            .WriteAsync(HttpMethod.Put, $"/api/v1/groups/group-{group}/addresses", Claims("default/web", "default/db"))));
        return [.. answers.SelectMany(a => a.GetProperty("addresses").EnumerateArray()).Select(a => $"{a.GetProperty("address")}")];
    }

    private async Task StartAsync()
    {
        foreach (var replica in Cluster.AllReplicas)
        {
            await Replicas.RestartAsync(replica, ["GALE_ENFORCE_SINGLE_CONFIGURATION=true"]);
        }

        await Replicas.AgreeAsync(1, 2, 3);
        await Eventually.HoldsAsync("the cluster has the newest state version", async () =>
            (await Replicas.Api(1).GetAsync("/api/v1/state")).GetProperty("state_version").GetInt32() >= 7);
    }
}
