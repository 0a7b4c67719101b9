using System.Net;

namespace GaleLb.E2E.Tests.Harness;

/// <summary>Connections are certain to outlive their replica only when the others have their copies.</summary>
public static class CopiedConnections
{
    /// <summary>
    /// Opens connections until the replicas have copies of this number, and returns their names. Others may end before they are copied: a
    /// busy machine can make an address move at any time.
    /// </summary>
    public static async Task<IReadOnlyList<string>> OpenCopiedAsync(
        this HeldConnections held, int count, IReadOnlyList<IPEndPoint> services, Cluster cluster, IReadOnlyList<int> on)
    {
        IReadOnlyList<string> copied = [];
        await Eventually.HoldsAsync($"{count} connections are open and copied", async () =>
        {
            await held.OpenAsync(count - held.Open.Count, TimeSpan.Zero, services);
            copied = await cluster.WaitForCopiesAsync(() => held.Open, on);
            return copied.Count >= count;
        });
        return copied;
    }

    /// <summary>Waits until the kernel of each given replica has all connections that are open, and returns their names.</summary>
    public static async Task<IReadOnlyList<string>> WaitForCopiesAsync(
        this Cluster cluster, Func<IReadOnlyList<string>> open, IReadOnlyList<int> on)
    {
        IReadOnlyList<string> names = [];
        await Eventually.HoldsAsync($"replicas {string.Join(", ", on)} have copies of all connections", async () =>
        {
            names = open();
            return await cluster.HasCopiesAsync(names, on);
        });
        return names;
    }

    /// <summary>Whether the kernel of each given replica has the connections with these names.</summary>
    public static async Task<bool> HasCopiesAsync(this Cluster cluster, IReadOnlyList<string> names, IReadOnlyList<int> on) =>
        (await Task.WhenAll(on.Select(replica => ListAsync(cluster.Api(replica))))).All(listed => listed.IsSupersetOf(names));

    /// <summary>Sends a last request on each connection, and asserts that those with the given names have not failed.</summary>
    public static async Task ShouldContinueAsync(this HeldConnections held, IReadOnlyList<string> names)
    {
        var all = await held.StopAsync();
        all.Where(c => names.Contains(c.Name)).Should().HaveCount(names.Count).And.OnlyContain(c => c.Failure == null);
        all.Should().NotContain(c => c.Failure != null && c.Failure.StartsWith(HeldConnections.Misrouted, StringComparison.Ordinal));
    }

    public static async Task<HashSet<string>> ListAsync(ReplicaApi api) =>
        [.. (await api.GetAsync("/api/v1/connections?limit=100000")).GetProperty("connections").EnumerateArray()
            .Select(c => $"{c.GetProperty("protocol")} {c.GetProperty("client")} {c.GetProperty("service")}")];
}
