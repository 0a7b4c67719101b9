using GaleLb.DataPlane;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Forwarding;
using Microsoft.Extensions.Logging.Abstractions;

namespace GaleLb.LoadBalancer.Tests.Forwarding;

public sealed class TableReconcilerTests
{
    private static readonly DataPlaneOptions Options = new()
    {
        MemberId = "1",
        PublicInterface = "pub",
        PrivateInterface = "priv",
        XdpMode = XdpMode.Off,
    };

    [Fact]
    public async Task Reconcile_BeforeTheRelease_WritesNothing()
    {
        using MemoryDataPlane plane = new(Options, new ManualTime());
        await using TableReconciler reconciler = new(
            Given.State(() => ClusterState.Empty), plane, prepare: _ => { }, new ManualTime(), NullLogger<TableReconciler>.Instance);

        reconciler.Reconcile().Should().BeTrue();

        plane.Status.AppliedIndex.Should().BeNull();
        reconciler.View.InKernel.Should().BeFalse();
    }

    [Theory]
    [InlineData(true, 1, 10)]
    [InlineData(true, 40, 40)]
    [InlineData(true, 5000, 1000)]
    [InlineData(false, 1, 1000)]
    public void RestAfter_ATable_IsAsLongAsItTookWithinBounds(bool taken, int tookMs, int restMs) =>
        TableReconciler.RestAfter(taken, TimeSpan.FromMilliseconds(tookMs)).Should().Be(TimeSpan.FromMilliseconds(restMs));

    [Fact]
    public async Task Reconcile_AfterAnUnexpectedError_ReportsItAndGoesOn()
    {
        using MemoryDataPlane plane = new(Options, new ManualTime());
        bool fails = true;
        await using TableReconciler reconciler = new(
            Given.State(() => fails ? throw new InvalidOperationException("no table can be made of this") : ClusterState.Empty), plane,
            prepare: _ => { }, new ManualTime(), NullLogger<TableReconciler>.Instance);
        reconciler.Release();

        reconciler.Reconcile().Should().BeFalse();
        reconciler.View.Error.Should().Be("no table can be made of this");

        fails = false;
        reconciler.Reconcile().Should().BeTrue();
        reconciler.View.Error.Should().BeNull();
    }

    /// <summary>
    /// The replica was still catching up when this table was derived. The table is from a state before the release and must not be written.
    /// </summary>
    [Fact]
    public async Task Reconcile_OfAStateReadBeforeTheRelease_WritesNothing()
    {
        using MemoryDataPlane plane = new(Options, new ManualTime());
        TableReconciler? reconciler = null;
        await using TableReconciler owned = reconciler = new(
            Given.State(() =>
            {
                reconciler!.Release();
                return ClusterState.Empty;
            }),
            plane, prepare: _ => { }, new ManualTime(), NullLogger<TableReconciler>.Instance);

        reconciler.Reconcile();
        plane.Status.AppliedIndex.Should().BeNull("the state was read before the release");

        reconciler.Reconcile();
        plane.Status.AppliedIndex.Should().NotBeNull();
    }
}
