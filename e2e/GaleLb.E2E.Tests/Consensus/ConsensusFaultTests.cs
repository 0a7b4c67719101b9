using GaleLb.E2E.Tests.Harness;
using Xunit.Abstractions;

namespace GaleLb.E2E.Tests.Consensus;

/// <summary>
/// Sends write and read requests from several clients to all replicas during faults. The results must be linearizable, no acknowledged
/// write may be lost, and all replicas must end with the same table.
/// </summary>
/// <remarks>These are fixed scenarios. <see cref="FaultSearch"/> has all faults, and random ones.</remarks>
[Trait(ParallelTestFramework.First, "")]
public sealed class ConsensusFaultTests(FaultyClusterFixture fixture, ITestOutputHelper output)
    : FaultTests(fixture, output), IClassFixture<FaultyClusterFixture>
{
    private const int WalSegmentBytes = 16 << 20;

    [RootTheory]
    [InlineData("the leader is killed")]
    [InlineData("a follower is paused")]
    [InlineData("the leader is heard but hears nobody")]
    [InlineData("one follower is not heard by the leader")]
    [InlineData("the leader's disk stalls")]
    public Task Writes_DuringAFault_AreLinearizableAndNoneIsLost(string kind) =>
        RunAsync(_ => new ReplicaFaults(Cluster, new Random(5)).OfAsync(kind));

    [RootTheory]
    [InlineData("all are killed")]
    [InlineData("two are killed while the third lags, and one loses its disk")]
    [InlineData("a log is damaged")]
    public Task Writes_DuringASevereFault_AreLinearizableAndNoneIsLost(string kind) =>
        RunAsync(clients => new SevereFaults(Cluster, clients, new Random(5)).Kinds[kind]());

    [RootFact]
    public Task Leader_WithoutSpace_StepsDownAndGoesOnOnceThereIsSome() => ObserveAsync(async () =>
    {
        await using var clients = await WritingClients.StartAsync(Cluster, seed: 2, Clients);
        var full = await new ReplicaFaults(Cluster, new Random(2)).LeaderAsync();
        var told = Cluster.Replica(full).Log.Length;
        bool Said(string what) => Cluster.Replica(full).Log[told..].Contains(what, StringComparison.Ordinal);
        await Cluster.Disk(full).FillAsync(WalSegmentBytes / 2);

        // Write until the log needs its next segment, for which there is no space.
        var limit = DateTime.UtcNow + TimeSpan.FromMinutes(5);
        var others = Cluster.AllReplicas.Remove(full);
        await clients.FloodAsync(() => others[0], writers: 32, () => Said("The disk is full") || DateTime.UtcNow > limit);

        Said("The disk is full").Should().BeTrue("a segment is full and there is no space for another");
        var leader = await Cluster.WaitForLeaderAsync(others);
        others.Should().Contain(leader);
        await ProgressAsync(clients, "the others take writes");
        Cluster.Replica(full).IsRunning.Should().BeTrue("a full disk is no reason to stop forwarding");
        (await Cluster.Api(full).StatusAsync()).IsLeader.Should().BeFalse("it could not write what it is told");

        Cluster.Disk(full).Empty();
        await Eventually.HoldsAsync("it takes part again", () => Task.FromResult(Said("The disk has space again")));
        await EndAsync(clients);
    });

    /// <summary>Shows that the check can fail: local reads at an isolated replica return old data.</summary>
    [RootFact]
    public Task LocalReads_AtAReplicaCutOff_AreFoundOut() => ObserveAsync(async () =>
    {
        await using var clients = await WritingClients.StartAsync(Cluster, seed: 3, clients: 0, consistency: "local");
        var leader = await new ReplicaFaults(Cluster, new Random(3)).LeaderAsync();
        var others = Cluster.AllReplicas.Remove(leader);
        await Partition.CutBothAsync(others[0], leader);
        await Partition.CutBothAsync(others[0], others[1]);
        try
        {
            for (var write = 0; write < 20; write++)
            {
                await Eventually.HoldsAsync("the majority takes a write", () => clients.WriteAsync("client", leader));
                await Eventually.HoldsAsync("a local read needs nobody else", () => clients.ReadAsync("client", others[0]));
            }
        }
        finally
        {
            await Partition.HealAsync();
        }

        (await clients.CheckAsync()).Should().Contain(
            fault => fault.Contains("198.51.", StringComparison.Ordinal), "it read what had been overwritten");
    });

    private Task RunAsync(
        Func<WritingClients, Task<ReplicaFault>> fault, [System.Runtime.CompilerServices.CallerMemberName] string name = "") =>
        ObserveAsync(
            async () =>
            {
                await using var clients = await WritingClients.StartAsync(Cluster, seed: 5, Clients);
                await ProgressAsync(clients, "writes are acknowledged before the fault");
                await SufferAsync(await fault(clients), TimeSpan.Zero, clients);
                await EndAsync(clients);
            },
            name);
}
