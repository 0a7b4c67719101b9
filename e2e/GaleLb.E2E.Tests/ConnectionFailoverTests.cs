using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests;

/// <summary>Replicas that copy their connections to each other.</summary>
public sealed class ConnectionFailoverFixture : FailoverFixture
{
    protected override string[] Settings => [.. base.Settings, "GALE_MOVING_SOURCES=true"];
}

/// <summary>Open connections outlive the replica that carried them, because the others have copies of them.</summary>
public sealed class ConnectionFailoverTests(ConnectionFailoverFixture fixture)
    : ClusterTests(fixture), IClassFixture<ConnectionFailoverFixture>
{
    private const int Held = 300;
    private static readonly AddressFamily[] Families = [AddressFamily.InterNetwork, AddressFamily.InterNetworkV6];
    private static readonly ImmutableArray<IPEndPoint> Services =
        [.. from family in Families from host in new[] { 50, 51, 52 } select new IPEndPoint(
            Topology.Address(1, host, family), Topology.ClientsPort)];

    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Pause = Second / 5;

    /// <summary>Younger connections may end with their machine: their copies were under way. On a slow machine that takes longer.</summary>
    private static readonly TimeSpan CopyTime = Second;

    [RootFact]
    public Task Machine_DisappearsAndReturns_OpenConnectionsContinue() => ObserveAsync(async () =>
    {
        await PrepareAsync();
        await using var connections = new HeldConnections(Pause);
        await connections.OpenAsync(Held, Services);
        var opening = connections.OpenAsync(400, TimeSpan.FromMilliseconds(10), Services);
        await Task.Delay(2 * Second);

        var cut = DateTime.UtcNow;
        await Topology.PlugMachineAsync(1, plugged: false);
        await opening;
        await Task.Delay(6 * Second);
        var back = DateTime.UtcNow;
        await Topology.PlugMachineAsync(1, plugged: true);
        await Cluster.WaitForSameTableAsync(Cluster.AllReplicas);
        await Eventually.HoldsAsync(
            "replica 1 has its source addresses again", async () => HasItsSources(await Cluster.Api(3).HoldersAsync(), 1));
        await Task.Delay(3 * Second);
        await Topology.PlugMachineAsync(2, plugged: false);
        await Task.Delay(6 * Second);
        await Topology.PlugMachineAsync(2, plugged: true);

        var all = await connections.StopAsync();
        var old = all.Where(c => c.Opened < cut - CopyTime).ToList();
        old.Count.Should().BeGreaterThan(Held);
        old.Where(c => c.Failure is not null).Select(c => c.Failure)
            .Should().BeEmpty($"{old.Count(c => c.Failure is not null)} of {old.Count} connections failed");
        all.Where(c => c.Opened > cut + Second && c.Opened < back).Should().OnlyContain(c => c.Failure == null);
    });

    /// <summary>Only the first replica has the connections of the others then, and it has no source address without a quorum.</summary>
    [RootFact]
    public Task TwoMachines_LosePowerAndOneBoots_OpenConnectionsContinue() => ObserveAsync(async () =>
    {
        await PrepareAsync();
        await using var connections = new HeldConnections(Pause, patience: 120 * Second);
        await connections.OpenAsync(Services.Length * 5, Services);
        await Task.Delay(CopyTime);

        await Task.WhenAll(Topology.PlugMachineAsync(2, plugged: false), Topology.PlugMachineAsync(3, plugged: false));
        try
        {
            Daemon.KillTogether([Cluster.Replica(2), Cluster.Replica(3)]);
            await Command.SucceedAsync(
                "nsenter", $"--net={Topology.Replica(2).Path}", Repository.Binary("gale-lb"), "--config",
                Path.Combine(Cluster.Directory, "lb-2", "lb.toml"), "--detach");
            await Topology.PlugMachineAsync(2, plugged: true);
            Cluster.StartReplica(2);

            (await connections.StopAsync()).Where(c => c.Failure is not null).Should().BeEmpty();
        }
        finally
        {
            await Task.WhenAll(Topology.PlugMachineAsync(2, plugged: true), Topology.PlugMachineAsync(3, plugged: true));
        }
    });

    [RootFact]
    public Task Replica_Stops_OpenConnectionsContinue() => ObserveAsync(async () =>
    {
        await PrepareAsync();
        await using var connections = new HeldConnections(Pause, patience: 5 * Second);
        await connections.OpenAsync(Held, Services);
        await Task.Delay(CopyTime);
        var opening = connections.OpenAsync(Held, TimeSpan.FromMilliseconds(10), Services);

        (await Cluster.Replica(2).TerminateAsync()).Should().Be(0);
        await opening;
        await Task.Delay(3 * Second);

        var all = await connections.StopAsync();
        all.Should().HaveCount(2 * Held, "no replica refused a new connection");
        all.OrderBy(c => c.Opened).Take(Held).Where(c => c.Failure is not null).Should().BeEmpty();
    });

    /// <summary>The other replica must know by how much the numbers of each connection differ.</summary>
    [RootFact]
    public Task Replica_StopsWhileNodesGetProxyProtocol_OpenConnectionsContinue() => ObserveAsync(async () =>
    {
        await PrepareAsync();
        await SetProxyProtocolAsync("on");
        try
        {
            await using var connections = new HeldConnections(Pause, patience: 5 * Second);
            await connections.OpenAsync(Held, Services);
            await Task.Delay(CopyTime);

            (await Cluster.Replica(2).TerminateAsync()).Should().Be(0);
            await Task.Delay(3 * Second);
            await connections.AnswerAsync(Held);

            (await connections.StopAsync()).Where(c => c.Failure is not null).Should().BeEmpty();
        }
        finally
        {
            await SetProxyProtocolAsync("off");
        }
    });

    /// <summary>After a move, the client's segments come through another replica than the node's.</summary>
    [RootFact]
    public Task Address_MovesWhileNodesGetProxyProtocol_TransfersContinueUnchanged() => ObserveAsync(async () =>
    {
        await PrepareAsync();
        await SetProxyProtocolAsync("on");
        try
        {
            await Task.WhenAll(TransferAsync(Services[0]), TransferAsync(Services[3]));
        }
        finally
        {
            await SetProxyProtocolAsync("off");
        }
    });

    /// <summary>
    /// Uploads random bytes and downloads them again over the same connection. Meanwhile, the service address moves four times.
    /// </summary>
    private async Task TransferAsync(IPEndPoint service)
    {
        const int Size = 20_000_000;
        const int Part = 200_000;
        using var deadline = new CancellationTokenSource(120 * Second);
        var sent = RandomNumberGenerator.GetBytes(Size);
        var received = new byte[Size];
        using var socket = await Topology.Client.ConnectAsync(service, deadline.Token);
        await using var stream = new NetworkStream(socket);

        await stream.WriteAsync(Encoding.ASCII.GetBytes($"POST /back/{Size} HTTP/1.1\r\nHost: service\r\n\r\n"), deadline.Token);
        await TransferThroughAsync([2, 3], part => stream.WriteAsync(sent.AsMemory(part, Part), deadline.Token));
        for (var head = ""; !head.EndsWith("\r\n\r\n", StringComparison.Ordinal); head += (char)received[0])
        {
            await stream.ReadExactlyAsync(received.AsMemory(0, 1), deadline.Token);
        }

        await TransferThroughAsync([1, 2], part => stream.ReadExactlyAsync(received.AsMemory(part, Part), deadline.Token));
        SHA256.HashData(received).Should().Equal(SHA256.HashData(sent));

        async Task TransferThroughAsync(int[] replicas, Func<int, ValueTask> transfer)
        {
            var moving = Task.CompletedTask;
            for (var part = 0; part < Size; part += Part)
            {
                // One quarter during each move, and one after it.
                if (part % (Size / 2) == 0)
                {
                    moving = MoveClientAsync(service.Address, replicas[part / (Size / 2)]);
                }
                else if (part % (Size / 4) == 0)
                {
                    await moving;
                }

                await Task.Delay(10, deadline.Token);
                await transfer(part);
            }
        }
    }

    /// <summary>Moves an address, and waits until the client sends its packets to the new holder.</summary>
    private async Task MoveClientAsync(IPAddress address, int to)
    {
        var mac = await Topology.PublicMacAsync(Topology.Replica(to));
        await Eventually.HoldsAsync($"the client finds {address} on replica {to}", async () =>
        {
            await MoveAsync(address, to);
            return (await Command.SucceedAsync("ip", "-n", Topology.Client.Name, "neigh", "show", $"{address}"))
                .Contains(mac, StringComparison.Ordinal);
        });
    }

    private static async Task SetProxyProtocolAsync(string value) =>
        (await Command.InAsync(
            Topology.Replica(1), Repository.Binary("galectl"), "services", "set", "default", "--proxy-protocol",
            value)).ExitCode.Should().Be(0);

    private async Task PrepareAsync()
    {
        await Eventually.HoldsAsync("each replica has its source address and a service address", async () =>
        {
            var holders = await Cluster.Api(3).HoldersAsync();
            return Cluster.AllReplicas.All(n => HasItsSources(holders, n)) && Services.All(s => holders.GetValueOrDefault(s.Address) != 0);
        });
        foreach (var (service, replica) in Services.Zip([.. Cluster.AllReplicas, .. Cluster.AllReplicas]))
        {
            await MoveAsync(service.Address, replica);
        }
    }

    /// <summary>
    /// Repeats the request: on a busy machine, another replica may get the address because this one was silent for a moment.
    /// </summary>
    private Task<TimeSpan> MoveAsync(IPAddress address, int to) => Eventually.HoldsAsync($"{address} has moved to replica {to}", async () =>
    {
        if ((await Cluster.Api(3).HoldersAsync()).GetValueOrDefault(address) == to)
        {
            return true;
        }

        await Command.InAsync(
            Topology.Replica(1), Repository.Binary("galectl"), "addresses", "move", $"{address}", $"{Topology.PrivateAddress(to)}");
        return false;
    });

    private static bool HasItsSources(Dictionary<IPAddress, int> holders, int replica) =>
        Families.All(family => holders.GetValueOrDefault(Topology.Address(2, 50 + replica, family)) == replica);
}
