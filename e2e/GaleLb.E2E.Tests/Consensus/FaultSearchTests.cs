using GaleLb.E2E.Tests.Harness;
using Xunit.Abstractions;

namespace GaleLb.E2E.Tests.Consensus;

/// <summary>The checks of <see cref="ConsensusFaultTests"/> during every kind of fault, and during random ones.</summary>
/// <remarks>GALE_E2E_FAULT_SECONDS is the time for random faults. GALE_E2E_FAULT_ROUNDS=N injects each severe fault N times.</remarks>
public abstract class FaultSearch(SearchFixture fixture, ITestOutputHelper output) : SearchTests(fixture, output)
{
    [RootFact]
    public Task Writes_DuringEachFault_AreLinearizableAndNoneIsLost() => SearchAsync(0, async (clients, random) =>
    {
        var kinds = new ReplicaFaults(Cluster, random).Kinds;
        foreach (var kind in kinds)
        {
            await SufferAsync(await kind(), FaultTime, clients);
        }

        await SufferRandomFaultsAsync(kinds, TimeSpan.FromSeconds(Campaign.Setting("GALE_E2E_FAULT_SECONDS", 180)), clients, random);
    });

    [RootTheory]
    [InlineData("one is killed", 10)]
    [InlineData("all are killed", 40)]
    [InlineData("two are killed while the third lags", 70)]
    [InlineData("two are killed while the third lags, and one loses its disk", 100)]
    [InlineData("disks are full", 130)]
    [InlineData("a log is damaged", 160)]
    [InlineData("one misses 60 MB", 190)]
    public async Task Writes_DuringSevereFaults_AreLinearizableAndNoneIsLost(string kind, int part)
    {
        const int RoundsACheck = 20;
        foreach (var rounds in Enumerable.Range(0, (int)Campaign.Setting("GALE_E2E_FAULT_ROUNDS", 1)).Chunk(RoundsACheck))
        {
            await SearchAsync(part++, async (clients, random) =>
            {
                var next = new SevereFaults(Cluster, clients, random).Kinds[kind];
                foreach (var _ in rounds)
                {
                    await SufferAsync(await next(), FaultTime * random.NextDouble(), clients);
                }
            });
        }
    }
}

/// <summary>The search with default settings.</summary>
[Trait("Category", "Faults")]
[Trait("Category", "Search")]
public sealed class FaultSearchTests(SearchFixture fixture, ITestOutputHelper output)
    : FaultSearch(fixture, output), IClassFixture<SearchFixture>;

public sealed class LeaseReadSearchFixture : SearchFixture
{
    protected override string[] Settings => ["GALE_LEASE_READS=true"];
}

/// <summary>The search while the leader answers reads without asking the others.</summary>
[Trait("Category", "Search")]
public sealed class LeaseReadSearchTests(LeaseReadSearchFixture fixture, ITestOutputHelper output)
    : FaultSearch(fixture, output), IClassFixture<LeaseReadSearchFixture>;

public class TlsSearchFixture : SearchFixture
{
    protected override ClusterShape Shape => base.Shape with { IsSecured = true };
}

/// <summary>The search with mutual TLS and tokens.</summary>
[Trait("Category", "Search")]
public sealed class TlsSearchTests(TlsSearchFixture fixture, ITestOutputHelper output)
    : FaultSearch(fixture, output), IClassFixture<TlsSearchFixture>;
