using GaleLb.E2E.Tests.Harness;
using Xunit.Abstractions;

namespace GaleLb.E2E.Tests;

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

    public static TheoryData<int> Parts => [.. Enumerable.Range(1, PartCount)];

    [RootTheory]
    [MemberData(nameof(Parts))]
    public Task Replicas_DuringFaults_DoNotKeepGrowing(int part) => SearchAsync(part, async (clients, random) =>
    {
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
}
