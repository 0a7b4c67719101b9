using System.Collections.Concurrent;
using GaleLb.Consensus.Tests.Campaign;
using GaleLb.Consensus.Wire;
using GaleLb.State.Log;
using GaleLb.Storage;

namespace GaleLb.Consensus.Tests;

/// <summary>A majority is restored from images, and elects a leader before it reaches the others.</summary>
[Trait("Category", "Extended")]
public sealed class RestoredDiskTests : IAsyncLifetime
{
    private readonly ConcurrentDictionary<int, MemoryDisk> _disks = [];
    private readonly ConcurrentQueue<Contradiction> _verdicts = [];

    private TestCluster Cluster { get; set; } = null!;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await Cluster.DisposeAsync();

    /// <param name="hasEqualTerms">Without new writes, the leader's log is then the beginning of the other one.</param>
    [Theory]
    [InlineData(false, 0, false)]
    [InlineData(true, 0, false)]
    [InlineData(true, 1, false)]
    [InlineData(true, 5, false)]
    [InlineData(false, 5, true)]
    [InlineData(true, 5, true)]
    public async Task Replica_WithAnotherHistory_KeepsItUntilItIsSetAside(bool hasEqualTerms, int writes, bool restarts)
    {
        await ForkAsync(3, hasEqualTerms);
        string[] written = [.. Enumerable.Range(0, writes).Select(n => $"new {n}")];
        foreach (string command in written)
            await Cluster.WriteAsync(command);
        LogMark committed = Status(2).Committed;
        if (restarts)
        {
            await Cluster.BeatUntilAsync("the disk has the commit index", () =>
                ReplicaStore.Open(_disks[2].TakeImage(), MemoryLog.Options.Store, () => default).Committed == committed);
            await Cluster.KillAsync(2);
            Cluster.Start(2);
        }

        Cluster.Cut(2, isCut: false);
        await Cluster.BeatUntilAsync("the leader orders the repair", () => Status(2).History == LogHistory.MustBeSetAside);

        (Status(2).Committed, Status(2).LastIndex, Status(2).LeaderContact).Should().Be((committed, committed.Index, false));
        (await Node(2).Replica.ReadBarrierAsync(default)).Index.Should().BeNull();
        await RepairAsync(2);
        (await Cluster.ReadAsync(2)).Should().Equal(["night", .. written]);
    }

    [Theory]
    [InlineData("has taken it")]
    [InlineData("has restarted since")]
    [InlineData("has received it")]
    public async Task Replica_ReturnsAfterASnapshotOfTheOtherHistory_IsNoticedByALeaderThat(string way)
    {
        await ForkAsync(5, hasEqualTerms: true, new SnapshotPolicy { EntriesMax = 20, TrailingEntries = 0 });
        LogMark committed = Status(4).Committed;
        while (Status(0).SnapshotIndex <= committed.Index)
            await Cluster.WriteAsync("new");
        await Cluster.SettleAsync();
        if (way == "has restarted since")
        {
            await Cluster.KillAsync(0);
            Cluster.Start(0);
            await Cluster.ElectAsync(0);
        }
        else if (way == "has received it")
        {
            Cluster.Cut(3, isCut: false);
            await RepairAsync(3);
            await Cluster.SettleAsync();
            await Cluster.TransferAsync(Node(3));
        }

        Cluster.Cut(4, isCut: false);
        await Cluster.BeatUntilAsync("the leader acts", () => Status(4).IsContradicted || Status(4).Committed != committed);

        Status(4).Committed.Should().Be(committed, "a snapshot must not replace changes that only this replica has");
    }

    [Fact]
    public async Task Order_OfALeaderOfAnotherCluster_IsNotFollowed()
    {
        await ForkAsync(3);
        Node(2).Replica.Introduced(Cluster.Introduction(Node(0)) with { IsOfSameCluster = false });

        Cluster.Cut(2, isCut: false);
        await Cluster.BeatUntilAsync("the leader orders the repair", () => _verdicts.Count(verdict => verdict.SetAside) > 5);

        Status(2).History.Should().Be(LogHistory.Contradicted);
    }

    [Fact]
    public async Task Leader_WithTwoOtherHistories_OrdersOneRepairAtATime()
    {
        await ForkAsync(5);
        Cluster.Cut(3, isCut: false);
        await Cluster.BeatUntilAsync("the first has its turn", () => Status(3).History == LogHistory.MustBeSetAside);

        Cluster.Cut(4, isCut: false);
        await Cluster.BeatUntilAsync("the second is told", () => _verdicts.Count(verdict => verdict.To == Status(4).Self) > 5);
        Status(4).History.Should().Be(LogHistory.Contradicted);

        await RepairAsync(3);
        await Cluster.BeatUntilAsync("the second has its turn", () => Status(4).History == LogHistory.MustBeSetAside);
    }

    [Fact]
    public async Task Leader_ThatOnlyAnotherHistoryAnswers_OrdersNothingAndStepsDown()
    {
        await ForkAsync(3);
        Cluster.Cut(1);
        DotNextReplica leader = Node(0).Engine;
        await Cluster.UntilAsync(
            "the last confirmation is old", () => leader.SinceConfirmed(leader.Term) > TestCluster.ElectionTimeout, TestCluster.Heartbeat);

        Cluster.Cut(2, isCut: false);
        leader.Cluster.Members.Single(peer => peer.Member.Id == Status(2).Self).SendHeartbeat(leader.Term, default, isRegular: true);
        await Cluster.UntilAsync("the replica is told", () => Status(2).IsContradicted);
        await Cluster.UntilAsync("the leader steps down", () => !leader.IsLeading, TestCluster.Heartbeat);

        _verdicts.Should().OnlyContain(verdict => !verdict.SetAside);
    }

    [Fact]
    public async Task Candidate_WithALongerLogOfAnotherHistory_IsNotElected()
    {
        await ForkAsync(3, hasEqualTerms: true);
        await Cluster.WriteAsync("new");
        await Cluster.SettleAsync();
        await Cluster.KillAsync(0);
        await Cluster.DrainAsync();
        Cluster.Cut(2, isCut: false);

        await Node(2).Engine.CampaignAsync();

        await Cluster.UntilAsync("the vote does not count", () => Status(2).History == LogHistory.Disputed);
        (Status(2).Role, Status(2).Term).Should().Be((RaftRole.Follower, Status(1).Term));
    }

    private TestCluster.Node Node(int number) => Cluster.Running.Single(node => node.Number == number);

    private ReplicaStatus Status(int number) => Node(number).Replica.Status;

    /// <summary>Ends with replica 0 as the leader of the restored ones. The others are cut off, and have two more writes.</summary>
    private async Task ForkAsync(int count, bool hasEqualTerms = false, SnapshotPolicy? snapshots = null)
    {
        Cluster = new TestCluster(count, snapshots, new ManualTime())
        {
            Configure = options => options with { Store = MemoryLog.Options.Store },
            OpenDisk = number => _disks.GetOrAdd(number, n => new MemoryDisk(Cluster.DirectoryOf(n), static operation => operation)),
            Carry = (_, _, message, deliver) =>
            {
                deliver();
                if (message is CalledMessage { Body: Contradiction verdict })
                    _verdicts.Enqueue(verdict);
            },
        };
        await Cluster.StartAllAsync();
        await Cluster.WriteAsync("night");
        await Cluster.SettleAsync();
        int[] restored = [.. Enumerable.Range(0, (count / 2) + 1)];
        MemoryDisk[] images = [.. restored.Select(number => _disks[number].TakeImage())];
        if (hasEqualTerms)
            await Cluster.TransferAsync(Node(1));
        await Cluster.WriteAsync("morning");
        await Cluster.WriteAsync("noon");
        await Cluster.SettleAsync();
        await Cluster.KillAsync(restored);
        Cluster.Running.ToList().ForEach(node => Cluster.Cut(node.Number));
        foreach (int number in restored)
        {
            _disks[number] = images[number];
            Cluster.Start(number);
        }

        await Cluster.ElectAsync(0);
        await Cluster.SettleAsync();
    }

    private async Task RepairAsync(int number)
    {
        await Cluster.StopAsync(number);
        ReplicaStore.DiscardLog(_disks[number], MemoryLog.Options.Store);
        Cluster.Start(number);
        await Cluster.BeatUntilAsync("the log is complete", () => Status(number) is { Loss: LogLoss.None, History: LogHistory.Common });
    }
}
