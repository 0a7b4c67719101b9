using System.Net;
using GaleLb.DataPlane.Decapsulation;
using GaleLb.DataPlane.Netlink;
using GaleLb.DataPlane.Tests.Support;

namespace GaleLb.DataPlane.Tests.Decapsulation;

public sealed class TunnelInterfacesTests
{
    private const string Uplinks = "eth0 Possible, eth1 Possible, eth2 Possible, bond0 Possible, outside Possible";

    private static readonly (string Name, string Kind, string Address, int Prefix, int Master)[] Host =
    [
        ("lo", "", "10.9.0.1", 32, 0), ("dummy0", "dummy", "fd09::2", 128, 0), ("eth0", "", "10.0.0.11", 24, 0),
        ("eth1", "", "10.1.0.11", 24, 0), ("eth2", "", "10.1.0.12", 24, 0), ("bond0", "bond", "fe80::6", 64, 0),
        ("port", "", "fe80::7", 64, 6), ("docker0", "bridge", "172.17.0.1", 16, 0), ("container", "veth", "fe80::9", 64, 8),
        ("pod", "veth", "10.244.0.1", 32, 0), ("outside", "veth", "10.2.0.1", 31, 0), ("wg0", "wireguard", "10.3.0.1", 24, 0),
    ];

    [Theory]
    [InlineData("10.0.0.11", "eth0", "eth0 Addressed")]
    [InlineData("10.0.0.11", "bond0", "eth0 Addressed, bond0 Routed")]
    [InlineData("10.1.0.11", "eth1", "eth1 Addressed, eth2 Possible")]
    [InlineData("10.9.0.1", "lo", Uplinks)]
    [InlineData("fd09::2", "wg0", Uplinks + ", wg0 Routed")]
    public void Choose_HostWithContainers_TakesOnlyWhereReplicasCanArrive(string own, string routed, string expected)
    {
        NetworkSnapshot network = new(
            [.. Host.Select((one, i) => new Link(i + 1, one.Name, default, 1500, true, 0, 0, 0) { Kind = one.Kind, Master = one.Master })],
            [.. Host.Select((one, i) => new InterfaceAddress(i + 1, IPAddress.Parse(one.Address), one.Prefix, one.Prefix != 64))]);

        TunnelInterfaces.Choose(network, IPAddress.Parse(own), new HashSet<int> { network.Find(routed)!.Ifindex })
            .Select(one => $"{one.Name} {one.Role}").Should().Equal(expected.Split(", "));
    }

    [RootTheory]
    [InlineData("-4", "10.4.0.1", "10.5.0.1")]
    [InlineData("-6", "fd04::1", "fd05::1")]
    public void OfRoute_RoutesChange_HasAllPathsButNoUnrelatedDefaultRoute(string version, string own, string replica)
    {
        const string One = "nexthop via inet6 fe80::1 dev one", Two = "nexthop via inet6 fe80::2 dev two";
        using NetworkNamespace node = new($"galedp-{Environment.ProcessId % 10000}-paths");
        node.Ip("link add one index 21 type veth peer name two index 22", "link set one up", "link set two up");
        using NetlinkSocket socket = node.Do(() => NetlinkSocket.OpenForChanges());

        After($"address add {own} dev one nodad").Should().BeEmpty();
        After($"route add default {One} {Two}").Should().BeEquivalentTo([21, 22]);
        After($"route replace default {Two}").Should().BeEmpty();
        After($"route add {replica} {Two}").Should().Equal(22);
        After($"route delete {replica}").Should().BeEmpty();
        node.Ip("link set lo up", $"address add {own} dev lo nodad");
        After("address flush dev one scope global").Should().Equal(22);

        HashSet<int> After(string change)
        {
            node.Run("ip", [version, .. change.Split(' ')]);
            return TunnelInterfaces.OfRoute(socket, NetworkSnapshot.Read(socket), IPAddress.Parse(own), IPAddress.Parse(replica));
        }
    }
}
