using System.Diagnostics;
using System.Runtime.CompilerServices;
using Xunit.Abstractions;

namespace GaleLb.E2E.Tests.Harness;

/// <summary>A cluster for searches, with the default election_timeout.</summary>
public class SearchFixture : ClusterFixture
{
    protected override ClusterShape Shape => ClusterShape.Faulty with { HasShortTimeouts = true };
}

/// <summary>Base of tests whose faults are drawn from <see cref="Campaign.Seed"/>.</summary>
/// <remarks>Each class needs the trait Category=Search: one that has other traits inherits none.</remarks>
public abstract class SearchTests(SearchFixture fixture, ITestOutputHelper output) : FaultTests(fixture, output)
{
    /// <summary>How long a fault lasts on average.</summary>
    protected static readonly TimeSpan FaultTime = TimeSpan.FromSeconds(1.5);

    /// <summary>Runs faults while clients write and read, and checks what the clients saw.</summary>
    /// <param name="part">Gives the parts of a search different schedules.</param>
    protected Task SearchAsync(int part, Func<WritingClients, Random, Task> faults, [CallerMemberName] string name = "") => ObserveAsync(
        async () =>
        {
            Output.WriteLine($"GALE_E2E_FAULT_SEED={Campaign.Seed}");
            try
            {
                await using var clients = await WritingClients.StartAsync(Cluster, Campaign.Seed + part, Clients);
                await faults(clients, new Random(Campaign.Seed + part));
                await EndAsync(clients);
            }
            catch (Exception error)
            {
                throw new InvalidOperationException($"With GALE_E2E_FAULT_SEED={Campaign.Seed}: {error.Message}", error);
            }
        },
        name);

    /// <summary>Injects one random fault after the other for the given time.</summary>
    protected async Task SufferRandomFaultsAsync(
        IReadOnlyList<Func<Task<ReplicaFault>>> kinds, TimeSpan time, WritingClients clients, Random random)
    {
        for (var watch = Stopwatch.StartNew(); watch.Elapsed < time;)
        {
            await SufferAsync(await kinds[random.Next(kinds.Count)](), FaultTime * (0.5 + random.NextDouble()), clients);
        }
    }
}
