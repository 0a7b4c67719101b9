using System.Collections.Immutable;
using System.Net;
using GaleLb.Decisions.Leases;
using GaleLb.Decisions.Serving;
using GaleLb.LoadBalancer.Addresses;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using GaleLb.State.Services;
using Microsoft.Extensions.Logging.Abstractions;

namespace GaleLb.LoadBalancer.Tests.Addresses;

/// <summary>A replica leaves all clients to another one, because it is drained or has lost the nodes of one of its two services.</summary>
public sealed class RelievedReplicaTests : IAsyncDisposable
{
    private static readonly MemberId Other = new(0x22);
    private static readonly ServiceReach Reached = new(1, 1, false), Recovering = new(1, 0, false), Unreached = new(1, 0, true);
    private static readonly ServiceDefinition Database =
        new("db", [IPAddress.Parse("192.0.2.2")], 5432, Protocol.Tcp, ForwardingMode.L4, HashPolicy.FiveTuple, 5432);

    private readonly LatestFitness _fitness = new();
    private readonly HolderSide _side = new();
    private readonly NodeSide _peers = new();
    private readonly ServingMonitor _monitor;
    private readonly AddressAnnouncer _announcer;
    private readonly List<bool> _offeredWhenTold = [];
    private Task _told = Task.CompletedTask;
    private ServiceReach _database = Reached;
    private AddressAccess _access;
    private bool _lacksSession;
    private ReplicaFitness _other = new(true, true, false, Services(Reached), LogIndex.Zero);

    public RelievedReplicaTests()
    {
        _side.Replica.Apply(new AddService(Database));
        _side.Replica.Apply(new SetSourceAddresses(SoleReplica.Id, [IPAddress.Parse("10.98.2.51")]));
        _peers.Time.Advance(TimeSpan.FromSeconds(1));
        _monitor = new ServingMonitor(
            new ServingSetup(SoleReplica.Id, AddressMode.Routed), _side.Replica, _side.Store, _peers.Tables, _peers.Network,
            _side.DataPlane, _fitness, _side.Time, NullLogger<ServingMonitor>.Instance)
        {
            Paths = Given.Reach(() => Services(_database), readAccess: () => AtDatabase(_access)),
            Public = null,
            Floating = null,
            ReadLocal = () => new LocalFacts { Session = _lacksSession ? BgpSession.Missing : BgpSession.Established },
        };
        _announcer = new AddressAnnouncer(
            _side.DataPlane, _fitness, new ScriptedFlusher { Announce = TellOthersAsync }, TimeSpan.Zero, _side.Time,
            NullLogger<AddressAnnouncer>.Instance);
    }

    public async ValueTask DisposeAsync()
    {
        await _announcer.DisposeAsync();
        await _monitor.DisposeAsync();
        await _peers.DisposeAsync();
        await _side.DisposeAsync();
    }

    [Fact]
    public async Task Drain_AnotherReplicaServes_WithdrawsUntilThatStopsOrTheDrainEnds()
    {
        (await CountRoutesAsync()).Should().Be(2);
        _side.Replica.Apply(new SetMemberDrain(SoleReplica.Id, IsDrained: true));
        (await CountRoutesAsync()).Should().Be(0);

        _other = _other with { TakesAddresses = false };
        (await CountRoutesAsync(seconds: 2)).Should().Be(2);
        _other = _other with { TakesAddresses = true };
        (await CountRoutesAsync()).Should().Be(0);

        _side.Replica.Apply(new SetMemberDrain(SoleReplica.Id, IsDrained: false));
        (await CountRoutesAsync()).Should().Be(2);
    }

    [Fact]
    public async Task Routes_ChangeForADrainOrAStop_AllReplicasExpectCopiesBefore()
    {
        foreach (bool isDrained in (bool[])[false, true, true, false, false])
        {
            _side.Replica.Apply(new SetMemberDrain(SoleReplica.Id, isDrained));
            await CountRoutesAsync();
        }

        _ = _announcer.StopAsync();

        _offeredWhenTold.Should().Equal(false, true, false, true);
        _side.DataPlane.ExpectsCopies.Should().BeTrue();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Routes_StayOnLo_ExpectCopiesOnlyWhileASessionMayReturn(bool lacksSession)
    {
        _lacksSession = lacksSession;
        (await CountRoutesAsync()).Should().Be(2);
        _side.DataPlane.ExpectsCopies = false;

        await CountRoutesAsync();

        _side.DataPlane.ExpectsCopies.Should().Be(lacksSession);
    }

    [Fact]
    public async Task Drain_WithoutASession_ExpectsNoCopiesOnceTheRoutesAreGone()
    {
        _lacksSession = true;
        _side.Replica.Apply(new SetMemberDrain(SoleReplica.Id, IsDrained: true));
        (await CountRoutesAsync()).Should().Be(0);
        _side.DataPlane.ExpectsCopies = false;

        await CountRoutesAsync();

        _side.DataPlane.ExpectsCopies.Should().BeFalse();
    }

    [Fact]
    public async Task Drain_AnotherReplicaDoesNotAnswer_WithdrawsAfterAShortWait()
    {
        await CountRoutesAsync();
        _told = new TaskCompletionSource().Task;
        _side.Replica.Apply(new SetMemberDrain(SoleReplica.Id, IsDrained: true));

        await _monitor.RunOnceAsync(CancellationToken.None);
        ValueTask round = _announcer.RunOnceAsync(CancellationToken.None);
        _announcer.IsOffering.Should().BeTrue();
        _side.Time.Advance(TimeSpan.FromMilliseconds(100));
        await round;

        _announcer.IsOffering.Should().BeFalse();
    }

    [Fact]
    public async Task Drain_OfAllReplicas_KeepsTheRoutes()
    {
        await CountRoutesAsync();
        _side.Replica.Apply(new SetMemberDrain(Other, IsDrained: true));
        _side.Replica.Apply(new SetMemberDrain(SoleReplica.Id, IsDrained: true));

        (await CountRoutesAsync()).Should().Be(2);
    }

    [Fact]
    public async Task Drain_ReplicaStartsAndIsCutOff_AnnouncesNothing()
    {
        _side.Replica.Apply(new SetMemberDrain(SoleReplica.Id, IsDrained: true));
        _other = ReplicaFitness.Unknown;
        (await CountRoutesAsync()).Should().Be(0);

        _side.Replica.HasLeaderContact = false;
        (await CountRoutesAsync(seconds: 5)).Should().Be(0);
    }

    [Fact]
    public async Task Service_IsLostOnlyHere_WithdrawsThenReleasesTheSourceUntilItAnswersReliably()
    {
        _database = Unreached;
        (await CountRoutesAsync()).Should().Be(0);
        _fitness.Decision.ReleasesAddresses.Should().BeFalse("routers still send new clients");

        _database = Recovering;
        (await CountRoutesAsync()).Should().Be(0);
        _fitness.Decision.Should().Match<ServingDecision>(now => now.ReleasesAddresses && now.Unfitness != null);

        _database = Reached;
        (await CountRoutesAsync()).Should().Be(2);
        _fitness.Decision.Should().Match<ServingDecision>(now => !now.ReleasesAddresses && now.Unfitness == null);
    }

    [Theory]
    [InlineData("the other is drained", 2)]
    [InlineData("no source address", 1)]
    [InlineData("a service at its own address", 1)]
    public async Task Service_IsLostButYieldingAllWouldNotHelp_KeepsTheOthers(string reason, int routes)
    {
        Command command = reason switch
        {
            "the other is drained" => new SetMemberDrain(Other, IsDrained: true),
            "no source address" => new SetSourceAddresses(SoleReplica.Id, []),
            _ => new AddService(new("own", [], 81, Protocol.Tcp, ForwardingMode.L4, HashPolicy.FiveTuple, 81)),
        };
        _side.Replica.Apply(command).IsOk.Should().BeTrue();
        _database = Unreached;

        (await CountRoutesAsync(seconds: 3)).Should().Be(routes);
        _fitness.Decision.ReleasesAddresses.Should().BeFalse();
    }

    [Theory]
    [InlineData(true, 0)]
    [InlineData(false, 1)]
    public async Task Clients_OfOneAddressHaveNoRoute_YieldsAllOnlyToAReplicaWithADefaultRoute(bool hasDefaultRoute, int routes)
    {
        _access = new() { Unrouted = IPAddress.Parse("198.51.100.7") };
        _other = _other with { Addresses = AtDatabase(new() { HasRoutes = true, HasDefaultRoute = hasDefaultRoute }) };

        (await CountRoutesAsync(seconds: 3)).Should().Be(routes);
    }

    [Fact]
    public async Task Service_WithoutNatIsLostBesideWorkingRoutes_KeepsTheOthers()
    {
        _side.Replica.Apply(new ReplaceService(Database with { Forwarding = ForwardingMode.L3 })).IsOk.Should().BeTrue();
        (_database, _access) = (Unreached, new() { HasDefaultRoute = true });
        _other = _other with { Addresses = AtDatabase(_access) };

        (await CountRoutesAsync(seconds: 3)).Should().Be(1);
    }

    private static ImmutableSortedDictionary<IPAddress, AddressAccess> AtDatabase(AddressAccess access) =>
        ReplicaFitness.Unknown.Addresses.Add(Database.Addresses[0], access);

    private static ImmutableSortedDictionary<string, ServiceReach> Services(ServiceReach database) =>
        ReplicaFitness.Unknown.Services.Add("vip", Reached).Add("db", database);

    private async Task<int> CountRoutesAsync(int seconds = 1)
    {
        _peers.Meet(new Rpc.V1.Introduction { MemberId = Other.Value, Address = "127.0.0.2:9090", Fitness = FitnessCodec.Write(_other) });
        for (int second = 0; second < seconds; second++)
        {
            _side.Time.Advance(TimeSpan.FromSeconds(1));
            await _monitor.RunOnceAsync(CancellationToken.None);
            await _announcer.RunOnceAsync(CancellationToken.None);
        }

        IPAddress[] routes = [.. _side.DataPlane.HeldAddresses];
        return routes.Length;
    }

    private Task TellOthersAsync()
    {
        _offeredWhenTold.Add(_announcer.IsOffering);
        return _told;
    }
}
