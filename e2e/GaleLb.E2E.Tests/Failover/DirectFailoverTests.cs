using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Failover;

/// <summary>L2 and L3 services of both IP versions with failover = "arp", and without source addresses.</summary>
public class DirectFailoverFixture : ClusterFixture
{
    protected override ClusterShape Shape => ClusterShape.WideInTc with { HasPriority = true, Prepare = PrepareAsync };

    private static async Task PrepareAsync(Cluster cluster)
    {
        foreach (var replica in Cluster.AllReplicas)
        {
            await Topology.Replica(replica).SetAsync("net.ipv4.conf.all.arp_announce", "2");
            await Command.SucceedAsync(
                "sed", "-i", "/^net_interface_public/a failover = \"arp\"", Path.Combine(cluster.Directory, $"lb-{replica}/lb.toml"));
        }

        foreach (var network in new[] { "10.98.9.0/24", "fd98:9::/64" })
        {
            await Command.SucceedAsync("ip", "-n", Topology.Client.Name, "route", "delete", network);
            await Command.SucceedAsync("ip", "-n", Topology.Client.Name, "route", "add", network, "dev", "pub");
        }
    }
}

/// <summary>L2 and L3 connections keep their node at another replica, although the ring has changed.</summary>
public sealed class DirectFailoverTests(DirectFailoverFixture fixture) : ClusterTests(fixture), IClassFixture<DirectFailoverFixture>
{
    private const int Held = 60;
    private static readonly AddressFamily[] Families = [AddressFamily.InterNetwork, AddressFamily.InterNetworkV6];

    public static readonly ImmutableArray<IPEndPoint> Services =
        [.. from family in Families from host in new[] { 2, 3 } select new IPEndPoint(Topology.Address(9, host, family), 8080)];

    [RootFact]
    public Task Connections_OfDrainedNodes_SurviveAMoveAFailoverAndABoot() => ObserveAsync(async () =>
    {
        await MoveAsync(to: 1);
        await using HeldConnections busy = new(TimeSpan.FromMilliseconds(500)), idle = new(Timeout.InfiniteTimeSpan);
        await busy.OpenAsync(Held, Services);
        await idle.OpenAsync(Held, Services);
        foreach (var family in Families)
        {
            await Cluster.Api(1).WriteAsync(HttpMethod.Post, $"/api/v1/nodes/node-{Topology.WideNodes(family).First()}/drain");
        }

        await Cluster.WaitForRoutableAsync(4, Cluster.AllReplicas);
        await MoveAsync(to: 2);
        await busy.EachAnswersAsync();
        await WaitForOpenAsync(2 * Held);

        // Only replica 1 has seen the idle connections. It loses its maps, and needs the copies of the others.
        (await Cluster.Replica(1).TerminateAsync()).Should().Be(0);
        await Command.SucceedAsync(
            "nsenter", $"--net=/run/netns/{Topology.Replica(1).Name}", Cluster.Binary("gale-lb"),
            "--config", Path.Combine(Cluster.Directory, "lb-1/lb.toml"), "--detach");
        Cluster.StartReplica(1);
        await Eventually.HoldsAsync("replica 1 is ready", Cluster.Api(1).IsReadyAsync);
        Cluster.Replica(2).Kill();
        await Eventually.HoldsAsync("replica 2 has no address", async () => !(await Cluster.Api(3).HoldersAsync()).ContainsValue(2));
        await busy.EachAnswersAsync();
        await MoveAsync(to: 1);
        Cluster.StartReplica(2);
        await Eventually.HoldsAsync("replica 2 is ready", Cluster.Api(2).IsReadyAsync);

        (await busy.StopAsync()).Concat(await idle.StopAsync()).Where(connection => connection.Failure is not null).Should().BeEmpty();
        await WaitForOpenAsync(0);
    });

    private Task MoveAsync(int to) => Task.WhenAll(Services.Select(service => Cluster.MoveAsync(service.Address, to)));

    private Task<TimeSpan> WaitForOpenAsync(int count) => Eventually.HoldsAsync($"the replicas count {count} connections", async () =>
        (await Cluster.Api(3).GetAsync("/api/v1/nodes?open=true")).GetProperty("nodes").EnumerateArray()
            .Sum(node => node.GetProperty("cluster_open_connections").GetInt32()) == count);
}
