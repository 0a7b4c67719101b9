using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using System.Text;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Routing;

/// <summary>Replicas with routed service addresses that copy their connections to each other.</summary>
public sealed class RoutedConnectionFixture : RoutedAddressFixture
{
    protected override string[] Settings => [.. base.Settings, "GALE_MOVING_SOURCES=true"];

    protected override ClusterShape Shape => ClusterShape.Dual with { HasDatagrams = true, HasPriority = true };
}

/// <summary>
/// Open connections continue when the router sends them to another replica. It spreads them anew each time a route comes or goes, so this
/// concerns also those of the replicas to which nothing has happened.
/// </summary>
public sealed class RoutedConnectionTests(RoutedConnectionFixture fixture) : ClusterTests(fixture), IClassFixture<RoutedConnectionFixture>
{
    private const int Held = 60;
    private const int Opened = 300;
    private const int Flows = 20;
    private static readonly ImmutableArray<AddressFamily> Families = [AddressFamily.InterNetwork, AddressFamily.InterNetworkV6];
    private static readonly ImmutableArray<IPEndPoint> Services =
        [.. from family in Families from host in new[] { 50, 51, 52 } select new IPEndPoint(
            Topology.Address(9, host, family), Topology.ClientsPort)];

    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    [Trait("Category", "Routing")]
    [RoutingFact]
    public Task Machine_DisappearsAndReturns_OpenConnectionsContinue() => WithConnectionsAsync(async connections =>
    {
        foreach (var replica in new[] { 1, await Cluster.WaitForLeaderAsync(Cluster.AllReplicas) })
        {
            await CutAsync(replica);
            await WaitForRoutesAsync(Cluster.AllReplicas.Remove(replica));
            await connections.EachAnswersAsync();
            await Topology.PlugMachineAsync(replica, plugged: true);
            await WaitForRoutesAsync(Cluster.AllReplicas);
            await connections.EachAnswersAsync();
        }
    });

    [RoutingFact]
    public Task Replica_StopsAndStarts_OpenConnectionsContinue() => WithConnectionsAsync(async connections =>
    {
        await using var handshakes = new Handshakes(Services);
        (await Cluster.Replica(2).TerminateAsync()).Should().Be(0);
        await WaitForRoutesAsync([1, 3]);
        await handshakes.ShouldBeAcceptedAsync();
        await connections.EachAnswersAsync();
        Cluster.StartReplica(2);
        await WaitForRoutesAsync(Cluster.AllReplicas);
        await connections.EachAnswersAsync();
    });

    [Trait("Category", "Routing")]
    [RoutingFact]
    public Task Replica_KilledAndStarted_OpenConnectionsContinue() => WithConnectionsAsync(async connections =>
    {
        Cluster.Replica(3).Kill();
        await using var handshakes = new Handshakes(Services);
        await WaitForRoutesAsync([1, 2]);
        await handshakes.ShouldBeAcceptedAsync();
        await connections.EachAnswersAsync();
        Cluster.StartReplica(3);
        await WaitForRoutesAsync(Cluster.AllReplicas);
        await connections.EachAnswersAsync();
    });

    /// <summary>
    /// Until another replica has its source address, the kernel opens connections from there, and nobody copies them. The next process
    /// does.
    /// </summary>
    [Trait("Category", "Routing")]
    [RoutingFact]
    public Task Replica_CrashesAndIsRestarted_ConnectionsOpenedMeanwhileContinue() => WithConnectionsAsync(async _ =>
    {
        await using var meanwhile = new HeldConnections(Second / 5);
        Cluster.Replica(3).Kill();
        var opening = meanwhile.OpenAsync(Opened, TimeSpan.FromMilliseconds(2), Services);
        await Task.Delay(Second); // RestartSec
        Cluster.StartReplica(3);
        await opening;
        await WaitForRoutesAsync(Cluster.AllReplicas);
        await meanwhile.EachAnswersAsync();
        var all = await meanwhile.StopAsync();
        all.Should().HaveCount(Opened);
        all.Where(c => c.Failure is not null).Select(c => c.Failure).Should().BeEmpty();
    });

    /// <summary>It keeps its source address, but announces nothing itself any more. The route to the whole network remains.</summary>
    [Trait("Category", "Routing")]
    [RoutingFact]
    public Task Quorum_IsLost_TheLastReplicaGoesOn() => ObserveAsync(async () =>
    {
        await WaitForRoutesAsync(Cluster.AllReplicas);
        try
        {
            await CutAsync(1);
            await WaitForRoutesAsync([2, 3]);
            await CutAsync(2);
            await Eventually.HoldsAsync("only the route to the network remains", () => RoutingDaemons.HasRoutesThroughAsync());

            await using var connections = new HeldConnections(Second / 5);
            await connections.OpenAsync(Held, Services);
            await connections.AnswerAsync(20 * Held);
            (await connections.StopAsync()).Where(c => c.Failure is not null).Should().BeEmpty();
        }
        finally
        {
            await Topology.PlugMachineAsync(1, plugged: true);
            await Topology.PlugMachineAsync(2, plugged: true);
        }
    });

    /// <summary>Runs a test while requests, downloads and datagrams pass all replicas, and checks that each has reached its end.</summary>
    /// <param name="test">Gets the connections on which requests are sent.</param>
    private Task WithConnectionsAsync(
        Func<HeldConnections, Task> test, [System.Runtime.CompilerServices.CallerMemberName] string name = "") => ObserveAsync(async () =>
    {
        await WaitForRoutesAsync(Cluster.AllReplicas);
        await using var connections = new HeldConnections(Second / 5);
        var copied = await connections.OpenCopiedAsync(Held, Services, Cluster, Cluster.AllReplicas);
        using var stop = new CancellationTokenSource();
        var sockets = await Task.WhenAll(Services.Select(service => Topology.Client.ConnectAsync(service, CancellationToken.None)));
        string[] names = [.. sockets.Select(HeldConnections.NameOf)];
        Task<long>[] downloads = [.. sockets.Select(socket => DownloadAsync(socket, stop.Token))];
        ImmutableArray<Socket> datagrams = [.. Services.SelectMany(service => Topology.Client.OpenDatagrams(service, Flows))];
        // Brief exchanges are not copied, and one begins again if a busy machine moves it to another replica.
        await Eventually.HoldsAsync("all replicas have copies of the downloads and the UDP flows", async () =>
        {
            await WhenceAsync(datagrams);
            return await Cluster.HasCopiesAsync([.. names, .. datagrams.Select(HeldConnections.NameOf)], Cluster.AllReplicas);
        });
        var senders = await WhenceAsync(datagrams);

        await test(connections);

        await connections.ShouldContinueAsync(copied);
        (await WhenceAsync(datagrams)).Should().Equal(senders, "nodes see the same senders");
        datagrams.ToList().ForEach(socket => socket.Dispose());
        await stop.CancelAsync();
        (await Task.WhenAll(downloads)).Should().OnlyContain(bytes => bytes > 0);
    }, name);

    /// <summary>
    /// Takes a machine off both networks: first from the other replicas, to which it would otherwise hand its addresses over.
    /// </summary>
    private static async Task CutAsync(int replica)
    {
        await Topology.PlugAsync($"lb-{replica}", plugged: false);
        await Topology.PlugMachineAsync(replica, plugged: false);
    }

    private Task<TimeSpan> WaitForRoutesAsync(IReadOnlyList<int> replicas) =>
        Eventually.HoldsAsync($"the router has routes through {string.Join(", ", replicas)}, which have their source addresses", async () =>
        {
            var holders = await Cluster.Api(replicas[0]).HoldersAsync();
            return await RoutingDaemons.HasRoutesThroughAsync(replicas)
                && replicas.All(
                    replica => Families.All(family => holders.GetValueOrDefault(Topology.Address(2, 50 + replica, family)) == replica));
        });

    /// <summary>Reads a long response slowly until it is cancelled, and returns how much came.</summary>
    private static async Task<long> DownloadAsync(Socket opened, CancellationToken stop)
    {
        const int Size = 50_000_000;
        using var socket = opened;
        var service = socket.RemoteEndPoint;
        await socket.SendAsync(Encoding.ASCII.GetBytes($"GET /bytes/{Size} HTTP/1.1\r\nHost: service\r\n\r\n"), CancellationToken.None);
        var buffer = new byte[4 * 1024];
        long received = 0;
        while (!stop.IsCancellationRequested && received < Size)
        {
            using var deadline = new CancellationTokenSource(Eventually.Limit);
            var got = await socket.ReceiveAsync(buffer, deadline.Token);
            received = got > 0 ? received + got : throw new IOException($"the download from {service} ended after {received} bytes");
            await Task.Delay(10, CancellationToken.None);
        }

        return received;
    }

    /// <summary>
    /// Sends a datagram on each socket, again if there is no answer, and returns the node that has answered and the sender that it has
    /// seen.
    /// </summary>
    private static Task<string[]> WhenceAsync(ImmutableArray<Socket> sockets) => Task.WhenAll(sockets.Select(async socket =>
    {
        var buffer = new byte[256];
        while (socket.Available > 0)
        {
            await socket.ReceiveAsync(buffer, CancellationToken.None); // a late answer
        }

        for (var time = 0; time < Eventually.Patience.TotalSeconds; time++)
        {
            using var deadline = new CancellationTokenSource(Second);
            try
            {
                await socket.SendAsync("whence"u8.ToArray(), deadline.Token);
                return Encoding.ASCII.GetString(buffer, 0, await socket.ReceiveAsync(buffer, deadline.Token));
            }
            catch (OperationCanceledException)
            {
                // Datagrams get lost.
            }
        }

        throw new IOException($"no answer to any datagram from {socket.LocalEndPoint}");
    }));
}
