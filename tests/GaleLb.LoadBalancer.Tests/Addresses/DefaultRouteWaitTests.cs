using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.Decisions.Leases;
using GaleLb.Decisions.Serving;
using GaleLb.LoadBalancer.Addresses;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Tests.Paths;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using GaleLb.State.Services;
using Microsoft.Extensions.Logging.Abstractions;

namespace GaleLb.LoadBalancer.Tests.Addresses;

/// <summary>A replica starts without a default route beside another one.</summary>
public sealed class DefaultRouteWaitTests : IAsyncDisposable
{
    private static readonly MemberId Other = new(0x22);

    private readonly HolderSide _side = new();
    private readonly NodeSide _peers = new();
    private readonly WatchedPaths _own = new(failover: AddressFailover.Bgp) { Obstacle = "no route", Gateways = [] };
    private readonly WatchedPaths _other = new(failover: AddressFailover.Bgp);
    private readonly LatestFitness _fitness = new();
    private ServingMonitor? _monitor;
    private bool _otherServes = true;

    public DefaultRouteWaitTests()
    {
        ServiceDefinition web = new("web", [WatchedPaths.Address], 80, Protocol.Tcp, ForwardingMode.L4, HashPolicy.FiveTuple, 80);
        _side.Replica.Apply(new AddService(web)).IsOk.Should().BeTrue();
    }

    private IEnumerable<Finding> Findings => AddressFindings.OfRoutes(_fitness.View, _fitness.Decision);

    public async ValueTask DisposeAsync()
    {
        await (_monitor?.DisposeAsync() ?? default);
        await _peers.DisposeAsync();
        await _own.DisposeAsync();
        await _other.DisposeAsync();
        await _side.DisposeAsync();
    }

    [Theory]
    [InlineData("the route arrives")]
    [InlineData("the other loses its route")]
    [InlineData("the other stops")]
    [InlineData("the other is drained")]
    [InlineData("time passes")]
    public async Task Start_WithSources_WaitsOnlyOnceAndWhileThatHelps(string end)
    {
        (await AdmitsAsync(), await AdmitsAsync()).Should().Be((false, false));
        Findings.Should().ContainSingle().Which.Message.Should().Contain("no default route for the clients of 203.0.113.10,");

        _own.Obstacle = end == "the route arrives" ? null : "no route";
        _other.Obstacle = end == "the other loses its route" ? "no route" : null;
        _otherServes = end != "the other stops";
        _side.Replica.Apply(new SetMemberDrain(Other, end == "the other is drained"));
        _side.Time.Advance(TimeSpan.FromMinutes(end == "time passes" ? 10 : 1));
        (await AdmitsAsync()).Should().BeTrue();

        (_own.Obstacle, _other.Obstacle, _otherServes) = ("no route", null, true);
        (await AdmitsAsync()).Should().BeTrue();
        Findings.Should().BeEmpty();
    }

    [Fact]
    public async Task Start_NobodyHasADefaultRoute_DoesNotWait()
    {
        _other.Obstacle = "no route";

        (await AdmitsAsync()).Should().BeTrue();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Start_BesideAReplicaThatFailsAtAnotherAddress_BeginsIfItCanServeThatOne(bool canServe)
    {
        IPAddress second = IPAddress.Parse("2001:db8::10"), client = IPAddress.Parse("2001:db8:1::1");
        await _other.RunAsync(2);
        ReplicaFitness other = _other.Fitness with { Addresses = _other.Fitness.Addresses.Add(second, new() { Unrouted = client }) };
        ReplicaFitness own = other with { Addresses = ReplicaFitness.Unknown.Addresses.Add(second, new() { HasRoutes = canServe }) };

        AdmitsAtOnce(own, other).Should().Be(canServe);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Start_BesideAReplicaWithARoute_BeginsIfThatOneReachesNoNode(bool isUnreached)
    {
        await _other.RunAsync(2);
        ReplicaFitness own = ReplicaFitness.Unknown with { Services = _other.Fitness.Services.SetItem("web", new(3, 3, false)) };
        ReplicaFitness other = _other.Fitness with { Services = own.Services.SetItem("web", new(3, isUnreached ? 0 : 3, isUnreached)) };

        AdmitsAtOnce(own, other).Should().Be(isUnreached);
    }

    [Theory]
    [InlineData("203.0.113.1", true)]
    [InlineData("2001:db8::1", false)]
    public async Task Start_WithSpecificRoutes_WaitsOnlyInTheOtherIpVersion(string gateway, bool admits)
    {
        _own.Gateways = [IPAddress.Parse(gateway)];

        (await AdmitsAsync()).Should().Be(admits);
    }

    /// <summary>A machine that is still getting its routes may get a specific one first.</summary>
    [Fact]
    public async Task Start_SpecificRouteArrivesLater_KeepsWaiting()
    {
        (await AdmitsAsync()).Should().BeFalse();

        _own.Gateways = [WatchedPaths.Gateway];

        (await AdmitsAsync()).Should().BeFalse();
    }

    [Fact]
    public async Task Start_WithoutSources_BeginsOnceItIsReplacedForThatAddress()
    {
        (await AdmitsAsync(hasSources: false), await AdmitsAsync(hasSources: false)).Should().Be((false, true));

        _fitness.View.Own.Addresses[WatchedPaths.Address].IsImpaired.Should().BeTrue();
    }

    [Fact]
    public async Task Start_WithAServiceAtItsOwnAddress_BeginsOnceItIsReplacedForTheOtherAddress()
    {
        ServiceDefinition local = new("local", [], 81, Protocol.Tcp, ForwardingMode.L4, HashPolicy.FiveTuple, 81);
        _side.Replica.Apply(new AddService(local)).IsOk.Should().BeTrue();

        (await AdmitsAsync(), await AdmitsAsync()).Should().Be((false, true));
    }

    [Theory]
    [InlineData(AddressFailover.Arp, ForwardingMode.L4)]
    [InlineData(AddressFailover.Bgp, ForwardingMode.L2)]
    public async Task DefaultRoute_WithoutBgpOrL4_IsNotReported(AddressFailover failover, ForwardingMode mode)
    {
        await using WatchedPaths paths = new(mode, failover: failover);

        await paths.RunAsync(2);

        paths.Fitness.Addresses.Should().BeEmpty();
    }

    private bool AdmitsAtOnce(ReplicaFitness own, ReplicaFitness other)
    {
        ServingFacts facts = new(TimeSpan.Zero, _side.Store.State, _side.Replica.Membership)
        {
            Paths = new PathFacts { FindUnrouted = _ => IPAddress.Loopback },
        };
        return new RouteWait().Next(facts, new(SoleReplica.Id, own, FitnessView.Empty.Others.Add(Other, other)), hasSources: true).Admits;
    }

    /// <summary>The other replica hears what this one has decided so far, and answers before the next decision.</summary>
    private async Task<bool> AdmitsAsync(bool hasSources = true)
    {
        await _own.RunAsync(2);
        _other.Hear(_fitness.View.Own);
        await _other.RunAsync(2);
        Rpc.V1.Fitness other = FitnessCodec.Write(_other.Fitness with { TakesAddresses = _otherServes });
        _peers.Meet(new Rpc.V1.Introduction { MemberId = Other.Value, Address = "127.0.0.2:9090", Fitness = other });
        _monitor ??= new ServingMonitor(
            new ServingSetup(SoleReplica.Id, AddressMode.Routed) { HasSources = hasSources }, _side.Replica, _side.Store, _peers.Tables,
            _peers.Network, _side.DataPlane, _fitness, _side.Time, NullLogger<ServingMonitor>.Instance)
        {
            Paths = _own.Monitor,
            Public = _own,
            Floating = null,
            ReadLocal = () => new LocalFacts(),
        };
        await _monitor.RunOnceAsync(CancellationToken.None);
        return _fitness.Decision.Unready is null;
    }
}
