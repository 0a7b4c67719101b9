using System.Net;
using GaleLb.DataPlane;
using GaleLb.DataPlane.Addresses;
using GaleLb.Decisions.Serving;
using GaleLb.LoadBalancer.Addresses;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Services;
using GaleLb.State.Settings;
using Microsoft.Extensions.Logging.Abstractions;

namespace GaleLb.LoadBalancer.Tests.Addresses;

/// <summary>When a replica has the service addresses on lo, where a routing daemon finds them.</summary>
public sealed class AddressAnnouncerTests : IAsyncDisposable
{
    private static readonly IPAddress Vip = IPAddress.Parse("192.0.2.1"), Added = IPAddress.Parse("2001:db8::1");

    private readonly ManualTime _time = new();
    private readonly SoleReplica _replica;
    private readonly StateStore _store;
    private readonly MemoryDataPlane _dataPlane;
    private readonly LatestFitness _fitness = new();
    private ServingState _serving = new(new ServingSetup(SoleReplica.Id, AddressMode.Routed));
    private AddressAnnouncer _announcer;
    private bool _isReady = true;

    public AddressAnnouncerTests()
    {
        _store = new StateStore(new LogClock(_time));
        _replica = new SoleReplica(_store);
        _dataPlane = new MemoryDataPlane(
            new DataPlaneOptions { MemberId = "m", PublicInterface = "pub", PrivateInterface = "priv" }, _time);
        _announcer = Start(TimeSpan.FromMinutes(10));
        _replica.Apply(new Bootstrap(new ClusterId(7), 42, new ClusterSettings(new NodeHealthSettings(), [Service("first", Vip)])));
    }

    public async ValueTask DisposeAsync() => await _announcer.DisposeAsync();

    [Fact]
    public async Task Round_ReplicaIsReady_OffersTheAddressesOfAllServices()
    {
        await RoundAsync();
        _dataPlane.HeldAddresses.Should().Equal(Vip);

        _replica.Apply(new AddService(Service("second", Added)));
        await RoundAsync();
        _dataPlane.HeldAddresses.Should().BeEquivalentTo([Vip, Added]);
    }

    [Fact]
    public async Task Round_ReplicaIsNoLongerReady_Withdraws()
    {
        await RoundAsync();

        _isReady = false;
        await RoundAsync();
        _dataPlane.HeldAddresses.Should().BeEmpty();

        _isReady = true;
        await RoundAsync();
        _dataPlane.HeldAddresses.Should().Equal(Vip);
    }

    /// <summary>The kernel forwards for an earlier process, whose addresses are still there.</summary>
    [Fact]
    public async Task Round_BeforeTheReplicaIsReady_LeavesTheAddressesOfAnEarlierProcess()
    {
        _isReady = false;
        await RoundAsync();
        _dataPlane.Routed.Should().BeEmpty("a lease that is over would remove the address");

        _dataPlane.RefuseNewFlows(true);
        await RoundAsync();
        _dataPlane.Routed.Should().ContainSingle("new connections would fail here").Which.Until.Should().Be(TimeSpan.Zero);
    }

    [Fact]
    public async Task Round_DecisionPausesResets_TellsTheDataPlane()
    {
        await RoundAsync();
        _dataPlane.ResetsPausedAt.Should().BeNull();

        _fitness.Publish(_fitness.Decision with { PausesResets = true });
        await _announcer.RunOnceAsync(CancellationToken.None);

        _dataPlane.ResetsPausedAt.Should().Be(_dataPlane.LeaseClock);
    }

    [Fact]
    public async Task Process_HangsOrIsKilled_DoesNotProlongItsAddresses()
    {
        await RoundAsync();

        _time.Advance(TimeSpan.FromSeconds(1));

        _dataPlane.HeldAddresses.Should().BeEmpty();
    }

    /// <summary>Routers would send open connections to other replicas, which do not know them.</summary>
    [Theory]
    [InlineData(30)]
    [InlineData(-0.001)] // Timeout.InfiniteTimeSpan
    public async Task Stop_KernelForwardsOn_LeavesTheAddresses(double forwardAfterStop)
    {
        _announcer = Start(TimeSpan.FromSeconds(forwardAfterStop));
        await RoundAsync();

        _announcer.StopAsync().IsCompleted.Should().BeTrue();

        _isReady = false;
        await RoundAsync();
        _dataPlane.HeldAddresses.Should().Equal(Vip);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(29)]
    public async Task Stop_ForwardingEndsSoon_WithdrawsFirstAndGivesRoutersTime(double forwardAfterStop)
    {
        _announcer = Start(TimeSpan.FromSeconds(forwardAfterStop));
        await RoundAsync();

        Task stopped = _announcer.StopAsync();

        _dataPlane.HeldAddresses.Should().BeEmpty();
        stopped.IsCompleted.Should().BeFalse("the data plane stops after this task");
        await RoundAsync();
        _dataPlane.HeldAddresses.Should().BeEmpty("this replica is stopping, though it is still ready");
        _time.Advance(RoutedAddresses.Withdrawal);
        await stopped;
    }

    [Fact]
    public void Stop_NeverReady_IsImmediate()
    {
        _announcer = Start(TimeSpan.Zero);

        _announcer.StopAsync().IsCompleted.Should().BeTrue();
        _dataPlane.Routed.Should().BeEmpty();
    }

    private AddressAnnouncer Start(TimeSpan forwardAfterStop) =>
        new(_dataPlane, _fitness, new ScriptedFlusher(), forwardAfterStop, _time, NullLogger<AddressAnnouncer>.Instance);

    private ValueTask RoundAsync()
    {
        LocalFacts local = new() { Obstacle = _isReady ? null : "no table", KernelTakesFlows = _dataPlane.TakesNewFlows };
        _serving = _serving.Next(new ServingFacts(_time.GetElapsedTime(0), _store.State, _replica.Membership) { Local = local });
        _fitness.Publish(_serving.Decision);
        return _announcer.RunOnceAsync(CancellationToken.None);
    }

    private static ServiceDefinition Service(string name, IPAddress address) =>
        new(name, [address], 80, Protocol.Tcp, ForwardingMode.L4, HashPolicy.FiveTuple, 80);
}
