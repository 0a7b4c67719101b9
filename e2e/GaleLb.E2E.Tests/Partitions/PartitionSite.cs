using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Partitions;

/// <summary>A cluster of one <see cref="Variant"/>, with its router and clients, whose links can fail.</summary>
/// <remarks>The client's namespace is the router too. Requests come from addresses behind it, so the replicas need their gateway.</remarks>
internal sealed class PartitionSite : IAsyncDisposable
{
    /// <summary>A client whose first SYN is lost still succeeds with its second one.</summary>
    public static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(2);

    private const int Router = 100, ClientNetwork = 3;

    private static readonly AddressFamily[] Families = [AddressFamily.InterNetwork, AddressFamily.InterNetworkV6];
    private static readonly TimeSpan RequestInterval = TimeSpan.FromMilliseconds(100);
    private static readonly ClusterShape Shape =
        new(IsWide: false, [1, 2]) { HasSecondAddresses = true, HasSessions = true, HasCaptures = false, Prepare = _ => AddRoutesAsync() };

    private readonly Cluster _cluster;
    private RoutingDaemons? _daemons;
    private PoorLinks? _poor;
    private ImmutableArray<int> _unrouted = [];

    private PartitionSite(Variant variant, Cluster cluster) => (Variant, _cluster) = (variant, cluster);

    public Variant Variant { get; }

    private IPAddress[] Addresses => [.. Families.Select(family => Topology.Address(Variant.HasBgp ? 9 : 1, 50, family))];

    /// <summary>Starts a cluster with the product's default times, but with a failover_time that a busy machine can keep.</summary>
    public static async Task<PartitionSite> StartAsync(Variant variant)
    {
        var site = new PartitionSite(variant, await Cluster.StartAsync(
            "partitions", Shape with { HasStaticNodes = variant.HasStaticNodes },
            $"GALE_FAILOVER={(variant.HasBgp ? "bgp" : "arp")}", $"GALE_WITNESS={(variant.HasWitness ? "3" : "")}", "GALE_ADDRESSES=1",
            "GALE_MOVING_SOURCES=true", "GALE_FAILOVER_TIME=2s", "GALE_ELECTION_TIMEOUT=", "GALE_CHECKS_BEFORE_ROUTING=",
            "GALE_MAX_EJECT_SHARE=", "GALE_FLOWS=16384"));
        try
        {
            site._daemons = variant.HasBgp
                ? await RoutingDaemons.StartAsync(
                    site._cluster.Directory, "interval 500 ms; multiplier 6;", new(Topology.Client, 1, Router, HasLastResort: false))
                : null;
            return site;
        }
        catch
        {
            await site.DisposeAsync();
            throw;
        }
    }

    /// <summary>Lets the links of a set fail, and repairs all others.</summary>
    public async Task ApplyAsync(FaultSet set)
    {
        await Partition.SetSwitchCutsAsync(
            Topology.PrivateSwitch,
            from cut in set.PrivateCuts from one in Ports(cut.From) from other in Ports(cut.To) select (one, other));
        await Partition.SetSwitchCutsAsync(
            Topology.PublicSwitch,
            from replica in set.Without(FaultSet.PublicLink)
            from other in Cluster.AllReplicas.Select(number => $"lb-{number}").Append("client")
            from cut in new[] { ($"lb-{replica}", other), (other, $"lb-{replica}") }
            select cut);
        await StopPoorLinksAsync();
        _poor = await PoorLinks.StartAsync(set, new(Addresses[0], Topology.ClientsPort));
        foreach (var (replica, family) in _unrouted.SelectMany(_ => Families, (replica, family) => (replica, family)))
        {
            await ChangeRouteAsync("add", replica, family);
        }

        _unrouted = set.Without(FaultSet.Route);
        foreach (var (replica, family) in _unrouted.SelectMany(_ => Families, (replica, family) => (replica, family)))
        {
            await ChangeRouteAsync("delete", replica, family);
        }

        foreach (var replica in Variant.Balancers)
        {
            await BgpSite.IpAsync(
                Topology.PublicSwitch, $"link set lb-{replica} {(set.Without(FaultSet.PublicCable).Contains(replica) ? "down" : "up")}");
        }

        await (_daemons?.SetShutSessionsAsync(set.Without(FaultSet.Sessions)) ?? Task.CompletedTask);
    }

    /// <summary>Waits until the cluster is as its variant says, serves clients, and has no outage or risk. All links must work.</summary>
    /// <param name="requests">That must have been so during this number of requests.</param>
    public async Task WaitForFirstStateAsync(int requests)
    {
        await using var clients = StartClients();
        var (since, obstacle) = (DateTime.UtcNow, "");
        try
        {
            await Eventually.HoldsAsync("the cluster is in its first state", async () =>
            {
                await Task.Delay(TimeSpan.FromMilliseconds(500));
                if (await ApproachFirstStateAsync() is { } found)
                {
                    (since, obstacle) = (DateTime.UtcNow, found);
                }

                return ServedInARow(clients, since) >= requests;
            });
        }
        catch (TimeoutException late)
        {
            var failure = clients.Answers.LastOrDefault(answer => answer.Failure is not null);
            throw new TimeoutException($"{late.Message}. The last obstacle: {obstacle}. The last failed request: {failure}", late);
        }
    }

    /// <summary>Counts the requests that have succeeded since a time and since the last failure. Older ones may still fail.</summary>
    public static int ServedInARow(Load clients, DateTime since) =>
        clients.Answers.Reverse().TakeWhile(answer => answer.At > since && answer.Failure is null).Count();

    /// <summary>Starts new connections to the service addresses in turn. Each request fills a packet.</summary>
    public Load StartClients() => new(
        new ServiceClient(ConnectRoutedAsync, RequestTimeout) { Padding = 2000 }, RequestInterval,
        [.. Addresses.Select(address => new IPEndPoint(address, Topology.ClientsPort))]);

    public async Task<Placement> ReadPlacementAsync()
    {
        var views = await Task.WhenAll(Cluster.AllReplicas.Select(async replica =>
            (Replica: replica, Status: await _cluster.Api(replica).StatusAsync())));
        var leader = views.Where(view => view.Status.IsLeader).OrderBy(view => view.Status.Term).LastOrDefault();
        var holders = leader.Replica == 0 ? [] : await _cluster.Api(leader.Replica).HoldersAsync();
        return new(
            leader.Replica, leader.Status?.Term ?? 0,
            Variant.HasBgp
                ? await Task.WhenAll(Families.Select(RoutingDaemons.NextHopsAsync))
                : [.. Addresses.Select(address => new[] { holders.GetValueOrDefault(address) }.Where(holder => holder != 0).ToList())],
            [.. from replica in Variant.Balancers
                from family in Families
                select holders.GetValueOrDefault(Topology.Address(2, 50 + replica, family))]);
    }

    public static Task<HealthAnswer[]> AskHealthAsync() => Task.WhenAll(Cluster.AllReplicas.Select(HealthAnswer.AskAsync));

    /// <summary>Saves the logs and the present state, and returns their directory.</summary>
    public Task<string> KeepAsync(FaultSet set, Exception error) =>
        FailureBundle.WriteAsync(_cluster, $"partitions-{set.Variant.Name}-{set.Name}", error, hasMaps: false);

    public async ValueTask DisposeAsync()
    {
        await StopPoorLinksAsync();
        _daemons?.Dispose();
        await _cluster.DisposeAsync();
    }

    private static IEnumerable<string> Ports(char end) =>
        end == FaultSet.Nodes ? Shape.Nodes.Select(node => $"node-{node}") : [$"lb-{end}"];

    private static async Task AddRoutesAsync()
    {
        foreach (var space in Cluster.AllReplicas.Select(Topology.Replica).Append(Topology.Client))
        {
            await space.SetAsync("net.ipv4.conf.all.arp_ignore", "1");
            await space.SetAsync("net.ipv4.conf.all.arp_announce", "2");
        }

        await BgpSite.IpAsync(Topology.Client, $"address add {PoorLinks.Monitor} dev pub");
        foreach (var family in Families)
        {
            await BgpSite.IpAsync(Topology.Client, $"address add {Topology.Address(ClientNetwork, Router, family)} dev lo");
            foreach (var replica in Cluster.AllReplicas)
            {
                await ChangeRouteAsync("add", replica, family);
            }
        }
    }

    private static Task<string> ChangeRouteAsync(string verb, int replica, AddressFamily family) =>
        BgpSite.IpAsync(Topology.Replica(replica), $"route {verb} default via {Topology.Address(1, Router, family)}");

    private static Task<Socket> ConnectRoutedAsync(IPEndPoint to, CancellationToken cancellation) =>
        ConnectAsync(Topology.Address(ClientNetwork, Router, to.AddressFamily), to, cancellation);

    private async Task StopPoorLinksAsync()
    {
        await (_poor?.DisposeAsync() ?? ValueTask.CompletedTask);
        _poor = null;
    }

    /// <summary>The socket has its port before the kernel chooses a next hop, so that connections take all paths.</summary>
    public static async Task<Socket> ConnectAsync(IPAddress from, IPEndPoint to, CancellationToken cancellation)
    {
        var socket = Topology.Client.Bind(new(from, 0), ProtocolType.Tcp);
        try
        {
            await socket.ConnectAsync(to, cancellation);
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Asks for the next move that is needed. Returns what differs from the first state; null if nothing does.</summary>
    private async Task<string?> ApproachFirstStateAsync()
    {
        foreach (var api in Cluster.AllReplicas.Select(_cluster.Api))
        {
            if (await api.FindingLinesAsync() is [var finding, ..])
            {
                return $"replica {api.Replica} has the {finding}";
            }

            if (!await api.IsReadyAsync() || (await api.StatusAsync()).Routable != Shape.Nodes.Length)
            {
                return $"replica {api.Replica} is not ready, or lacks a node";
            }
        }

        var now = await ReadPlacementAsync();
        if (now.Leader != 1)
        {
            return $"{now}; the transfer ended with " + await Command.InAsync(
                Topology.Replica(1), Repository.Binary("galectl"), "cluster", "transfer", $"{Topology.PrivateAddress(1)}");
        }

        if (now.Holders.All(holders => holders.SequenceEqual(Variant.HasBgp ? Variant.Balancers : [Variant.Holder])))
        {
            return now.Sources.SequenceEqual(Variant.Balancers.SelectMany(replica => Families.Select(_ => replica))) ? null : $"{now}";
        }

        await Task.WhenAll(Addresses.Where(_ => !Variant.HasBgp).Select(address => _cluster.MoveAsync(address, Variant.Holder)));
        return $"{now}";
    }
}
