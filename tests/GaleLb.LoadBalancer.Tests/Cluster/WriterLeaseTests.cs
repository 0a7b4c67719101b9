using GaleLb.DataPlane;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using Microsoft.Extensions.Logging.Abstractions;

namespace GaleLb.LoadBalancer.Tests.Cluster;

public sealed class WriterLeaseTests
{
    private readonly ManualTime _time = new();
    private readonly StateStore _store;
    private readonly SoleReplica _replica;
    private readonly ScriptedDataPlane _kernel;
    private bool _isInKernel = true;

    public WriterLeaseTests()
    {
        _store = new StateStore(new LogClock(_time));
        _replica = new SoleReplica(_store);
        _replica.Membership = _replica.Membership.With(new(new MemberId(0x12), "10.98.2.2:9090", MemberRole.Voter));
        _replica.Apply(new Bootstrap(new ClusterId(0xC1), 42, new(new(), [])));
        DataPlaneOptions options = new() { MemberId = "m", PublicInterface = "pub", PrivateInterface = "priv" };
        _kernel = new ScriptedDataPlane(new MemoryDataPlane(options, _time));
    }

    [Fact]
    public async Task Round_WithALeader_RenewsFiveSecondsAtIntervals()
    {
        await using WriterLease lease = Create();

        await RunAsync(lease, afterMs: 0);
        await RunAsync(lease, afterMs: 399);
        _kernel.Admissions.Should().Equal(TimeSpan.FromSeconds(5));

        await RunAsync(lease, afterMs: 1);
        _kernel.Admissions.Should().HaveCount(2);
    }

    [Theory]
    [InlineData(false, true)]
    [InlineData(true, false)]
    public async Task Round_WithoutAConfirmedLeader_LetsTheDeadlinePass(bool hasContact, bool isConfirmed)
    {
        await using WriterLease lease = Create();
        (_replica.HasLeaderContact, _replica.Confirms) = (hasContact, isConfirmed);

        await RunAsync(lease, afterMs: 0);

        _kernel.Admissions.Should().BeEmpty();
    }

    [Theory]
    [InlineData(2_000, 3_000)]
    [InlineData(5_000, 0)]
    public async Task Round_KernelGetsTheTableLate_CountsFromTheQuestion(int lateMs, int leftMs)
    {
        await using WriterLease lease = Create();
        _isInKernel = false;
        await RunAsync(lease, afterMs: 0);
        _kernel.Admissions.Should().BeEmpty();

        _isInKernel = true;
        await RunAsync(lease, lateMs);

        _kernel.Admissions.Select(time => (int)time!.Value.TotalMilliseconds).Should().Equal(leftMs > 0 ? [leftMs] : []);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Round_AloneOrWithKeep_SetsNoLimit(bool keeps)
    {
        await using WriterLease lease = Create(keeps);
        if (!keeps)
            _replica.Membership = _replica.Membership.Without(new MemberId(0x12));

        await RunAsync(lease, afterMs: 0);

        _kernel.Admissions.Should().ContainSingle().Which.Should().BeNull();
    }

    private WriterLease Create(bool keeps = false) => new(
        _replica, Given.View(() => new TableView(ForwardingTableBuilder.Derive(_store.State), _isInKernel, Error: null)), _kernel, keeps,
        _time, NullLogger<WriterLease>.Instance);

    private ValueTask RunAsync(WriterLease lease, int afterMs)
    {
        _time.Advance(TimeSpan.FromMilliseconds(afterMs));
        return lease.RunOnceAsync(CancellationToken.None);
    }
}
