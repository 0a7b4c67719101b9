using System.Net;
using GaleLb.Decisions.Leases;
using GaleLb.Decisions.Serving;
using GaleLb.LoadBalancer.Addresses;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Tests.Addresses;

/// <summary>A replica with two routed addresses loses the nodes of one of them.</summary>
public sealed class RouteWithdrawalTests : IAsyncDisposable
{
    private static readonly IPAddress Second = IPAddress.Parse("2001:db8::1");
    private static readonly ServiceReach Reached = new(2, 2, false), Recovering = new(2, 0, false), Unreached = new(2, 0, true);

    private readonly LatestFitness _fitness = new();
    private readonly HolderSide _side = new();
    private readonly ToldLogger<AddressAnnouncer> _log = new();
    private readonly AddressAnnouncer _announcer;
    private ServingState _serving = new(new ServingSetup(SoleReplica.Id, AddressMode.Routed));

    public RouteWithdrawalTests()
    {
        _announcer = new AddressAnnouncer(_side.DataPlane, _fitness, new ScriptedFlusher(), TimeSpan.Zero, _side.Time, _log);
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

        _log.Lines.Skip(1).Should().Equal(
            "Service address 192.0.2.1 is withdrawn here, because another replica serves it better",
            "Service address 192.0.2.1 is no longer withdrawn here");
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
        // The probes of the second service have never passed, so their failure proves nothing.
        ClusterState state = _side.Store.State;
        ServingFacts working = Facts(Reached, other: null, second: Unreached) with
        {
            State = state with { Services = state.Services.SetItem("second", state.Services["second"] with { Ring = new RingId(1) }) },
        };
        await OfferedAsync(working);

        PathFacts silent = new() { Services = With(Unreached, second: Unreached).Services, HearsNoNode = true };
        (await OfferedAsync(working with { HasLeader = false, Paths = silent })).Should().Equal(Second);
        (await OfferedAsync(Recovering, other: Reached)).Should().Equal(Second);
        (await OfferedAsync(Unreached, other: Unreached)).Should().HaveCount(2);
    }

    private static ReplicaFitness With(ServiceReach vip, ServiceReach second) =>
        new(true, true, false, ReplicaFitness.Unknown.Services.Add("vip", vip).Add("second", second), default);

    private ServingFacts Facts(ServiceReach own, ServiceReach? other, ServiceReach second) =>
        new(TimeSpan.Zero, _side.Store.State, _side.Replica.Membership)
        {
            HasLeader = true,
            Paths = new PathFacts { Services = With(own, second).Services },
            Others = other is { } reach ? FitnessView.Empty.Others.Add(new(0x22), With(reach, second)) : FitnessView.Empty.Others,
        };

    private Task<IPAddress[]> OfferedAsync(ServiceReach own, ServiceReach? other) => OfferedAsync(Facts(own, other, second: Reached));

    private async Task<IPAddress[]> OfferedAsync(ServingFacts facts)
    {
        _serving = _serving.Next(facts);
        _fitness.Publish(_serving.Decision);
        await _announcer.RunOnceAsync(CancellationToken.None);
        return [.. _side.DataPlane.HeldAddresses];
    }
}
