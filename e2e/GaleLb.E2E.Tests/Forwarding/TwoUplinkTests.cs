using System.Net;
using System.Net.Sockets;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Forwarding;

public sealed class TwoUplinkFixture : ClusterFixture
{
    protected override ClusterShape Shape => ClusterShape.WideInTc;
}

/// <summary>The router of the remote client has a second cable to replica 1.</summary>
public sealed class TwoUplinkTests(TwoUplinkFixture fixture) : ClusterTests(fixture), IClassFixture<TwoUplinkFixture>
{
    private static readonly IPEndPoint[] Services =
    [
        .. from family in new[] { AddressFamily.InterNetwork, AddressFamily.InterNetworkV6 }
           from address in new[] { Topology.TranslatedAddress(family), Topology.DirectAddress(family), Topology.TunnelledAddress(family) }
           select new IPEndPoint(address, Topology.ClientsPort),
    ];

    private static NetworkNamespace Router => new(Topology.Prefix + "router");

    [Trait("Category", "Long")]
    [RootFact]
    public Task Uplinks_AddedLostAndRemoved_OpenConnectionsContinue() => ObserveAsync(async () =>
    {
        await using var held = new HeldConnections(TimeSpan.FromMilliseconds(100)) { From = Topology.Remote };
        await held.OpenAsync(4 * Services.Length, Services);
        await IpAsync(
            Topology.Replica(1), $"link add two up type veth peer name two netns {Router.Name}", "addr add 10.98.4.1/24 dev two",
            "addr add fd98:4::1/64 dev two");
        await IpAsync(Router, "link set two up", "addr add 10.98.4.200/24 dev two", "addr add fd98:4::200/64 dev two");
        await RestartAsync("""["two", "pub"]""");
        await held.EachAnswersAsync();

        await RouteAsync(network: 4);
        await IpAsync(Topology.PublicSwitch, "link set lb-1 down");
        await LosesLinkAsync("pub");
        await held.EachAnswersAsync();

        await IpAsync(Topology.PublicSwitch, "link set lb-1 up");
        await RouteAsync(network: 1);
        await IpAsync(Router, "link set two down");
        await LosesLinkAsync("two");
        await held.EachAnswersAsync();

        await RestartAsync("\"pub\"");
        await held.EachAnswersAsync();
        (await held.StopAsync()).Where(connection => connection.Failure is not null).Should().BeEmpty();
        (await Command.InAsync(Topology.Replica(1), "tc", "filter", "show", "dev", "two", "ingress")).Output.Should().BeEmpty();
    });

    private static async Task IpAsync(NetworkNamespace space, params string[] commands)
    {
        foreach (var command in commands)
        {
            await Command.SucceedAsync("ip", ["-n", space.Name, .. command.Split(' ')]);
        }
    }

    /// <summary>Routes both directions through one uplink, as routing daemons would.</summary>
    private static async Task RouteAsync(int network)
    {
        await IpAsync(Router, $"route replace 10.98.9.0/24 via 10.98.{network}.1", $"route replace fd98:9::/64 via fd98:{network}::1");
        await IpAsync(
            Topology.Replica(1), $"route replace 10.98.3.0/24 via 10.98.{network}.200",
            $"route replace fd98:3::/64 via fd98:{network}::200");
    }

    private async Task LosesLinkAsync(string name)
    {
        var sample = $"galelb_interface_up{{interface=\"{name}\",side=\"public\"}} 0";
        await Eventually.HoldsAsync(sample, async () => (await Cluster.Api(1).GetTextAsync("/metrics")).Split('\n').Contains(sample));
        await Eventually.HoldsAsync("the replica is ready", Cluster.Api(1).IsReadyAsync);
    }

    private async Task RestartAsync(string interfaces)
    {
        const string Key = "net_interface_public";
        var file = Path.Combine(Cluster.Directory, "lb-1/lb.toml");
        var lines = await File.ReadAllLinesAsync(file);
        await File.WriteAllLinesAsync(file, lines.Select(l => l.StartsWith(Key, StringComparison.Ordinal) ? $"{Key} = {interfaces}" : l));
        (await Cluster.Replica(1).TerminateAsync()).Should().Be(0);
        Cluster.StartReplica(1);
        await Eventually.HoldsAsync("the replica is ready", Cluster.Api(1).IsReadyAsync);
    }
}
