using GaleLb.State.Log;
using GaleLb.Storage;

namespace GaleLb.Consensus.Tests.Contract;

/// <content>Restarts, snapshots and faults of disks.</content>
public sealed partial class ReplicaContractTests
{
    [Fact]
    public async Task Restart_OfAllReplicas_KeepsWhatWasAcknowledged()
    {
        await using TestCluster cluster = Create(3);
        await cluster.StartAllAsync();
        await cluster.WriteAsync("kept");
        MemberId[] members = [.. cluster.Running.Select(n => n.Replica.Self)];
        for (int number = 0; number < 3; number++)
            await cluster.StopAsync(number);

        await cluster.StartAllAsync();

        cluster.Running.Select(n => n.Replica.Self).Should().Equal(members);
        (await cluster.ReadAsync(2)).Should().Equal("kept");
        await cluster.WriteAsync("more");
    }

    [Fact]
    public async Task Leader_Lost_IsReplacedWithoutLoss()
    {
        await using TestCluster cluster = new(3) { ElectsByTimeout = true };
        cluster.StartAll();
        await cluster.WriteAsync("before");
        int lost = (await cluster.LeaderAsync()).Number;

        await cluster.StopAsync(lost);
        await cluster.WriteAsync("after");
        cluster.Start(lost);

        (await cluster.ReadAsync(lost)).Should().Equal("before", "after");
    }

    /// <summary>DotNext's own log loses writes in this case, because only the replica that comes back has them.</summary>
    [Fact]
    public async Task LeaderAndFollowerLost_WhileTheOtherLags_LosesNothing()
    {
        await using TestCluster cluster = Create(3);
        await cluster.StartAllAsync();
        await cluster.WriteAsync("all have it");
        await cluster.SettleAsync();
        int leader = (await cluster.LeaderAsync()).Number, lagging = (leader + 1) % 3, other = (leader + 2) % 3;
        cluster.Cut(lagging);
        for (int i = 0; i < 20; i++)
            await cluster.WriteAsync($"two have it {i}");

        await cluster.StopAsync(leader);
        await cluster.StopAsync(other);
        cluster.Cut(lagging, isCut: false);
        cluster.Start(other);
        await cluster.ElectAsync(other);

        (await cluster.ReadAsync(lagging)).Should().HaveCount(21);
    }

    [Fact]
    public async Task Follower_BehindTheLog_ReceivesASnapshot()
    {
        await using TestCluster cluster = Create(3, new SnapshotPolicy { EntriesMax = 20, TrailingEntries = 5 });
        await cluster.StartAllAsync();
        await cluster.WriteAsync("0");
        int lagging = (await cluster.LeaderAsync()).Number == 0 ? 1 : 0;
        await cluster.StopAsync(lagging);
        for (int i = 1; i < 60; i++)
            await cluster.WriteAsync($"{i}");

        TestCluster.Node back = cluster.Start(lagging);

        (await cluster.ReadAsync(lagging)).Should().Equal(Enumerable.Range(0, 60).Select(i => $"{i}"));
        back.Machine.Restored.Should().BePositive();
    }

    [Fact]
    public async Task Log_Damaged_IsReceivedAgainFromTheOthers()
    {
        await using TestCluster cluster = Create(3);
        await cluster.StartAllAsync();
        for (int i = 0; i < 5; i++)
            await cluster.WriteAsync($"{i}");
        // Damage to the last record would look like a write that was interrupted.
        await cluster.SettleAsync();
        await cluster.StopAsync(0);
        await cluster.ElectAsync();
        string segment = Directory.GetFiles(cluster.DirectoryOf(0), "wal-*").Order(StringComparer.Ordinal).First();
        byte[] bytes = await File.ReadAllBytesAsync(segment);
        bytes[200] ^= 1;
        await File.WriteAllBytesAsync(segment, bytes);

        TestCluster.Node back = cluster.Start(0);

        back.Recovery.Damage.Should().Contain("damaged at byte");
        (await cluster.ReadAsync(0)).Should().HaveCount(5);
        back.Observer.Notes.Should().ContainMatch("*does not vote until*");
        await cluster.EventuallyAsync("it votes again", () => back.Replica.Status.Loss == LogLoss.None ? "" : null);
    }

    /// <summary>As after a power failure of all machines. No leader can confirm the log of the one that is elected.</summary>
    [Fact]
    public async Task Logs_AllInDoubt_AreCompleteAfterAnElection()
    {
        await using TestCluster cluster = Create(3);
        await cluster.StartAllAsync();
        await cluster.WriteAsync("kept");
        for (int number = 0; number < 3; number++)
            await cluster.ReadAsync(number);
        for (int number = 0; number < 3; number++)
        {
            await cluster.StopAsync(number);
            cluster.MarkInDoubt(number);
        }

        await cluster.StartAllAsync();

        await cluster.EventuallyAsync(
            "all logs are complete", () => cluster.Running.All(n => n.Replica.Status.Loss == LogLoss.None) ? "" : null);
        await cluster.WriteAsync("later");
        foreach (TestCluster.Node node in cluster.Running)
        {
            (await cluster.ReadAsync(node.Number)).Should().Equal("kept", "later");
            await cluster.EventuallyAsync(
                "the mark is removed", () => File.Exists(Path.Combine(cluster.DirectoryOf(node.Number), "incomplete")) ? null : "");
        }
    }

    [Fact]
    public async Task ProposeAsync_LeadersDiskIsFull_AnotherReplicaLeadsUntilThereIsSpace()
    {
        int full = -1;
        await using TestCluster cluster = new(3) { ElectsByTimeout = true };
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

        await cluster.WriteAsync("before");
        TestCluster.Node leader = await cluster.LeaderAsync();
        Volatile.Write(ref full, leader.Number);
        Task<ProposalResult> waiting = leader.Replica.ProposeAsync("meanwhile"u8.ToArray(), CancellationToken.None);

        await cluster.EventuallyAsync(
            "another replica leads", () => cluster.Running.FirstOrDefault(n => n != leader && n.Replica.IsLeading));
        await cluster.WriteAsync("after");
        Volatile.Write(ref full, -1);

        await waiting.WaitAsync(Patience);
        (await cluster.ReadAsync(leader.Number)).Should().StartWith("before").And.EndWith("after");
    }
}
