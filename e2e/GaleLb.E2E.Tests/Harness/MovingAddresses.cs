using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;

namespace GaleLb.E2E.Tests.Harness;

/// <summary>The addresses of a cluster with failover = "arp".</summary>
/// <remarks>A lease lasts 500 ms. On a busy machine, an address can therefore move at any time because its holder was silent.</remarks>
public static class MovingAddresses
{
    private static readonly AddressFamily[] Families = [AddressFamily.InterNetwork, AddressFamily.InterNetworkV6];

    /// <summary>Three service addresses of each IP version.</summary>
    public static readonly ImmutableArray<IPAddress> All =
        [.. from family in Families from host in new[] { 50, 51, 52 } select Topology.Address(1, host, family)];

    public static readonly ImmutableArray<IPEndPoint> Services = [.. All.Select(address => new IPEndPoint(address, Topology.ClientsPort))];

    /// <summary>Gives each replica one service address of each IP version.</summary>
    public static Task SpreadAddressesAsync(this Cluster cluster) =>
        Task.WhenAll(All.Select((address, i) => cluster.MoveAsync(address, Cluster.AllReplicas[i % Cluster.AllReplicas.Length])));

    /// <summary>Asks for a move until the replica has the address.</summary>
    public static Task MoveAsync(this Cluster cluster, IPAddress address, int to) =>
        Eventually.HoldsAsync($"{address} has moved to lb-{to}", async () =>
        {
            await cluster.Api(to).CatchUpAsync();
            if ((await cluster.Api(to).HoldersAsync()).GetValueOrDefault(address) == to)
            {
                return true;
            }

            string[] token = cluster.Shape.IsSecured ? ["--token-file", cluster.Credentials.WriteTokenFile] : [];
            await Command.InAsync(
                Topology.Replica(to), Repository.Binary("galectl"),
                ["addresses", "move", $"{address}", $"{Topology.PrivateAddress(to)}", .. token]);
            return false;
        });

    /// <summary>Waits until others have all addresses of a replica, and the client gets answers from each service address.</summary>
    public static async Task WaitForTakeoverAsync(this Cluster cluster, int from)
    {
        var other = cluster.Api(Cluster.AllReplicas.Remove(from)[0]);
        await Eventually.HoldsAsync($"lb-{from} has no address", async () => !(await other.HoldersAsync()).ContainsValue(from));
        await WaitForAnswersAsync();
    }

    public static Task WaitForAnswersAsync() => Task.WhenAll(
        All.Select(address => Eventually.HoldsAsync($"{address} answers", () => ClientRequests.IsAnsweredAsync(address))));

    /// <summary>Waits until each given replica has its own source addresses. It gets them only after all copies of connections.</summary>
    public static Task WaitForSourcesAsync(this Cluster cluster, IReadOnlyList<int> replicas) =>
        Eventually.HoldsAsync($"replicas {string.Join(", ", replicas)} have their source addresses", async () =>
        {
            await cluster.Api(replicas[0]).CatchUpAsync();
            var holders = await cluster.Api(replicas[0]).HoldersAsync();
            return replicas.All(n => Families.All(family => holders.GetValueOrDefault(Topology.Address(2, 50 + n, family)) == n));
        });
}
