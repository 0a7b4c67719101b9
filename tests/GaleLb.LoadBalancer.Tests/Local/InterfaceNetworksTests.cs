using System.Net;
using GaleLb.DataPlane.Netlink;
using GaleLb.LoadBalancer.Local;

namespace GaleLb.LoadBalancer.Tests.Local;

public sealed class InterfaceNetworksTests
{
    [Fact]
    public void Of_Interface_HasEachSubnetOnceAndFollowsChanges()
    {
        List<InterfaceAddress> addresses = [At("10.0.0.7", 24), At("10.0.0.8", 24), At("10.9.0.1", 32), At("fe80::1", 64)];
        Action? changed = null;
        InterfaceNetworks networks = new(
            () => new([new Link(2, "eth1", default, 1500, IsUp: true, 0, 0, 0)], [.. addresses]), callback => changed = callback);
        networks.Of("eth1").Should().Equal("10.0.0.0/24");

        addresses.Add(At("fd00::7", 64));
        changed!();

        networks.Of("eth1").Should().Equal("10.0.0.0/24", "fd00::/64");
        networks.Of("eth2").Should().BeEmpty();
    }

    private static InterfaceAddress At(string address, int length) => new(2, IPAddress.Parse(address), length, IsGlobal: true);
}
