using System.Collections.Immutable;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests;

/// <summary>Replicas whose service addresses move.</summary>
public class FailoverFixture : ClusterFixture
{
    protected override string[] Settings => ["GALE_FAILOVER=arp"];

    protected override ClusterShape Shape => ClusterShape.Dual;

    public override async Task InitializeAsync()
    {
        await base.InitializeAsync();
        foreach (var replica in Environment.IsPrivilegedProcess ? Cluster.AllReplicas : [])
        {
            await Topology.Replica(replica).SetAsync("net.ipv4.conf.all.arp_announce", "2");
        }
    }
}

/// <summary>
/// Service addresses that move between replicas. Somebody asks for them by ARP and neighbour discovery all the time: never do two replicas
/// have one.
/// </summary>
public sealed class FailoverTests(FailoverFixture fixture) : ClusterTests(fixture), IClassFixture<FailoverFixture>
{
    private static readonly ImmutableArray<IPAddress> Addresses =
        [.. from family in new[] { AddressFamily.InterNetwork, AddressFamily.InterNetworkV6 } from host in new[] { 50, 51, 52 }
            select Topology.Address(1, host, family)];

    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    /// <summary>Several times what failover takes, as a machine may be slow.</summary>
    private static readonly TimeSpan LongOutage = 2 * Second;

    [RootFact]
    public Task Holder_MachineDisappears_AnotherServesItsAddresses() => WatchAsync(async () =>
    {
        var leader = await Cluster.WaitForLeaderAsync(Cluster.AllReplicas);
        await FailAsync(Cluster.AllReplicas.Remove(leader)[0]);
    });

    [RootFact]
    public Task Leader_MachineDisappears_AnotherServesItsAddresses() => WatchAsync(async () =>
        await FailAsync(await Cluster.WaitForLeaderAsync(Cluster.AllReplicas)));

    /// <summary>It still has the clients' network, and answers there until its leases are over.</summary>
    [RootFact]
    public Task Holder_CutOffFromTheOthers_LosesItsAddresses() => WatchAsync(async () =>
    {
        await using var connections = ConnectTo(2);
        await Topology.PlugAsync("lb-2", plugged: false);
        try
        {
            await Task.Delay(3 * Second);
            (await connections.LongestOutageAsync()).Should().BePositive().And.BeLessThan(LongOutage);
            (await Cluster.Api(1).HoldersAsync()).Values.Should().NotContain(2);
        }
        finally
        {
            await Topology.PlugAsync("lb-2", plugged: true);
        }

        await Cluster.WaitForSameTableAsync(Cluster.AllReplicas);
        await Task.Delay(2 * Second);
        (await Cluster.Api(2).HoldersAsync()).Values
            .Should().NotContain(2, "connections through the others would end if the addresses returned");
    });

    [RootFact]
    public Task Holder_WithoutALinkToClients_HandsItsAddressesOver() => WatchAsync(async () =>
    {
        await using var connections = ConnectTo(2);
        await Command.SucceedAsync("ip", "-n", Topology.PublicSwitch.Name, "link", "set", "lb-2", "down");
        try
        {
            await Task.Delay(3 * Second);
            (await connections.LongestOutageAsync()).Should().BeLessThan(LongOutage);
            (await Cluster.Api(1).HoldersAsync()).Values.Should().NotContain(2);
        }
        finally
        {
            await Command.SucceedAsync("ip", "-n", Topology.PublicSwitch.Name, "link", "set", "lb-2", "up");
        }
    });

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

            await Eventually.HoldsAsync("its addresses have moved", async () => !(await Cluster.Api(1).HoldersAsync()).ContainsValue(2));
            (await Cluster.Api(2).GetTextAsync("/api/v1/status")).Should().Contain("this replica reaches no node of service");
            await Eventually.HoldsAsync("they work again", async () => (await Task.WhenAll(Addresses.Select(ConnectsAsync))).All(c => c));
        }
        finally
        {
            await Partition.HealAsync();
        }
    });

    [RootFact]
    public Task Holder_Killed_AnotherServesItsAddresses() => WatchAsync(async () =>
    {
        await using var connections = ConnectTo(1);

        Cluster.Replica(1).Kill();

        await Task.Delay(3 * Second);
        (await connections.LongestOutageAsync()).Should().BeLessThan(LongOutage);
        (await Cluster.Api(2).HoldersAsync()).Values.Should().NotContain(1);
        Cluster.StartReplica(1);
        await Eventually.HoldsAsync("it is ready again", () => Cluster.Api(1).IsReadyAsync());
        await Task.Delay(Second);
        (await Cluster.Api(1).HoldersAsync()).Values.Should().NotContain(1);
    });

    [RootFact]
    public Task Holder_PausedForTenSeconds_LosesItsAddressesAndDoesNotTakeThemBack() => WatchAsync(async () =>
    {
        await using var connections = ConnectTo(2);
        Cluster.Replica(2).Pause();
        try
        {
            await Task.Delay(10 * Second);
        }
        finally
        {
            Cluster.Replica(2).Resume();
        }

        await Task.Delay(2 * Second);
        (await connections.LongestOutageAsync()).Should().BeLessThan(LongOutage);
        (await Cluster.Api(1).HoldersAsync()).Values.Should().NotContain(2);
    });

    [RootFact]
    public Task Address_Moved_GoesToTheReplicaThatTheOperatorNames() => WatchAsync(async () =>
    {
        var address = (await Cluster.Api(1).HoldersAsync()).First(holder => holder.Value == 1).Key;
        await using var connections = new NewConnections(Second * 5, address);
        await Task.Delay(Second / 2);

        await MoveAsync(address, 3);

        await Eventually.HoldsAsync("it has moved", async () => (await Cluster.Api(1).HoldersAsync())[address] == 3);
        await Task.Delay(3 * Second);
        (await connections.LongestOutageAsync()).Should().Be(TimeSpan.Zero, "clients repeat a SYN that nobody has answered");
    });

    [RootFact]
    public Task Holder_Stops_HandsItsAddressesOverWithoutAFailedConnection() => WatchAsync(async () =>
    {
        await using var connections = ConnectTo(3, patience: Second * 5);

        (await Cluster.Replica(3).TerminateAsync()).Should().Be(0);

        (await Cluster.Api(1).HoldersAsync()).Values.Should().NotContain(3, "it stopped only when others had its addresses");
        await Task.Delay(3 * Second);
        (await connections.LongestOutageAsync()).Should().Be(TimeSpan.Zero, "clients repeat a SYN that nobody has answered");
    });

    [RootFact]
    public Task Quorum_Lost_AddressesStopUntilItIsBack() => WatchAsync(async () =>
    {
        var address = (await Cluster.Api(1).HoldersAsync()).First(holder => holder.Value == 1).Key;
        Cluster.Replica(2).Pause();
        Cluster.Replica(3).Pause();
        try
        {
            await Task.Delay(Second);
            (await ConnectsAsync(address)).Should().BeFalse("its holder cannot know whether another one has it");
        }
        finally
        {
            Cluster.Replica(2).Resume();
            Cluster.Replica(3).Resume();
        }

        await Eventually.HoldsAsync("the address works again", () => ConnectsAsync(address));
    });

    /// <summary>Runs a test while every address has a holder, and checks that none had two.</summary>
    private Task WatchAsync(
        Func<Task> test, [System.Runtime.CompilerServices.CallerMemberName] string name = "") => ObserveAsync(async () =>
    {
        await Eventually.HoldsAsync("every address has a holder that answers", async () =>
            (await Task.WhenAll(Addresses.Select(ConnectsAsync))).All(connects => connects));
        await SpreadAsync();
        using var probe = Daemon.Start(
            Topology.Client, Path.Combine(Cluster.Directory, $"{name}.probe"), Repository.Script("address_probe.py"),
            ["pub", .. Addresses.Select(a => $"{a}")]);
        await Task.Delay(Second / 2);

        await test();

        await Task.Delay(Second / 2);
        foreach (var address in Addresses)
        {
            // A replica that answers after another one has begun to was a second holder.
            var answers = probe.Log.Split('\n').Select(line => line.Split(' '))
                .Where(words => words[0] == $"{address}" && words.Length == 2)
                .Select(words => words[1]).ToList();
            answers.Should().NotBeEmpty($"somebody has {address}");
            var holders = answers.Where((mac, i) => i == 0 || answers[i - 1] != mac).ToList();
            holders.Should().OnlyHaveUniqueItems($"{address} was answered for by {string.Join(", ", holders)}");
        }
    }, name);

    /// <summary>Takes a machine off both networks, and brings it back.</summary>
    private async Task FailAsync(int holder)
    {
        await using var connections = ConnectTo(holder);
        await Task.Delay(Second / 2);
        await Topology.PlugMachineAsync(holder, plugged: false);
        try
        {
            await Task.Delay(3 * Second);
            (await connections.LongestOutageAsync()).Should().BePositive().And.BeLessThan(LongOutage);
            (await Cluster.Api(Cluster.AllReplicas.Remove(holder)[0]).HoldersAsync()).Values.Should().NotContain(holder);
        }
        finally
        {
            await Topology.PlugMachineAsync(holder, plugged: true);
        }

        await Cluster.WaitForSameTableAsync(Cluster.AllReplicas);
        await Task.Delay(2 * Second);
        (await Cluster.Api(holder).HoldersAsync()).Values
            .Should().NotContain(holder, "connections through the others would end if the addresses returned");
    }

    /// <summary>Gives each replica one address of each IP version.</summary>
    private async Task SpreadAsync()
    {
        var holders = await Cluster.Api(1).HoldersAsync();
        foreach (var (address, i) in Addresses.Select((address, i) => (address, i)))
        {
            if (holders[address] != HolderOf(i))
            {
                await MoveAsync(address, HolderOf(i));
            }
        }

        await Eventually.HoldsAsync("each replica has its addresses", async () =>
        {
            var now = await Cluster.Api(1).HoldersAsync();
            return Addresses.Select((address, i) => now[address] == HolderOf(i)).All(isThere => isThere);
        });

        static int HolderOf(int i) => Cluster.AllReplicas[i % Cluster.AllReplicas.Length];
    }

    private static async Task MoveAsync(IPAddress address, int to) =>
        (await Command.InAsync(
            Topology.Replica(2), Repository.Binary("galectl"), "addresses", "move", $"{address}", $"{Topology.PrivateAddress(to)}"))
            .ExitCode.Should().Be(0);

    /// <summary>Opens connections to the addresses that <see cref="SpreadAsync"/> gives to a replica.</summary>
    private static NewConnections ConnectTo(int replica, TimeSpan? patience = null) =>
        new(patience ?? Second / 2, Addresses[replica - 1], Addresses[Cluster.AllReplicas.Length + replica - 1]);

    private static async Task<bool> ConnectsAsync(IPAddress address)
    {
        using var timeout = new CancellationTokenSource(Second / 2);
        try
        {
            using var socket = await Topology.Client.ConnectAsync(new IPEndPoint(address, Topology.ClientsPort), timeout.Token);
            return true;
        }
        catch (Exception error) when (error is OperationCanceledException or SocketException)
        {
            return false;
        }
    }
}
