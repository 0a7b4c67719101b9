using GaleLb.Consensus;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.State;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Forwarding;

public sealed class ReadinessTests
{
    private static readonly BootstrapStatus Bootstrapped = new(false, "");
    private static readonly BootstrapStatus Waiting = new(true, "waits for 10.98.2.2:9090");

    private readonly CatchUp _catchUp = new();

    [Fact]
    public void Missing_BeforeALeaderConfirmed_SaysSo() =>
        new Readiness(forwards: true, _catchUp).Missing(Bootstrapped, attached: true).Should().Contain("no leader");

    [Fact]
    public void Missing_WhileBootstrapping_SaysWhatItWaitsFor() =>
        new Readiness(forwards: true, _catchUp).Missing(Waiting, attached: true).Should().Be(Waiting.Reason);

    [Fact]
    public void Missing_KernelBehindTheTarget_NamesTheIndex()
    {
        Readiness readiness = new(forwards: true, _catchUp);
        _catchUp.Publish(new LogIndex(7));

        readiness.NoteTable(Table(6, inKernel: true));

        readiness.Missing(Bootstrapped, attached: true).Should().Contain("7");
    }

    [Fact]
    public void Missing_TableDerivedButNotWritten_IsNotReady()
    {
        Readiness readiness = new(forwards: true, _catchUp);
        _catchUp.Publish(new LogIndex(7));

        readiness.NoteTable(Table(9, inKernel: false));

        readiness.Missing(Bootstrapped, attached: true).Should().NotBeNull();
    }

    [Fact]
    public void Missing_OnceReached_StaysReadyWithoutLeaderOrNewTables()
    {
        Readiness readiness = new(forwards: true, _catchUp);
        _catchUp.Publish(new LogIndex(7));
        readiness.NoteTable(Table(7, inKernel: true));

        _catchUp.Publish(new LogIndex(1000));

        readiness.Missing(Bootstrapped, attached: true).Should().BeNull();
        readiness.Missing(Bootstrapped, attached: false).Should().Contain("not attached");
    }

    private static TableView Table(ulong index, bool inKernel) =>
        new(ForwardingTableBuilder.Derive(ClusterState.Empty with { AppliedIndex = new LogIndex(index) }), inKernel, Error: null);
}
