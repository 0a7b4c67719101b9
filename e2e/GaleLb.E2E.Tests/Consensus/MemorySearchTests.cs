using GaleLb.E2E.Tests.Harness;
using Xunit.Abstractions;

namespace GaleLb.E2E.Tests.Consensus;

/// <summary>A cluster with TLS and lease_reads, and the memory that its replicas had after each part of the search.</summary>
public sealed class MemorySearchFixture : TlsSearchFixture
{
    public Dictionary<int, List<long>> Bytes { get; } = Cluster.AllReplicas.ToDictionary(replica => replica, _ => new List<long>());

    protected override string[] Settings => ["GALE_LEASE_READS=true"];
}

/// <summary>Watches the memory of replicas during writes, reads and random faults that end no process.</summary>
/// <remarks>It takes GALE_E2E_MEMORY_MINUTES, in equal parts, so that the test run does not count as hung.</remarks>
[Trait(ParallelTestFramework.First, "")]
[Trait("Category", "Search")]
public sealed class MemorySearchTests(MemorySearchFixture fixture, ITestOutputHelper output)
    : SearchTests(fixture, output), IClassFixture<MemorySearchFixture>
{
    private const int PartCount = 9;

    /// <summary>More than the events and the idempotency keys that a replica keeps.</summary>
    private const int FillingWrites = 12_000;

    public static TheoryData<int> Parts => [.. Enumerable.Range(1, PartCount)];

    [RootTheory]
    [MemberData(nameof(Parts))]
    public Task Replicas_DuringFaults_DoNotKeepGrowing(int part) => SearchAsync(part, async (clients, random) =>
    {
        if (fixture.Bytes[1].Count == 0)
        {
            await FillHistoryAsync();
        }

        var time = TimeSpan.FromMinutes(Campaign.Setting("GALE_E2E_MEMORY_MINUTES", 30)) / PartCount;
        await SufferRandomFaultsAsync(new ReplicaFaults(Cluster, random).Survived, time, clients, random);

        foreach (var (replica, bytes) in fixture.Bytes)
        {
            var use = ProcessUse.Of($"lb-{replica}", Cluster.Replica(replica));
            Output.WriteLine($"{use}");
            bytes.Add(use.MemoryBytes);
            use.IsWithinLimits.Should().BeTrue("{0} is too much", use);
            (bytes.Count == PartCount && ProcessUse.KeepsGrowing(bytes))
                .Should().BeFalse("lb-{0} had {1} MB", replica, string.Join(", ", bytes.Select(sample => sample >> 20)));
        }
    });

    /// <summary>During faults, clients on a slow machine would take most of the search for this, and it would look like a leak.</summary>
    private async Task FillHistoryAsync()
    {
        // No part has this seed, so no other client uses these ranges.
        await using var writers = await WritingClients.StartAsync(Cluster, Campaign.Seed, clients: 0);
        ParallelOptions together = new() { MaxDegreeOfParallelism = 32 };
        await Parallel.ForAsync(0, FillingWrites, together, async (_, _) => await writers.WriteAsync("filler", replica: 1));
        writers.Acknowledged.Should().BeGreaterThan(10_000);
    }
}
