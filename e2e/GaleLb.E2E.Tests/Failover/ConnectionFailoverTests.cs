using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Text;
using GaleLb.E2E.Tests.Harness;
using GaleLb.E2E.Tests.Recovery;

namespace GaleLb.E2E.Tests.Failover;

/// <summary>Replicas that copy their connections to each other.</summary>
public class ConnectionFailoverFixture : FailoverFixture
{
    protected override string[] Settings => [.. base.Settings, "GALE_MOVING_SOURCES=true"];
}

/// <summary>Open connections outlive the replica that carried them, because the others have copies of them.</summary>
public abstract class ConnectionFailoverTests(ConnectionFailoverFixture fixture) : ClusterTests(fixture)
{
    private const int Held = 60;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    [RootFact]
    public Task Machine_DisappearsAndReturns_OpenConnectionsContinue() => WithConnectionsAsync(async connections =>
    {
        foreach (var machine in new[] { 1, 2 })
        {
            await using var meanwhile = new HeldConnections(Pause);
            IReadOnlyList<string> later;
            await Topology.PlugMachineAsync(machine, plugged: false);
            try
            {
                await Cluster.WaitForTakeoverAsync(machine);
                await connections.EachAnswersAsync();
                later = await meanwhile.OpenCopiedAsync(Held, MovingAddresses.Services, Cluster, Cluster.AllReplicas.Remove(machine));
            }
            finally
            {
                await Topology.PlugMachineAsync(machine, plugged: true);
            }

            await Cluster.WaitForSourcesAsync(Cluster.AllReplicas);
            await Cluster.WaitForCopiesAsync(() => [.. connections.Open, .. meanwhile.Open], Cluster.AllReplicas);
            await connections.EachAnswersAsync();
            await meanwhile.ShouldContinueAsync(later);
        }
    });

    [RootFact]
    public Task Disconnect_OfOneNode_CountsNoCopiesAndLeavesTheOthers() => ObserveAsync(async () =>
    {
        await PrepareAsync();
        await Cluster.Api(1).WriteAsync(HttpMethod.Delete, $"/api/v1/connections?service={Cluster.Service}");
        await using var held = new HeldConnections(Pause);
        var names = await held.OpenCopiedAsync(Held, MovingAddresses.Services, Cluster, Cluster.AllReplicas);
        // The packets of these clients then pass replica 2, and those of their nodes replica 1.
        await MoveClientAsync(MovingAddresses.All[0], to: 2);
        await held.EachAnswersAsync();
        await Eventually.HoldsAsync("each connection counts once", async () =>
            (await Cluster.Api(2).GetAsync("/api/v1/connections/top")).GetProperty("connections").GetInt32() == held.Open.Count);

        var ended = await Command.InAsync(Topology.Replica(3), Repository.Binary("galectl"), "disconnect", "--node", "node-1");

        await held.EachAnswersAsync();
        var connections = (await held.StopAsync()).Where(c => names.Contains(c.Name)).ToList();
        connections.Should().OnlyContain(c => (c.Failure != null) == (c.Node == "node-1"));
        (ended.ExitCode, ended.Output).Should().Be((0, $"ended {connections.Count(c => c.Node == "node-1")} connections\n"));
    });

    /// <summary>Only the first replica has the connections of the others then, and it has no source address without a quorum.</summary>
    [RootFact]
    public Task TwoMachines_LosePowerAndOneBoots_OpenConnectionsContinue() => WithConnectionsAsync(async connections =>
    {
        await Task.WhenAll(Topology.PlugMachineAsync(2, plugged: false), Topology.PlugMachineAsync(3, plugged: false));
        try
        {
            Daemon.KillTogether([Cluster.Replica(2), Cluster.Replica(3)]);
            await Command.SucceedAsync(
                "nsenter", $"--net={Topology.Replica(2).Path}", Repository.Binary("gale-lb"), "--config",
                Path.Combine(Cluster.Directory, "lb-2", "lb.toml"), "--detach");
            // A machine boots without the addresses that gale-lb has added. Its kernel would reset the connections to them.
            foreach (var device in new[] { "pub", "priv" })
            {
                await Command.SucceedAsync("ip", "-n", Topology.Replica(2).Name, "address", "flush", "dev", device, "dynamic");
            }

            await Topology.PlugMachineAsync(2, plugged: true);
            Cluster.StartReplica(2);

            await connections.EachAnswersAsync();
        }
        finally
        {
            await Task.WhenAll(Topology.PlugMachineAsync(2, plugged: true), Topology.PlugMachineAsync(3, plugged: true));
        }
    });

    [RootFact]
    public Task Replica_Stops_OpenConnectionsContinue() => WithConnectionsAsync(async _ =>
    {
        await using var handshakes = new Handshakes(MovingAddresses.Services);

        await StopAsync(2);

        await handshakes.ShouldBeAcceptedAsync();
    });

    /// <summary>The new member inherits the source addresses, which another replica holds for the former member.</summary>
    [RootFact]
    public Task Replica_IsReplacedWhileAnotherHoldsItsSources_OpenConnectionsContinue() => WithConnectionsAsync(async connections =>
    {
        var page = new ManualPage(RecoveryPage.Name, Cluster);
        await StopAsync(3);
        await connections.EachAnswersAsync();
        (await Cluster.Api(1).HoldersAsync())[Topology.Address(2, 53, AddressFamily.InterNetwork)].Should().BeOneOf(1, 2);
        var before = await Cluster.Api(1).CatchUpAsync();

        await page.RunLineAsync(3, "rm -r /var/lib/gale-lb && gale-lb --config /etc/gale-lb/lb.toml --detach");
        Cluster.StartReplica(3);
        await page.RunLineAsync(1, $"galectl cluster replace {await Cluster.Api(1).FormerMemberAsync(3)}");

        await Cluster.WaitForReadyAsync();
        await Cluster.WaitForSourcesAsync(Cluster.AllReplicas);
        (await Cluster.Api(1).EventsAsync(before)).Should().NotContain(e => e.Kind == "address_released", "sources always have a holder");
    });

    /// <summary>The other replica must know by how much the numbers of each connection differ.</summary>
    [RootFact]
    public Task Replica_StopsWhileNodesGetProxyProtocol_OpenConnectionsContinue() =>
        WithProxyProtocolAsync(() => WithConnectionsAsync(_ => StopAsync(2)));

    /// <summary>After a move, the client's segments come through another replica than the node's.</summary>
    [RootFact]
    public Task Address_MovesWhileNodesGetProxyProtocol_TransfersContinueUnchanged() =>
        WithProxyProtocolAsync(() => ObserveAsync(async () =>
        {
            await PrepareAsync();
            await Task.WhenAll(TransferAsync(MovingAddresses.Services[0]), TransferAsync(MovingAddresses.Services[3]));
        }));

    /// <summary>
    /// Uploads random bytes and downloads them again over the same connection. Meanwhile, the service address moves four times.
    /// </summary>
    private async Task TransferAsync(IPEndPoint service)
    {
        const int Size = 20_000_000;
        const int Part = 200_000;
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(5));
        var sent = RandomNumberGenerator.GetBytes(Size);
        var received = new byte[Size];
        using var socket = await Topology.Client.ConnectAsync(service, deadline.Token);
        await using var stream = new NetworkStream(socket);

        await stream.WriteAsync(Encoding.ASCII.GetBytes($"POST /back/{Size} HTTP/1.1\r\nHost: service\r\n\r\n"), deadline.Token);
        await Cluster.WaitForCopiesAsync(() => [HeldConnections.NameOf(socket)], Cluster.AllReplicas);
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
            await Cluster.MoveAsync(address, to);
            return (await Command.SucceedAsync("ip", "-n", Topology.Client.Name, "neigh", "show", $"{address}"))
                .Contains(mac, StringComparison.Ordinal);
        });
    }

    private async Task StopAsync(int replica)
    {
        (await Cluster.Replica(replica).TerminateAsync()).Should().Be(0);
        Cluster.Replica(replica).Log.Should().NotContain("failed; retrying", "no part outlives one that it uses");
        await Cluster.WaitForTakeoverAsync(replica);
    }

    /// <summary>Runs a test while connections pass all replicas, and checks that each of them continues.</summary>
    private Task WithConnectionsAsync(Func<HeldConnections, Task> test, [CallerMemberName] string name = "") => ObserveAsync(async () =>
    {
        await PrepareAsync();
        await using var connections = new HeldConnections(Pause);
        var copied = await connections.OpenCopiedAsync(Held, MovingAddresses.Services, Cluster, Cluster.AllReplicas);

        await test(connections);

        await connections.EachAnswersAsync();
        await connections.ShouldContinueAsync(copied);
    }, name);

    /// <summary>The test itself waits until the kernels have the change.</summary>
    private async Task WithProxyProtocolAsync(Func<Task> test)
    {
        await Cluster.MendAsync();
        await SetAsync("on");
        try
        {
            await test();
        }
        finally
        {
            await SetAsync("off");
        }

        static Task SetAsync(string value) => Command.SucceedAsync(
            "nsenter", $"--net={Topology.Replica(1).Path}", Repository.Binary("galectl"), "services", "set", Cluster.Service,
            "--proxy-protocol", value);
    }

    private async Task PrepareAsync()
    {
        await Cluster.WaitForSourcesAsync(Cluster.AllReplicas);
        await Cluster.SpreadAddressesAsync();
        await MovingAddresses.WaitForAnswersAsync();
    }
}

[Collection(nameof(MovingAddressesFixture))]
public sealed class ConnectionFailoverTestsApart(MovingAddressesFixture fixture) : ConnectionFailoverTests(fixture);

public sealed class SharedConnectionFailoverFixture : ConnectionFailoverFixture
{
    protected override string[] Settings => [.. base.Settings, "GALE_SHARED_MACHINES=true"];
}

[Trait("Category", "Long")]
public sealed class ConnectionFailoverTestsShared(SharedConnectionFailoverFixture fixture)
    : ConnectionFailoverTests(fixture), IClassFixture<SharedConnectionFailoverFixture>;
