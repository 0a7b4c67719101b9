using GaleLb.Consensus;
using GaleLb.DataPlane;
using GaleLb.LoadBalancer.Hosting;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Hosting;

public sealed class ReplicaStatusMonitorTests : IAsyncDisposable
{
    private readonly NodeSide _side = new();
    private readonly ToldLogger<ReplicaStatusMonitor> _log = new();
    private readonly ScriptedDataPlane _kernel;
    private readonly DataPlaneModule _plane;
    private readonly ReplicaStatusMonitor _monitor;

    public ReplicaStatusMonitorTests()
    {
        DataPlaneOptions options = new() { MemberId = "m", PublicInterface = "pub", PrivateInterface = "priv" };
        _kernel = new ScriptedDataPlane(new MemoryDataPlane(options, _side.Time));
        ReplicaContext context = _side.Context with { DataPlane = _kernel, Logging = new LoggerFactoryOf<ReplicaStatusMonitor>(_log) };
        context.Facts.CatchUp.Publish(null);
        _plane = new DataPlaneModule(context);
        _monitor = new ReplicaStatusMonitor(context, _plane, _side.Cluster, _side.Nodes);
        // A barrier that succeeds begins a round on another thread.
        _side.Engine.FailBarriers();
    }

    public async ValueTask DisposeAsync()
    {
        await _monitor.DisposeAsync();
        await _plane.DisposeAsync();
        await _side.DisposeAsync();
    }

    [Theory]
    [InlineData(true, 3)]
    [InlineData(false, 0)]
    public async Task Round_OnlyWithALeader_ServesNodesAndRestartsDeadMan(bool hasLeader, int confirmations)
    {
        await _monitor.DisposeAsync();
        (_side.Engine.Barrier, _side.Replica.HasLeaderContact) = (null, hasLeader);

        await RunAsync(3);

        _kernel.Confirmations.Should().Be(confirmations);
        _side.Contact.Lost.IsCancellationRequested.Should().Be(!hasLeader);
    }

    [Fact]
    public async Task Round_AfterTheStart_WritesToTheKernelAndServesNodesOnlyWhenAReadBarrierHasPassed()
    {
        // This ends the rounds on other threads, so that only those of the test run.
        await _monitor.DisposeAsync();
        await RunAsync(3);
        _plane.Tables.View.InKernel.Should().BeFalse();
        _side.Contact.Lost.IsCancellationRequested.Should().BeTrue("nodes would remove the addresses that an old state lacks");

        (_side.Engine.Barrier, _side.Replica.HasLeaderContact) = (null, false);
        await RunAsync(3);
        _plane.Tables.View.InKernel.Should().BeFalse();

        _side.Facts.CatchUp.Index.Should().BeNull();
        _side.Replica.HasLeaderContact = true;
        await RunAsync(2);
        _side.Facts.CatchUp.Index.Should().Be(_side.State.AppliedIndex);
        _plane.Tables.View.InKernel.Should().BeTrue();
        _side.Contact.Lost.IsCancellationRequested.Should().BeFalse();
    }

    [Fact]
    public async Task Round_RoleChanges_LogsEachChangeOnce()
    {
        (_side.Replica.Role, _side.Replica.Bootstrap) = (RaftRole.Follower, new BootstrapStatus(true, "1 of 3 replicas run"));
        await RunAsync(2);
        (_side.Replica.Follows, _side.Replica.Bootstrap) = (new MemberId(0x22), new BootstrapStatus(false, ""));
        await RunAsync(2);
        _side.Replica.Role = RaftRole.Leader;
        await RunAsync(2);

        _log.Lines.Should().Equal(
            "Waiting: 1 of 3 replicas run", $"Follows {_side.Replica.Follows} (address not known yet) in term 1", "Leads in term 1");
    }

    private async Task RunAsync(int seconds)
    {
        for (int second = 0; second < seconds; second++)
        {
            await _monitor.RunOnceAsync(CancellationToken.None);
            _plane.Tables.Reconcile();
            _side.Time.Advance(TimeSpan.FromSeconds(1));
        }
    }
}
