using System.Net;
using GaleLb.Decisions.Leases;
using GaleLb.LoadBalancer.Addresses;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Services;
using Microsoft.Extensions.Logging.Abstractions;

namespace GaleLb.LoadBalancer.Tests.Addresses;

/// <summary>A replica with two routed addresses loses the nodes of one of them.</summary>
public sealed class RouteWithdrawalTests : IAsyncDisposable
{
    private static readonly IPAddress Second = IPAddress.Parse("2001:db8::1");
    private static readonly ServiceReach Reached = new(2, 2, false), Recovering = new(2, 0, false), Unreached = new(2, 0, true);

    private readonly LatestFitness _fitness = new();
    private readonly HolderSide _side = new();
    private readonly AddressAnnouncer _announcer;

    public RouteWithdrawalTests()
    {
        _announcer = new AddressAnnouncer(
            SoleReplica.Id, _side.Store, _side.DataPlane, _fitness, new ScriptedFlusher(), () => true, TimeSpan.Zero, _side.Time,
            NullLogger<AddressAnnouncer>.Instance);
        _side.Replica.Apply(
            new AddService(new ServiceDefinition("second", [Second], 80, Protocol.Tcp, ForwardingMode.L4, HashPolicy.FiveTuple, 80)));
    }

    public async ValueTask DisposeAsync()
    {
        await _announcer.DisposeAsync();
        await _side.DisposeAsync();
    }

    [Fact]
    public async Task Round_AnotherReplicaServesAnAddressBetter_WithdrawsItUntilThisOneHasRecovered()
    {
        (await OfferedAsync(Recovering, other: Reached)).Should().HaveCount(2);
        (await OfferedAsync(Unreached, other: Reached)).Should().Equal(Second);
        (await OfferedAsync(Recovering, other: Reached)).Should().Equal(Second);
        (await OfferedAsync(Reached, other: Reached)).Should().HaveCount(2);
    }

    [Fact]
    public async Task Round_NoBetterReplicaIsLeft_OffersTheAddress()
    {
        (await OfferedAsync(Unreached, other: Unreached)).Should().HaveCount(2);
        (await OfferedAsync(Unreached, other: Reached)).Should().Equal(Second);
        (await OfferedAsync(Unreached, other: null)).Should().HaveCount(2);
    }

    [Fact]
    public async Task Round_CutOff_WithdrawsTheLostServicesUntilAllFailAlike()
    {
        _fitness.Publish(FitnessView.Empty with { Own = With(Unreached), CutOff = ["vip"] });
        await _announcer.RunOnceAsync(CancellationToken.None);

        _side.DataPlane.HeldAddresses.Should().Equal(Second);
        (await OfferedAsync(Recovering, other: Reached)).Should().Equal(Second);
        (await OfferedAsync(Unreached, other: Unreached)).Should().HaveCount(2);
    }

    private static ReplicaFitness With(ServiceReach vip) =>
        new(true, true, false, ReplicaFitness.Unknown.Services.Add("vip", vip).Add("second", Reached), default);

    private async Task<IPAddress[]> OfferedAsync(ServiceReach own, ServiceReach? other)
    {
        _fitness.Publish(FitnessView.Empty with
        {
            Own = With(own),
            Others = other is { } reach ? FitnessView.Empty.Others.Add(new(0x22), With(reach)) : FitnessView.Empty.Others,
        });
        await _announcer.RunOnceAsync(CancellationToken.None);
        return [.. _side.DataPlane.HeldAddresses];
    }
}
