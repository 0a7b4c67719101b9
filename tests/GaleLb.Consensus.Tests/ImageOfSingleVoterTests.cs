using System.Collections.Concurrent;
using GaleLb.Consensus.Tests.Campaign;
using GaleLb.State.Log;

namespace GaleLb.Consensus.Tests;

/// <summary>The first of three replicas is restored from an image of the time when it was alone. Its file lists all three.</summary>
[Trait("Category", "Extended")]
public sealed class ImageOfSingleVoterTests : IAsyncLifetime
{
    private readonly ConcurrentDictionary<int, MemoryDisk> _disks = [];
    private bool _isAlone = true;
    private TimeSpan _wait;

    private TestCluster Cluster { get; set; } = null!;

    public async Task InitializeAsync()
    {
        Cluster = new TestCluster(3)
        {
            Configure = options => options with
            {
                Addresses = _isAlone ? [options.Address] : options.Addresses,
                Bootstrap = options.Bootstrap with { JoinsOnly = !_isAlone },
                Store = MemoryLog.Options.Store,
                NewerLogWait = _wait,
            },
            OpenDisk = number => _disks.GetOrAdd(number, n => new MemoryDisk(Cluster.DirectoryOf(n), static operation => operation)),
        };
        Cluster.Start(0);
        await Cluster.WriteAsync("alone");
        MemoryDisk image = _disks[0].TakeImage();
        _isAlone = false;
        foreach (int number in (int[])[1, 2])
        {
            Member added = new(Cluster.Start(number).Replica.Self, TestCluster.AddressOf(number), MemberRole.Learner);
            await Cluster.ChangeAsync(members => members.Find(added.Id) is null, members => members.With(added));
            await Cluster.UntilAsync("it votes", () => Cluster.Running.First().Replica.Membership.IsVoter(added.Id));
            await Cluster.SettleAsync();
        }

        await Cluster.KillAsync(0);
        await Cluster.ElectAsync(1);
        await Cluster.WriteAsync("together");
        _disks[0] = image;
    }

    public async Task DisposeAsync() => await Cluster.DisposeAsync();

    [Fact]
    public async Task Start_TheOthersAnswer_FollowsThemWithoutLeading()
    {
        _wait = TimeSpan.FromHours(1);
        Cluster.Cut(0);
        TestCluster.Node restored = Cluster.Start(0);
        await Cluster.UntilAsync("it has started", () => restored.Engine.IsMembershipInForce);
        await Cluster.WriteAsync("meanwhile");
        await Cluster.SettleAsync();
        restored.Engine.Term.Should().Be(new Term(1));

        Cluster.Cut(0, isCut: false);
        await Cluster.SettleAsync();

        restored.Machine.Commands.Should().Equal("alone", "together", "meanwhile");
    }

    [Fact]
    public async Task Return_AfterItHasLedAlone_IsRepairedByALeaderThatItsLogLacks()
    {
        Cluster.Cut(0);
        IReplica restored = Cluster.Start(0).Replica;
        await Cluster.UntilAsync("it leads", () => restored.IsLeading);

        Cluster.Cut(0, isCut: false);
        await Cluster.UntilAsync("the leader orders the repair", () => restored.Status.History == LogHistory.MustBeSetAside);

        restored.IsLeading.Should().BeFalse();
    }
}
