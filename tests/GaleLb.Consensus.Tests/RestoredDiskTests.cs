using System.Collections.Concurrent;
using GaleLb.Consensus.Tests.Campaign;
using GaleLb.Consensus.Wire;
using GaleLb.State.Log;
using GaleLb.Storage;
using GaleLb.Testing;

namespace GaleLb.Consensus.Tests;

/// <summary>A majority is restored from images, and elects a leader before it reaches the others.</summary>
public sealed class RestoredDiskTests : IAsyncLifetime
{
    private readonly ConcurrentDictionary<int, MemoryDisk> _disks = [];
    private readonly ConcurrentQueue<Contradiction> _verdicts = [];
    private TestCluster _cluster = null!;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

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
            await _cluster.WriteAsync(command);
        LogMark committed = Status(2).Committed;
        if (restarts)
        {
            await _cluster.BeatUntilAsync("the disk has the commit index", () =>
                ReplicaStore.Open(_disks[2].TakeImage(), MemoryLog.Options.Store, () => default).Committed == committed);
            await _cluster.KillAsync(2);
            _cluster.Start(2);
        }

        _cluster.Cut(2, isCut: false);
        await _cluster.BeatUntilAsync("the leader orders the repair", () => Status(2).History == LogHistory.MustBeSetAside);

        (Status(2).Committed, Status(2).LastIndex, Status(2).LeaderContact).Should().Be((committed, committed.Index, false));
        (await Node(2).Replica.ReadBarrierAsync(default)).Index.Should().BeNull();
        await RepairAsync(2);
        (await _cluster.ReadAsync(2)).Should().Equal(["night", .. written]);
    }

    [Fact]
    public async Task Order_OfALeaderOfAnotherCluster_IsNotFollowed()
    {
        await ForkAsync(3);
        Node(2).Replica.Introduced(_cluster.Introduction(Node(0)) with { IsOfSameCluster = false });

        _cluster.Cut(2, isCut: false);
        await _cluster.BeatUntilAsync("the leader orders the repair", () => _verdicts.Count(verdict => verdict.SetAside) > 5);

        Status(2).History.Should().Be(LogHistory.Contradicted);
    }

    [Fact]
    public async Task Leader_WithTwoOtherHistories_OrdersOneRepairAtATime()
    {
        await ForkAsync(5);
        _cluster.Cut(3, isCut: false);
        await _cluster.BeatUntilAsync("the first has its turn", () => Status(3).History == LogHistory.MustBeSetAside);

        _cluster.Cut(4, isCut: false);
        await _cluster.BeatUntilAsync("the second is told", () => _verdicts.Count(verdict => verdict.To == Status(4).Self) > 5);
        Status(4).History.Should().Be(LogHistory.Contradicted);

        await RepairAsync(3);
        await _cluster.BeatUntilAsync("the second has its turn", () => Status(4).History == LogHistory.MustBeSetAside);
    }

    [Fact]
    public async Task Leader_ThatOnlyAnotherHistoryAnswers_OrdersNothingAndStepsDown()
    {
        await ForkAsync(3);
        _cluster.Cut(1);
        DotNextReplica leader = Node(0).Engine;
        await _cluster.UntilAsync(
            "the last confirmation is old", () => leader.SinceConfirmed(leader.Term) > TestCluster.ElectionTimeout, TestCluster.Heartbeat);

        _cluster.Cut(2, isCut: false);
        leader.Cluster.Members.Single(peer => peer.Member.Id == Status(2).Self).SendHeartbeat(leader.Term, default, isRegular: true);
        await _cluster.UntilAsync("the replica is told", () => Status(2).IsContradicted);
        await _cluster.UntilAsync("the leader steps down", () => !leader.IsLeading, TestCluster.Heartbeat);

        _verdicts.Should().OnlyContain(verdict => !verdict.SetAside);
    }

    [Fact]
    public async Task Candidate_WithALongerLogOfAnotherHistory_IsNotElected()
    {
        await ForkAsync(3, hasEqualTerms: true);
        await _cluster.WriteAsync("new");
        await _cluster.SettleAsync();
        await _cluster.KillAsync(0);
        await _cluster.DrainAsync();
        _cluster.Cut(2, isCut: false);

        await Node(2).Engine.CampaignAsync();

        await _cluster.UntilAsync("the vote does not count", () => Status(2).History == LogHistory.Disputed);
        (Status(2).Role, Status(2).Term).Should().Be((RaftRole.Follower, Status(1).Term));
    }

    private TestCluster.Node Node(int number) => _cluster.Running.Single(node => node.Number == number);

    private ReplicaStatus Status(int number) => Node(number).Replica.Status;

    /// <summary>Ends with replica 0 as the leader of the restored ones. The others are cut off, and have two more writes.</summary>
    private async Task ForkAsync(int count, bool hasEqualTerms = false)
    {
        _cluster = new TestCluster(count, time: new ManualTime())
        {
            Configure = options => options with { Store = MemoryLog.Options.Store },
            OpenDisk = number => _disks.GetOrAdd(number, n => new MemoryDisk(_cluster.DirectoryOf(n), static operation => operation)),
            Carry = (_, _, message, deliver) =>
            {
                deliver();
                if (message is CalledMessage { Body: Contradiction verdict })
                    _verdicts.Enqueue(verdict);
            },
        };
        await _cluster.StartAllAsync();
        await _cluster.WriteAsync("night");
        await _cluster.SettleAsync();
        int[] restored = [.. Enumerable.Range(0, (count / 2) + 1)];
        MemoryDisk[] images = [.. restored.Select(number => _disks[number].TakeImage())];
        if (hasEqualTerms)
            await _cluster.TransferAsync(Node(1));
        await _cluster.WriteAsync("morning");
        await _cluster.WriteAsync("noon");
        await _cluster.SettleAsync();
        await _cluster.KillAsync(restored);
        _cluster.Running.ToList().ForEach(node => _cluster.Cut(node.Number));
        foreach (int number in restored)
        {
            _disks[number] = images[number];
            _cluster.Start(number);
        }

        await _cluster.ElectAsync(0);
        await _cluster.SettleAsync();
    }

    private async Task RepairAsync(int number)
    {
        await _cluster.StopAsync(number);
        ReplicaStore.DiscardLog(_disks[number], MemoryLog.Options.Store);
        _cluster.Start(number);
        await _cluster.BeatUntilAsync("the log is complete", () => Status(number) is { Loss: LogLoss.None, History: LogHistory.Common });
    }
}
