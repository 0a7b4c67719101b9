using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Failover;

/// <summary>Replicas whose service addresses move.</summary>
public class FailoverFixture : ClusterFixture
{
    protected override string[] Settings => ["GALE_FAILOVER=arp"];

    protected override ClusterShape Shape => ClusterShape.Dual with { HasPriority = true };

    public override async Task InitializeAsync()
    {
        await base.InitializeAsync();
        foreach (var replica in RootFactAttribute.CanRun ? Cluster.AllReplicas : [])
        {
            await Topology.Replica(replica).SetAsync("net.ipv4.conf.all.arp_announce", "2");
        }
    }
}

/// <summary>
/// Service addresses that move between replicas. Somebody asks for them by ARP and neighbour discovery all the time: never do two replicas
/// have one. <c>./build.sh bench recovery</c> measures how long it takes.
/// </summary>
public abstract class FailoverTests(FailoverFixture fixture) : SingleHolderTests(fixture)
{
    [RootFact]
    public Task Holder_MachineDisappears_AnotherServesItsAddresses() => WatchAsync(async () =>
        await UnplugAsync(Cluster.AllReplicas.Remove(await Cluster.WaitForLeaderAsync(Cluster.AllReplicas))[0]));

    [RootFact]
    public Task Leader_MachineDisappears_AnotherServesItsAddresses() => WatchAsync(async () =>
        await UnplugAsync(await Cluster.WaitForLeaderAsync(Cluster.AllReplicas)));

    /// <summary>It still has the clients' network, and answers there until its leases are over.</summary>
    [RootFact]
    public Task Holder_CutOffFromTheOthers_LosesItsAddresses() => WatchAsync(() =>
        FailAsync(2, () => Topology.PlugAsync("lb-2", plugged: false), () => Topology.PlugAsync("lb-2", plugged: true)));

    [RootFact]
    public Task Holder_WithoutALinkToClients_HandsItsAddressesOver() => WatchAsync(() => FailAsync(
        2, () => Command.SucceedAsync("ip", "-n", Topology.PublicSwitch.Name, "link", "set", "lb-2", "down"),
        () => Command.SucceedAsync("ip", "-n", Topology.PublicSwitch.Name, "link", "set", "lb-2", "up")));

    /// <summary>Heartbeats still arrive, so the nodes stay routable.</summary>
    [RootFact]
    public Task Holder_ReachesNoNode_HandsItsAddressesOverAndWarns() => WatchAsync(async () =>
    {
        try
        {
            foreach (var node in Cluster.Shape.Nodes)
            {
                await Partition.CutServicesAsync(2, node);
            }

            await Eventually.HoldsAsync("it warns", async () =>
                (await Cluster.Api(2).GetTextAsync("/api/v1/status"))
                    .Contains("this replica reaches no node of service", StringComparison.Ordinal));
            await Cluster.WaitForTakeoverAsync(from: 2);
        }
        finally
        {
            await Partition.HealAsync();
        }
    });

    [RootFact]
    public Task Holder_Killed_AnotherServesItsAddresses() => WatchAsync(() =>
        FailAsync(1, () => Campaign.Done(Cluster.Replica(1).Kill), () => Campaign.Done(() => Cluster.StartReplica(1))));

    [RootFact]
    public Task Holder_Paused_LosesItsAddressesAndDoesNotTakeThemBack() => WatchAsync(() =>
        FailAsync(2, () => Campaign.Done(Cluster.Replica(2).Pause), () => Campaign.Done(Cluster.Replica(2).Resume)));

    [RootFact]
    public Task Address_Moved_GoesToTheReplicaThatTheOperatorNames() => WatchAsync(async () =>
    {
        await using var handshakes = new Handshakes(MovingAddresses.Services);

        await Task.WhenAll(Cluster.MoveAsync(MovingAddresses.All[0], 3), Cluster.MoveAsync(MovingAddresses.All[3], 3));

        await handshakes.ShouldBeAcceptedAsync();
    });

    /// <summary>A replica waits a second for the others. If a busy machine makes it give up, it is started and stopped once more.</summary>
    [RootFact]
    public Task Holder_Stops_HandsItsAddressesOverWithoutARefusedConnection() => WatchAsync(() =>
        Eventually.HoldsAsync("lb-3 has stopped only when others had its addresses", async () =>
        {
            await Cluster.MendAsync();
            await Cluster.SpreadAddressesAsync();
            var id = await Cluster.Api(3).IdAsync();
            var before = await Cluster.Api(1).CatchUpAsync();
            await using var handshakes = new Handshakes(MovingAddresses.Services);

            (await Cluster.Replica(3).TerminateAsync()).Should().Be(0);

            var events = await Cluster.Api(1).EventsAsync(before);
            await Cluster.WaitForTakeoverAsync(from: 3);
            await handshakes.ShouldBeAcceptedAsync();
            return events.Count(e => e.Cause.EndsWith($"{id} handed it over", StringComparison.Ordinal)) >= 2;
        }));

    [RootFact]
    public Task Quorum_Lost_AddressesStopUntilItIsBack() => WatchAsync(async () =>
    {
        Cluster.Replica(2).Pause();
        Cluster.Replica(3).Pause();
        try
        {
            await Eventually.HoldsAsync(
                "an address stops, since its holder cannot know whether another one has it",
                async () => !await ClientRequests.IsAnsweredAsync(MovingAddresses.All[0]));
            await Cluster.Api(1).WaitForFindingAsync("outage address_unserved");
        }
        finally
        {
            Cluster.Replica(2).Resume();
            Cluster.Replica(3).Resume();
        }

        await MovingAddresses.WaitForAnswersAsync();
    });

    private Task UnplugAsync(int holder) =>
        FailAsync(holder, () => Topology.PlugMachineAsync(holder, plugged: false), () => Topology.PlugMachineAsync(holder, plugged: true));

    /// <summary>Lets a fault last until others serve the addresses of a replica. The addresses must not return after it.</summary>
    private async Task FailAsync(int holder, Func<Task> begin, Func<Task> end)
    {
        var id = await Cluster.Api(holder).IdAsync();
        var other = Cluster.Api(Cluster.AllReplicas.Remove(holder)[0]);
        long moved;
        await using var handshakes = new Handshakes(MovingAddresses.Services);
        await begin();
        try
        {
            await Cluster.WaitForTakeoverAsync(holder);
            await handshakes.ShouldBeAcceptedAsync();
            moved = await other.CatchUpAsync();
        }
        finally
        {
            await end();
        }

        await Cluster.MendAsync();
        await ProbeAsync(times: 15);
        (await other.EventsAsync(moved)).Select(e => e.Cause).Should().NotContain(
            cause => cause.StartsWith($"to {id}:", StringComparison.Ordinal)
                && !cause.EndsWith("did not renew its lease", StringComparison.Ordinal),
            "connections through the others would end if the addresses returned");
    }
}

public sealed class FailoverTestsApart(FailoverFixture fixture)
    : FailoverTests(fixture), IClassFixture<FailoverFixture>;

public sealed class SharedFailoverFixture : FailoverFixture
{
    protected override string[] Settings => [.. base.Settings, "GALE_SHARED_MACHINES=true"];
}

[Trait("Category", "Long")]
public sealed class FailoverTestsShared(SharedFailoverFixture fixture)
    : FailoverTests(fixture), IClassFixture<SharedFailoverFixture>;
