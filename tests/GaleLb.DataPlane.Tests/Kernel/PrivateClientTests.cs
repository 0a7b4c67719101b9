using GaleLb.DataPlane.Kernel;
using GaleLb.DataPlane.Tests.Support;

namespace GaleLb.DataPlane.Tests.Kernel;

/// <summary>Tests clients on the private network, such as nodes that call a service.</summary>
public sealed class PrivateClientTests
{
    /// <summary>The client's packets arrive on the public interface, as they would through a router.</summary>
    [RootFact]
    public void Connections_OfAnIPv6ClientInThePrivateSubnet_AreAnswered()
    {
        using Lab lab = new();
        lab.Switch.Ip($"link add client type veth peer name eth1 netns {lab.Client.Name}", "link set client master br0 up");
        lab.Client.Ip("link set eth1 up", "addr add fd72::99/64 dev eth1 nodad", $"route add {Lab.VipSix} dev eth0 src fd72::99");
        lab.StartServers();
        using KernelDataPlane plane = lab.StartDataPlane();
        lab.Balancer.Do(() => plane.Apply(Tables.Of(
            1, [Tables.Service(0, null, Lab.ServicePort, 0)], [Tables.Ring(0, 0)], [Tables.Node(0, Lab.NodeOneSix)])));
        Wait.Until(() => lab.Balancer.Do(() => plane.Status).NextHops.All(h => h.Resolved), "the node resolved");

        lab.Connect(Lab.VipSix, 1, timeoutSeconds: 20).Should().Equal("node1");
    }
}
