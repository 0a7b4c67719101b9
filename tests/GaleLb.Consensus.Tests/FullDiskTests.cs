using GaleLb.Storage;

namespace GaleLb.Consensus.Tests;

[Trait("Category", "Extended")]
public sealed class FullDiskTests
{
    [Fact]
    public async Task Status_OfAFollowerWithAFullDisk_NamesTheFailureUntilThereIsSpace()
    {
        int full = -1;
        await using TestCluster cluster = new(3) { Configure = options => options with { DiskRetry = TimeSpan.FromMilliseconds(50) } };
        for (int number = 0; number < 3; number++)
        {
            int own = number;
            cluster.Start(number, disk => new HookedDisk(disk)
            {
                Before = operation =>
                {
                    if (Volatile.Read(ref full) == own && operation.Kind is DiskOperationKind.Write or DiskOperationKind.Allocate)
                        throw new StorageException(StorageFault.Full, "no space left");
                },
            });
        }

        await cluster.ElectAsync();
        await cluster.WriteAsync("one");
        TestCluster.Node leader = await cluster.LeaderAsync(), follower = cluster.Running.First(n => n != leader);
        follower.Replica.Status.DiskFailure.Should().BeNull();

        Volatile.Write(ref full, follower.Number);
        await cluster.WriteAsync("two");
        string failure = await cluster.EventuallyAsync("the follower reports its disk", () => follower.Replica.Status.DiskFailure);
        failure.Should().Be("The disk is full: no space left");

        Volatile.Write(ref full, -1);
        await cluster.EventuallyAsync("the follower writes again", () => follower.Replica.Status.DiskFailure is null ? "" : null);
    }

    [Theory]
    [InlineData(0, 1, 2)]
    [InlineData(0, 1)]
    [InlineData(1, 2)]
    public async Task Leader_WithoutAQuorumThatHasSpace_StaysAndKeepsTheRestOfTheLog(params int[] full)
    {
        await using TestCluster cluster = await StartWithoutSparesAsync(full);
        IReplica leader = (await cluster.LeaderAsync()).Replica;

        await cluster.BeatAsync(20);

        (await leader.ProposeAsync("change"u8.ToArray(), default)).Outcome.Should().Be(ProposalOutcome.Busy);
        (await leader.ProposeReservedAsync("address"u8.ToArray(), default)).Outcome.Should().Be(ProposalOutcome.Committed);
        leader.Status.UsesReserve.Should().Be(full.Contains(0));
        await cluster.SettleAsync();
        await cluster.KillAsync(0);
        (await cluster.ElectAsync(1)).Replica.Status.DiskFailure.Should().StartWith("The disk is full");
    }

    [Fact]
    public async Task Leader_WithOneFullFollower_KeepsItsLogOnceTheOtherHasGone()
    {
        await using TestCluster cluster = await StartWithoutSparesAsync([2]);
        await cluster.WriteAsync("change");

        await cluster.KillAsync(1);
        await cluster.BeatAsync(20);

        (await (await cluster.LeaderAsync()).Replica.ProposeAsync("next"u8.ToArray(), default)).Outcome.Should().Be(ProposalOutcome.Busy);
    }

    [Theory]
    [InlineData(1, 2)]
    [InlineData(2, 1)]
    public async Task Leader_WithTheOnlyFullDisk_MakesWayForTheOtherBalancer(int witness, int balancer)
    {
        await using TestCluster cluster = await StartWithoutSparesAsync([0], witness);

        await cluster.BeatUntilAsync("the leader steps down", () => !cluster.Running.First().Replica.IsLeading);
        await cluster.WriteAsync("change");

        (await cluster.LeaderAsync()).Number.Should().Be(balancer);
    }

    [Fact]
    public async Task Snapshot_WhileTheDirectoryIsGone_IsRetriedAndTheStateCanBeRead()
    {
        ManualTime time = new();
        await using TestCluster cluster = new(1, new SnapshotPolicy { BytesMax = 10 << 10 }, time);
        IReplica replica = (await cluster.StartAllAsync()).Replica;
        await cluster.WriteAsync("the log has its files");
        string directory = cluster.DirectoryOf(0);
        Directory.Move(directory, $"{directory}-moved");

        await cluster.WriteAsync(new string('x', 10 << 10));
        await Task.WhenAny(replica.Fatal, time.UntilDueAsync(MemoryLog.Options.DiskRetry)).WaitAsync(TestCluster.Patience);

        replica.Fatal.IsCompleted.Should().BeFalse();
        (await cluster.ReadAsync(0)).Should().HaveCount(2);
        Directory.Move($"{directory}-moved", directory);
        await cluster.BeatUntilAsync("the snapshot is saved", () => replica.Status.SnapshotIndex.Value > 0);
    }

    private static async Task<TestCluster> StartWithoutSparesAsync(int[] full, int? witness = null)
    {
        TestCluster cluster = new(3, time: new ManualTime()) { Witness = witness };
        foreach (int number in Enumerable.Range(0, 3))
        {
            cluster.Start(number, disk => new HookedDisk(disk)
            {
                Before = operation =>
                {
                    if (full.Contains(number) && operation is { Kind: DiskOperationKind.Allocate, File: "wal-0000000000000002" })
                        throw new StorageException(StorageFault.Full, "no space left");
                },
            });
        }

        DotNextReplica leader = (await cluster.ElectAsync(0)).Engine;
        await cluster.UntilAsync("the leader knows the disks", () =>
        {
            leader.Cluster.Members.Where(peer => peer.IsRemote).ToList().ForEach(peer => peer.AskForConfirmation(leader.Term, default));
            return leader.Cluster.Members.Count(peer => peer.IsRemote ? peer.IsDiskFull : leader.Log.DiskFull) == full.Length;
        });
        return cluster;
    }
}
