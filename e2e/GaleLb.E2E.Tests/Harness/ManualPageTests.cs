using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;

namespace GaleLb.E2E.Tests.Harness;

/// <summary>Base of tests that follow a page of the manual, in a cluster with failover = "arp" and under traffic.</summary>
public abstract class ManualPageTests(ClusterFixture fixture) : ClusterTests(fixture)
{
    private const int Held = 12;

    protected virtual ImmutableArray<IPEndPoint> Services =>
        [.. MovingAddresses.Services.Where(service => service.AddressFamily == AddressFamily.InterNetwork)];

    protected static IReadOnlyList<int> All => Cluster.AllReplicas;

    protected static IReadOnlyList<int> AllButTheFirst => Cluster.AllReplicas.RemoveAt(0);

    protected Task WaitForAnswersAsync() => Task.WhenAll(
        Services.Select(service => Eventually.HoldsAsync($"{service} answers", () => ClientRequests.IsAnsweredAsync(service.Address))));

    /// <summary>Runs steps of which the page says that clients notice nothing: no connection ends, and no new one fails.</summary>
    /// <remarks>The same connections stay open during all steps. They and new ones must get answers after each.</remarks>
    protected async Task UnnoticedAsync(params IEnumerable<Func<Task>> steps)
    {
        await WaitForAnswersAsync();
        await using var held = new HeldConnections(TimeSpan.FromMilliseconds(500));
        await held.OpenAsync(Held, Services);
        await using var opened = StartLoad();
        foreach (var step in steps)
        {
            await step();
            await held.EachAnswersAsync();
            await opened.ContinueAsync(Services.Length);
        }

        (await held.StopAsync()).Where(connection => connection.Failure is not null).Should().BeEmpty();
        (await opened.StopAsync()).Where(answer => answer.Failure is not null).Should().BeEmpty();
    }

    /// <summary>Runs steps during which clients may get no answer, and waits until they get answers again.</summary>
    protected async Task InterruptedAsync(Func<Task> steps)
    {
        await using var opened = StartLoad(TimeSpan.FromSeconds(2));
        await steps();
        await WaitForAnswersAsync();
    }

    /// <summary>Returns what operators have decided, and which node has which share of the slots.</summary>
    protected async Task<string> DecisionsAsync(int replica)
    {
        var api = Cluster.Api(replica);
        async Task<string> ListAsync(string what, params string[] fields) => string.Join(
            "; ",
            (await api.GetAsync($"/api/v1/{what}")).GetProperty(what).EnumerateArray()
                .Select(item => string.Join(' ', fields.Select(field => item.GetProperty(field)))));
        var seed = (await api.GetAsync("/api/v1/state")).GetProperty("hash_seed");
        return $"{await ListAsync("services", "name", "port")} | {await ListAsync("nodes", "id", "weight", "state")} | "
            + $"{await ListAsync("blocks", "cidr")} | {await ListAsync("blacklist", "node")} | {seed}";
    }

    protected Task WaitForDecisionsAsync(string expected) => Task.WhenAll(All.Select(replica => Eventually.HoldsAsync(
        $"lb-{replica} is ready with {expected}",
        async () => await DecisionsAsync(replica) is var found && found == expected
            ? await Cluster.Api(replica).IsReadyAsync()
            : throw new IOException(found))));

    /// <summary>Waits until all replicas are voters, and each has its source addresses.</summary>
    protected async Task WaitForVotersAsync()
    {
        await Eventually.HoldsAsync("all replicas vote", async () =>
            (await Cluster.Api(1).GetAsync("/api/v1/cluster")).GetProperty("members").EnumerateArray()
                .Count(m => m.GetProperty("role").GetString() is "voter" or "leader" && m.GetProperty("reachable").GetBoolean())
                == All.Count);
        await Cluster.WaitForSourcesAsync(All);
    }

    private Load StartLoad(TimeSpan? timeout = null) => new(
        new ServiceClient((to, cancellation) => Topology.Client.ConnectAsync(to, cancellation), timeout ?? Eventually.Patience),
        TimeSpan.FromMilliseconds(100), Services);
}
