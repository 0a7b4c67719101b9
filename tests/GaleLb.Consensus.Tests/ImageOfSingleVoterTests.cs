using System.Collections.Concurrent;
using GaleLb.Consensus.Tests.Campaign;
using GaleLb.State.Log;
using GaleLb.Testing;

namespace GaleLb.Consensus.Tests;

/// <summary>The first of three replicas is restored from an image of the time when it was alone. Its file lists all three.</summary>
[Trait("Category", "Extended")]
public sealed class ImageOfSingleVoterTests : IAsyncLifetime
{
    private readonly ConcurrentDictionary<int, MemoryDisk> _disks = [];
    private TestCluster _cluster = null!;
    private bool _isAlone = true;
    private TimeSpan _wait;

    public async Task InitializeAsync()
    {
        _cluster = new TestCluster(3, time: new ManualTime())
        {
            Configure = options => options with
            {
                Addresses = _isAlone ? [options.Address] : options.Addresses,
                Bootstrap = options.Bootstrap with { JoinsOnly = !_isAlone },
                Store = MemoryLog.Options.Store,
                NewerLogWait = _wait,
            },
            OpenDisk = number => _disks.GetOrAdd(number, n => new MemoryDisk(_cluster.DirectoryOf(n), static operation => operation)),
        };
        _cluster.Start(0);
        await _cluster.WriteAsync("alone");
        MemoryDisk image = _disks[0].TakeImage();
        _isAlone = false;
        foreach (int number in (int[])[1, 2])
        {
            Member added = new(_cluster.Start(number).Replica.Self, TestCluster.AddressOf(number), MemberRole.Learner);
            await _cluster.ChangeAsync(members => members.Find(added.Id) is null, members => members.With(added));
            await _cluster.BeatUntilAsync("it votes", () => _cluster.Running.First().Replica.Membership.IsVoter(added.Id));
            await _cluster.SettleAsync();
        }

        await _cluster.KillAsync(0);
        await _cluster.ElectAsync(1);
        await _cluster.WriteAsync("together");
        _disks[0] = image;
    }

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task Start_TheOthersAnswer_FollowsThemWithoutLeading()
    {
        _wait = TimeSpan.FromHours(1);
        _cluster.Cut(0);
        TestCluster.Node restored = _cluster.Start(0);
        await _cluster.BeatUntilAsync("it has started", () => restored.Engine.IsMembershipInForce);
        await _cluster.BeatAsync(20);
        restored.Engine.Term.Should().Be(new Term(1));

        _cluster.Cut(0, isCut: false);
        await _cluster.SettleAsync();

        restored.Machine.Commands.Should().Equal("alone", "together");
    }

    [Fact]
    public async Task Return_AfterItHasLedAlone_IsRepairedByALeaderThatItsLogLacks()
    {
        _cluster.Cut(0);
        IReplica restored = _cluster.Start(0).Replica;
        await _cluster.BeatUntilAsync("it leads", () => restored.IsLeading);

        _cluster.Cut(0, isCut: false);
        await _cluster.BeatUntilAsync("the leader orders the repair", () => restored.Status.History == LogHistory.MustBeSetAside);

        restored.IsLeading.Should().BeFalse();
    }
}
