using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Partitions;

/// <summary>The fixed cases of <see cref="PartitionTests"/>. Each has a class of its own, so that they run side by side.</summary>
public abstract class FixedPartitionTests(string name)
{
    /// <summary>So many requests in a row outlast the checks that could still take a node out.</summary>
    private const int Requests = 100;

    [RoutingFact]
    public async Task Clients_WhileTheLinksAreDown_AreServedIfABalancerCanAndHealthAgrees()
    {
        var set = FaultSets.Select(name).Single();
        await using var site = await PartitionSite.StartAsync(set.Variant);
        try
        {
            await site.WaitForFirstStateAsync(Requests / 2);
            await site.ApplyAsync(set);
            await using var clients = site.StartClients();
            await (set.CanServe ? WaitForServiceAsync(site, set, clients) : WaitForOutageAsync(clients));
        }
        catch (Exception error)
        {
            throw new InvalidOperationException($"{set}: {error.Message}\nKept in {await site.KeepAsync(set, error)}", error);
        }
    }

    private static async Task WaitForServiceAsync(PartitionSite site, FaultSet set, Load clients)
    {
        await Eventually.HoldsAsync("all new clients are served", () => Task.FromResult(AreServed()));
        await Eventually.HoldsAsync("they still are, and no replica that reaches a holder says that they fail", async () =>
        {
            var placement = await site.ReadPlacementAsync();
            return !(await PartitionSite.AskHealthAsync()).Any(health => health.IsFalseAlarm(set, placement)) && AreServed();
        });

        bool AreServed() => PartitionSite.ServedInARow(clients, DateTime.MinValue) >= Requests;
    }

    private static async Task WaitForOutageAsync(Load clients)
    {
        await Eventually.HoldsAsync("all new clients fail", () =>
            Task.FromResult(clients.Answers.Reverse().TakeWhile(answer => answer.Failure is not null).Count() >= Requests));
        await Eventually.HoldsAsync("no replica says that clients are served", async () =>
            !(await PartitionSite.AskHealthAsync()).Any(health => health.SaysServed));
    }
}

/// <summary>The leader reaches only the witness.</summary>
public sealed class FixedPartitionTestsWitness() : FixedPartitionTests("witness-arp:12+1N");

/// <summary>Only replica 2 reaches the nodes, and it does not reach the leader.</summary>
public sealed class FixedPartitionTestsLeader() : FixedPartitionTests("arp:12+1N+3N");

/// <summary>Only a minority reaches the static nodes.</summary>
public sealed class FixedPartitionTestsStatic() : FixedPartitionTests("static:2N+3N");

/// <summary>No replica has a BGP session.</summary>
public sealed class FixedPartitionTestsSessions() : FixedPartitionTests("bgp:1B+2B+3B");
