using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Nodes;

/// <summary>A wide cluster with two nodes. The counts must not contain connections of other tests.</summary>
public sealed class NodeMaintenanceFixture : ClusterFixture
{
    protected override ClusterShape Shape => ClusterShape.Wide with { Nodes = [1, 2] };
}

/// <summary>Takes a node out of service that has open connections of L4, L2 and L3.</summary>
public sealed class NodeMaintenanceTests(NodeMaintenanceFixture fixture) : ClusterTests(fixture), IClassFixture<NodeMaintenanceFixture>
{
    private const AddressFamily Family = AddressFamily.InterNetwork;
    private const int Node = 1;

    private static readonly IPEndPoint[] Services =
    [
        .. new[] { Topology.TranslatedAddress(Family), Topology.DirectAddress(Family), Topology.TunnelledAddress(Family) }
            .Select(address => new IPEndPoint(address, Topology.ClientsPort)),
    ];

    [RootFact]
    public Task Connections_NodeIsDrainedRestartedAndStopped_LastAndAreAwaited() => ObserveAsync(async () =>
    {
        await Topology.RouteServicesAsync(1, Family);
        await using var held = new HeldConnections(TimeSpan.FromMilliseconds(200));
        await held.OpenAsync(60, Services);
        (int ExitCode, int? Left) early = default;
        await Eventually.HoldsAsync("all replicas have counted", async () => (early = await DrainAsync("1ms")).Left is not null);

        (await Cluster.Node(Node).TerminateAsync()).Should().Be(0);
        (await HostAsync()).Should().Contain($"{Services[1].Address}/").And.Contain("xdp").And.Contain("arp_ignore = 1");
        await held.EachAnswersAsync();
        await Cluster.StartNodeAsync(Node);
        await Eventually.HoldsAsync("the next gale-node takes over", () => Task.FromResult(
            Cluster.Node(Node).Log.Contains("has taken over", StringComparison.Ordinal)));
        await held.EachAnswersAsync();
        (await Cluster.Node(Node).TerminateAsync()).Should().Be(0);
        var late = DrainAsync("1m");
        await held.EachAnswersAsync();
        var connections = await held.StopAsync();

        connections.Should().OnlyContain(connection => connection.Failure == null);
        early.Should().Be((1, connections.Count(connection => connection.Node == $"node-{Node}")));
        (await late).Should().Be((0, 0));
        await Eventually.HoldsAsync(
            "the keeper cleans up", async () => (await HostAsync()).Contains("arp_ignore = 0", StringComparison.Ordinal));
        (await HostAsync()).Should().NotContainAny($"{Services[1].Address}/", $"{Services[2].Address}/", "xdp");
    });

    private static async Task<string> HostAsync() =>
        (await Command.InAsync(Topology.Node(Node), "sh", "-c", "ip address; ip link; sysctl net.ipv4.conf.all.arp_ignore")).Output;

    /// <summary>Returns no number if the command was still waiting for a replica.</summary>
    private static async Task<(int ExitCode, int? Left)> DrainAsync(string limit)
    {
        var result = await Command.InAsync(
            Topology.Replica(2), Repository.Binary("galectl"), "node", "drain", $"node-{Node}", "--until-empty", limit, "-o", "json");
        var end = JsonNode.Parse(result.Output)!["until_empty"]!;
        return (result.ExitCode, end["waiting_for"]!.AsArray().Count == 0 ? (int?)end["connections"] : null);
    }
}
