using System.Net;
using System.Net.Sockets;
using GaleLb.DataPlane.Kernel;
using GaleLb.DataPlane.Tests.Support;

namespace GaleLb.DataPlane.Tests.Kernel;

public sealed class ProtectedPortTests
{
    [RootFact]
    public void Service_AtAProtectedPort_GetsItUnlessTheAddressIsTheHostsOwn()
    {
        IPAddress routed = IPAddress.Parse("10.73.0.80");
        using Lab lab = new();
        lab.StartServers();
        lab.Client.Ip($"route add {routed}/32 via {Lab.VipOne}");
        using KernelDataPlane plane = lab.StartAndApply(lab.Options() with { ProtectedPorts = [Lab.ServicePort] });
        lab.Balancer.Do(() => plane.Apply(Tables.Of(
            2, [Tables.Service(0, routed, Lab.ServicePort, 0), Tables.Service(1, Lab.VipOne, Lab.ServicePort, 0)], [Tables.Ring(0, 0)],
            Tables.TwoNodes().Nodes)));

        using TcpClient connection = lab.Open(routed);
        lab.Connect(Lab.VipOne, 1).Should().Equal("ConnectionRefused");
        lab.Balancer.Do(() => plane.Status).Warnings.Texts().Should().ContainSingle()
            .Which.Should().Contain($"gets nothing at {Lab.VipOne} port {Lab.ServicePort}");

        lab.Balancer.Ip($"addr add {routed}/32 dev lo");
        Wait.Until(() => plane.IsOwnAddress(routed), "the address is the host's own");
        lab.Connect(routed, 1).Should().Equal("ConnectionRefused");
    }
}
