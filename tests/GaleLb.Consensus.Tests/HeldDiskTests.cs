using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using GaleLb.Consensus.Wire;
using GaleLb.State.Log;

namespace GaleLb.Consensus.Tests;

/// <summary>
/// Clusters in which syncs wait until the test releases them. Time passes only from one heartbeat to the next, when a quorum has answered.
/// The leases of service addresses need those answers and reads.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "xunit calls DisposeAsync.")]
[Trait("Category", "Extended")]
public sealed class HeldDiskTests : IAsyncLifetime
{
    private static readonly TimeSpan Heartbeat = TestCluster.Heartbeat;

    /// <summary>Longer than every timeout of a request or a leadership.</summary>
    private static readonly TimeSpan LongTime = TimeSpan.FromSeconds(3);

    private readonly ManualTime _time = new();
    private readonly HeldSyncs[] _disks = [.. Enumerable.Range(0, 5).Select(_ => new HeldSyncs())];
    private readonly ConcurrentQueue<VoteRequest> _votes = new();
    private TestCluster _cluster = null!;
    private TestCluster.Node _leader = null!;
    private TestCluster.Node[] _followers = [];
    private Term _term;
    private volatile bool _losesEntries;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        ReleaseAll();
        await _cluster.DisposeAsync();
    }

    [Theory]
    [InlineData(3, false)]
    [InlineData(5, false)]
    [InlineData(3, true)]
    [InlineData(5, true)]
    public async Task Leader_DisksOfAllFollowersAreHeld_StaysAndAnswersReadsButCommitsNothing(int count, bool isOwnHeld)
    {
        await StartAsync(count);
        LogIndex before = _leader.Replica.Status.CommitIndex;
        Task<ProposalResult> write = await HoldAndWriteAsync(isOwnHeld ? [_leader, .. _followers] : _followers);

        await LeadAsync(LongTime);

        foreach (TestCluster.Node node in _cluster.Running)
            (await node.Replica.ReadBarrierAsync(CancellationToken.None).WaitAsync(TestCluster.Patience)).Index.Should().Be(before);
        _leader.Replica.Status.CommitIndex.Should().Be(before);
        await ReleaseAndCommitAsync(write);
    }

    /// <summary>If the leader asked only for its newest entry, nothing would be committed for as long as writes arrive.</summary>
    [Fact]
    public async Task ProposeAsync_EachSyncOutlastsTheRequest_IsCommittedWhileLaterWritesWait()
    {
        await StartAsync(3);
        Task<ProposalResult> first = await HoldAndWriteAsync(_followers);
        Task<ProposalResult> second = Propose("three");
        await LeadAsync(LongTime);

        foreach (TestCluster.Node follower in _followers)
            _disks[follower.Number].ReleaseOne();

        await CommittedAsync(first);
        await ReleaseAndCommitAsync(second);
    }

    /// <summary>DotNext counts a member as unavailable that is many rounds behind.</summary>
    [Fact]
    public async Task Leader_OneFollowerIsFarBehindAndTheOtherIsLost_Stays()
    {
        await StartAsync(3);
        _disks[_followers[0].Number].Hold();
        for (int i = 0; i < 40; i++)
            await _cluster.WriteAsync($"{i}");
        _cluster.Cut(_followers[1].Number);
        Task<ProposalResult> write = Propose("last");

        await LeadAsync(LongTime);

        await ReleaseAndCommitAsync(write);
    }

    [Fact]
    public async Task Leader_EntriesAreLostWhileHeartbeatsArrive_SendsThemAgain()
    {
        await StartAsync(3);
        _losesEntries = true;
        Task<ProposalResult> write = Propose("two");
        await LeadAsync(LongTime);

        _losesEntries = false;

        await ReleaseAndCommitAsync(write);
    }

    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    public async Task Leader_OnlyItsOwnDiskIsHeld_AsksAnotherReplicaToLead(int count)
    {
        await StartAsync(count);
        Task<ProposalResult> write = await HoldAndWriteAsync([_leader]);
        await _cluster.UntilAsync(
            "the followers have the entry", () => _leader.Replica.Status is var led && led.Progress.All(m => m.Match == led.LastIndex));
        await LeadAsync(_leader.Replica.ElectionTimeoutMax - (2 * Heartbeat));
        write.IsCompleted.Should().BeFalse("the entry is not on the leader's disk");

        await _cluster.UntilAsync("the leader steps down", () => !_leader.Replica.IsLeading, passing: Heartbeat / 10);
        await _cluster.LeaderAsync();
        await _cluster.BeatUntilAsync("the others apply the entry", () => _followers.All(node => node.Machine.Latest.Last == "two"));

        _leader.Replica.IsLeading.Should().BeFalse();
        _votes.First().Transfer.Should().BeTrue("an ordinary election would take longer than a lease lasts");
    }

    /// <summary>An election would need the vote of this replica, and so its disk.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task Leader_ItsDiskIsHeldAndTheOthersAreNoQuorum_StaysAndReportsTheDisk(int count)
    {
        await StartAsync(count);
        if (count > 1)
            _cluster.Cut(_followers[0].Number);
        Task<ProposalResult> write = await HoldAndWriteAsync([_leader]);

        await LeadAsync(LongTime / 2);
        _leader.Observer.Notes.Should().ContainMatch("The disk has not responded for *");
        _leader.Replica.Status.DiskFailure.Should().BeNull();
        await LeadAsync(LongTime / 2);
        _leader.Replica.Status.DiskFailure.Should().Be("The disk has not responded for 3 s.");

        await ReleaseAndCommitAsync(write);
        _leader.Replica.Status.DiskFailure.Should().BeNull();
        await _cluster.BeatUntilAsync(
            "the leader reports it", () => _leader.Observer.Notes.Contains("The disk responds again: this replica works normally."));
    }

    [Fact]
    public async Task ProposeAsync_TooMuchWaitsForTheDisks_IsRefusedUntilItIsCommitted()
    {
        await StartAsync(1);
        _disks[0].Hold();
        string large = new('x', 1 << 20);
        Task<ProposalResult>[] waiting = [.. Enumerable.Range(0, (int)DotNextReplica.ProposedBytesMax >> 20).Select(_ => Propose(large))];

        (await Propose("more").WaitAsync(TestCluster.Patience)).Outcome.Should().Be(ProposalOutcome.Busy);

        ReleaseAll();
        (await Task.WhenAll(waiting).WaitAsync(TestCluster.Patience)).Should().OnlyContain(r => r.Outcome == ProposalOutcome.Committed);
        await _cluster.WriteAsync("after");
    }

    private async Task StartAsync(int count)
    {
        _cluster = new TestCluster(count, time: _time)
        {
            Configure = options => options with { DiskStallMax = LongTime },
            IsDiskHeld = number => _disks[number].IsHeld,
            Carry = (_, _, message, deliver) =>
            {
                if (message is CalledMessage { Body: VoteRequest vote })
                    _votes.Enqueue(vote);
                if (!_losesEntries || message is not CalledMessage { Body: AppendRequest { Entries.IsEmpty: false } })
                    deliver();
            },
        };
        for (int number = 0; number < count; number++)
            _cluster.Start(number, _disks[number].Wrap);
        _leader = await _cluster.ElectAsync();
        await _cluster.SettleAsync();
        _followers = [.. _cluster.Running.Where(n => n != _leader)];
        _term = _leader.Replica.Status.Term;
        _votes.Clear();
    }

    private Task<ProposalResult> Propose(string command) =>
        _leader.Replica.ProposeAsync(Encoding.UTF8.GetBytes(command), CancellationToken.None);

    private async Task<Task<ProposalResult>> HoldAndWriteAsync(TestCluster.Node[] held)
    {
        foreach (TestCluster.Node node in held)
            _disks[node.Number].Hold();
        Task<ProposalResult> write = Propose("two");
        await _cluster.UntilAsync("the disks wait", () => held.All(node => _disks[node.Number].IsWaiting));
        return write;
    }

    private async Task ReleaseAndCommitAsync(Task<ProposalResult> write)
    {
        write.IsCompleted.Should().BeFalse();
        ReleaseAll();
        await CommittedAsync(write);
    }

    private async Task CommittedAsync(Task<ProposalResult> write)
    {
        (await _cluster.BeatUntilAsync(write)).Outcome.Should().Be(ProposalOutcome.Committed);
        _leader.Replica.Status.Term.Should().Be(_term);
    }

    private void ReleaseAll() => Array.ForEach(_disks, disk => disk.Release());

    /// <summary>Lets time pass, during which a quorum must confirm the leader all the time.</summary>
    private async Task LeadAsync(TimeSpan time)
    {
        for (TimeSpan passed = TimeSpan.Zero; passed < time; passed += Heartbeat)
        {
            await _cluster.BeatAsync();
            _leader.Replica.IsLeading.Should().BeTrue("the leadership must last longer than {0}", passed);
            // Lets the requests continue whose time is over.
            await Task.Delay(2);
        }
    }
}
