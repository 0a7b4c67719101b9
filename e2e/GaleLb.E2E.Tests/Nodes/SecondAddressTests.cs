using System.Net;
using System.Net.Sockets;
using GaleLb.E2E.Tests.Harness;
using GaleLb.E2E.Tests.Routing;

namespace GaleLb.E2E.Tests.Nodes;

/// <summary>Routed service addresses of both IP versions, copied connections, and nodes that register by IPv4.</summary>
public sealed class SecondAddressFixture : RoutedAddressFixture
{
    protected override string[] Settings => [.. base.Settings, "GALE_MOVING_SOURCES=true"];

    protected override ClusterShape Shape => ClusterShape.Plain with { Nodes = [1, 2], HasPriority = true };
}

/// <summary>Nodes with an address of each IP version. Node 4 has no gale-node.</summary>
[Trait("Category", "Routing")]
public sealed class SecondAddressTests(SecondAddressFixture fixture) : ClusterTests(fixture), IClassFixture<SecondAddressFixture>
{
    private const AddressFamily Four = AddressFamily.InterNetwork, Six = AddressFamily.InterNetworkV6;

    [RoutingFact]
    public Task Clients_OfBothVersions_ReachTheServersThatListenForThem() => ObserveAsync(async () =>
    {
        using Daemon one = Serve(1, Six), defined = Serve(4, Four), definedSix = Serve(4, Six);
        await Eventually.HoldsAsync("the router has all routes", () => RoutingDaemons.HasRoutesThroughAsync(Cluster.AllReplicas));
        await Cluster.Api(1).WriteAsync(
            HttpMethod.Put, "/api/v1/nodes/node-4",
            new { address = $"{Topology.NodeAddress(4)}", second_address = $"{Topology.Address(2, 14, Six)}" });
        await WaitForNodesAsync(Four, "node-1", "node-2", "node-4");
        await WaitForNodesAsync(Six, "node-1", "node-4");
        await Eventually.HoldsAsync("the server without IPv6 is named", async () =>
            (await Cluster.Api(1).FindingsAsync()).Any(finding => finding.Code == "second_address_failing"));

        await using HeldConnections held = new();
        await held.OpenAsync(20, [Service(Six)]);
        await Eventually.HoldsAsync("they are copied", () => Cluster.HasCopiesAsync(held.Open, Cluster.AllReplicas));
        using Daemon two = Serve(2, Six);
        await Cluster.Api(1).WriteAsync(HttpMethod.Post, "/api/v1/nodes/node-1/drain");
        await WaitForNodesAsync(Four, "node-2", "node-4");
        await WaitForNodesAsync(Six, "node-2", "node-4");

        (await Cluster.Replica(2).TerminateAsync()).Should().Be(0);
        await Eventually.HoldsAsync("the router knows", () => RoutingDaemons.HasRoutesThroughAsync(1, 3));
        await held.EachAnswersAsync();
        (await held.StopAsync()).Should().OnlyContain(connection => connection.Failure == null);
    });

    private static IPEndPoint Service(AddressFamily family) => new(Topology.Address(9, 50, family), Topology.ClientsPort);

    private static Task<TimeSpan> WaitForNodesAsync(AddressFamily family, params string?[] nodes) => Eventually.HoldsAsync(
        $"{string.Join(", ", nodes)} answer all clients of {Service(family)}",
        async () => (await ClientRequests.ManyAsync(Service(family), 40)).Select(answer => answer.Node).ToHashSet().SetEquals(nodes));

    private Daemon Serve(int node, AddressFamily family) => Daemon.Start(
        Topology.Node(node), Path.Combine(Cluster.Directory, $"http-{node}-{family}.log"), Repository.Script("servers/http_node.py"),
        $"node-{node}", $"{Topology.Address(2, 10 + node, family)}", $"{Topology.ClientsPort}");
}
