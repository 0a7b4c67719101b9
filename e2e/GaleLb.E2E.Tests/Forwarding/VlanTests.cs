using System.Net;
using System.Net.Sockets;
using GaleLb.E2E.Tests.Failover;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Forwarding;

/// <summary>
/// A second public network with a router and a client behind it, which the first network does not reach. The first replica has addresses
/// there, the second only routes, and the third no interface.
/// </summary>
public class VlanFixture : ConnectionFailoverFixture
{
    public static NetworkNamespace Router => new(Topology.Prefix + "router");

    protected override ClusterShape Shape => base.Shape with { Prepare = PrepareAsync };

    public static async Task IpAsync(NetworkNamespace space, params string[] commands)
    {
        foreach (var command in commands)
        {
            await Command.SucceedAsync("ip", ["-n", space.Name, .. command.Split(' ')]);
        }
    }

    private static async Task PrepareAsync(Cluster cluster)
    {
        foreach (var space in new[] { Router, Topology.Remote })
        {
            await Command.SucceedAsync("ip", "netns", "add", space.Name);
            await space.SetAsync("net.ipv6.conf.default.accept_dad", "0");
            await space.SetAsync("net.ipv4.conf.all.rp_filter", "0");
            await space.SetAsync("net.ipv4.conf.default.rp_filter", "0");
        }

        await Router.SetAsync("net.ipv4.ip_forward", "1");
        await Router.SetAsync("net.ipv6.conf.all.forwarding", "1");
        await IpAsync(Router,
        [
            "link add br0 address 02:00:00:00:04:01 type bridge mcast_snooping 0", .. Start("br0", 4, 200),
            $"link add near type veth peer name far netns {Topology.Remote.Name}", .. Start("near", 3, 1),
        ]);
        await IpAsync(Topology.Remote, [.. Start("far", 3, 100), "route add default via 10.98.3.1", "route add default via fd98:3::1"]);
        await Command.SucceedAsync("nsenter", $"--net={Topology.Remote.Path}", "ethtool", "-K", "far", "tx", "off");
        foreach (var n in Cluster.AllReplicas)
        {
            var path = Path.Combine(cluster.Directory, $"lb-{n}/lb.toml");
            await File.WriteAllTextAsync(path, (await File.ReadAllTextAsync(path))
                .Replace("\"10.98.1.50\"", "\"10.98.1.50\", \"10.98.4.50\", \"fd98:4::50\"", StringComparison.Ordinal)
                .Replace("\"pub\"", n <= 2 ? "[\"pub\", \"vlan\"]" : "\"pub\"", StringComparison.Ordinal));
        }

        await ConnectAsync(1, Start("vlan", 4, 1));
        await ConnectAsync(2, ["link set vlan up", "route add 10.98.4.0/24 dev vlan", "route add fd98:4::/64 dev vlan"]);
    }

    private static async Task ConnectAsync(int replica, string[] start)
    {
        var space = Topology.Replica(replica);
        await IpAsync(Router, $"link add lb-{replica} type veth peer name vlan netns {space.Name}", $"link set lb-{replica} master br0 up");
        await IpAsync(space, [.. start, "route add 10.98.3.0/24 via 10.98.4.200", "route add fd98:3::/64 via fd98:4::200"]);
    }

    private static string[] Start(string device, int network, int host) =>
        [$"link set {device} up", $"addr add 10.98.{network}.{host}/24 dev {device}", $"addr add fd98:{network}::{host}/64 dev {device}"];
}

public sealed class SharedVlanFixture : VlanFixture
{
    protected override string[] Settings => [.. base.Settings, "GALE_SHARED_MACHINES=true"];
}

/// <summary>Service addresses in two networks.</summary>
public abstract class VlanTests(VlanFixture fixture) : ClusterTests(fixture)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);
    private static readonly IPAddress[] Front = AddressesIn(1), Back = AddressesIn(4);

    [RootFact]
    public Task Link_IsLost_OnlyItsAddressesMoveAndAllConnectionsContinue() => ObserveAsync(async () =>
    {
        await Cluster.WaitForSourcesAsync(Cluster.AllReplicas);
        await Task.WhenAll(Front.Concat(Back).Select(address => Cluster.MoveAsync(address, to: 1)));
        await WaitForRefusalAsync(to: 3, "reports no public interface in that network");
        await using var near = new HeldConnections(Pause);
        await using var far = new HeldConnections(Pause) { From = Topology.Remote };
        var nearNames = await near.OpenCopiedAsync(4, ServicesAt(Front), Cluster, Cluster.AllReplicas);
        await far.OpenCopiedAsync(4, ServicesAt(Back), Cluster, Cluster.AllReplicas);
        var before = await Cluster.Api(1).CatchUpAsync();

        await VlanFixture.IpAsync(VlanFixture.Router, "link set lb-1 down");
        await WaitForHolderAsync(2);
        await Task.WhenAll(near.EachAnswersAsync(), far.EachAnswersAsync());
        far.Open.Should().HaveCount(4);
        await WaitForRefusalAsync(to: 1, "has no link on vlan");
        var farNames = await far.OpenCopiedAsync(8, ServicesAt(Back), Cluster, Cluster.AllReplicas);

        // A busy machine can let any lease run out, but that is no handover.
        (await Cluster.Api(1).EventsAsync(before)).Where(e => e.Cause.Contains("handed", StringComparison.Ordinal))
            .Select(e => IPAddress.Parse(e.Subject)).Should().BeSubsetOf(Back);
        await VlanFixture.IpAsync(VlanFixture.Router, "link set lb-1 up");
        await VlanFixture.IpAsync(Topology.Replica(2), "link set vlan down");
        await WaitForHolderAsync(1);
        await near.ShouldContinueAsync(nearNames);
        await far.ShouldContinueAsync(farNames);
        var third = await Cluster.Api(3).IdAsync();
        (await Cluster.Api(1).EventsAsync()).Where(e => e.Kind == "address_assigned" && Back.Contains(IPAddress.Parse(e.Subject)))
            .Should().NotBeEmpty().And.NotContain(e => e.Cause.Contains(third, StringComparison.Ordinal));
    });

    private static IPAddress[] AddressesIn(int network) =>
        [Topology.Address(network, 50, AddressFamily.InterNetwork), Topology.Address(network, 50, AddressFamily.InterNetworkV6)];

    private static IPEndPoint[] ServicesAt(IPAddress[] addresses) => [.. addresses.Select(a => new IPEndPoint(a, Topology.ClientsPort))];

    private static Task<TimeSpan> WaitForRefusalAsync(int to, string reason) =>
        Eventually.HoldsAsync($"galectl says that lb-{to} {reason}", async () => (await Command.InAsync(
            Topology.Replica(2), Repository.Binary("galectl"), "addresses", "move", $"{Back[0]}", $"{Topology.PrivateAddress(to)}",
            "--dry-run")).Errors.Contains(reason, StringComparison.Ordinal));

    private Task<TimeSpan> WaitForHolderAsync(int replica) => Eventually.HoldsAsync(
        $"lb-{replica} has the addresses of the second network",
        async () => await Cluster.Api(replica).HoldersAsync() is var holders && Back.All(a => holders.GetValueOrDefault(a) == replica));
}

[Trait("Category", "Long")]
public sealed class DedicatedVlanTests(VlanFixture fixture) : VlanTests(fixture), IClassFixture<VlanFixture>;

[Trait("Category", "Long")]
public sealed class SharedVlanTests(SharedVlanFixture fixture) : VlanTests(fixture), IClassFixture<SharedVlanFixture>;
