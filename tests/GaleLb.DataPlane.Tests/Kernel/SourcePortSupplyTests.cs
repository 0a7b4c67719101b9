using System.Net;
using System.Net.Sockets;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Kernel;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.Kernel;

public sealed class SourcePortSupplyTests
{
    private const string EphemeralPorts = "/proc/sys/net/ipv4/ip_local_port_range";
    private const int AllPorts = 64_512;
    private static readonly IPAddress Second = IPAddress.Parse("10.72.0.2");

    [RootFact]
    public void Restart_WithOtherEphemeralPorts_HasTheOthersAndKeepsConnections()
    {
        using Lab lab = new();
        lab.StartServers();
        KernelDataPlane plane = lab.StartAndApply(lab.Options() with { ControlPorts = [5555, 7070, 9090] });
        plane.CountSourcePorts(new NodeIndex(0)).Should().Be(31_741);
        using TcpClient connection = lab.Open();
        plane.Dispose();

        lab.Balancer.Do(() => File.WriteAllText(EphemeralPorts, "1024 32767"));
        using KernelDataPlane next = lab.StartDataPlane();

        next.SourcePorts[0].Range.Should().Be(new PortRange(32768, 65535));
        Lab.Exchange(connection);
        lab.Connect(Lab.VipOne, 2).Should().OnlyContain(answer => answer.StartsWith("node", StringComparison.Ordinal));
    }

    [RootFact]
    public void SourceAddress_ThatTheHostDoesNotUse_HasAllPorts()
    {
        using Lab lab = new();
        lab.StartServers();
        lab.Balancer.Ip($"addr add {Second}/24 dev priv0");
        lab.Balancer.Do(() => File.WriteAllText(EphemeralPorts, "1024 65535"));

        using KernelDataPlane plane = lab.StartAndApply(lab.Options() with { SourceAddresses = [Second] });

        plane.CountSourcePorts(new NodeIndex(0)).Should().Be(AllPorts);
        using TcpClient connection = lab.Open();
        plane.ListFlows(FlowFilter.Everything, 10).Single().Source.Address.Should().Be(Second);
    }

    [RootFact]
    public void SourceAddresses_OfBothKinds_EachHasItsPorts()
    {
        IPAddress deprecated = IPAddress.Parse("fd72::2");
        using Lab lab = new();
        lab.Balancer.Ip($"addr add {Second}/24 dev priv0", $"addr add {deprecated}/64 dev priv0 nodad preferred_lft 0");

        using KernelDataPlane plane = lab.StartAndApply(
            lab.Options() with { SourceAddresses = [Lab.PrivateOne, Second, Lab.PrivateOneSix, deprecated] });

        plane.SourcePorts.Select(source => (source.Address, source.Count))
            .Should().Equal((Second, AllPorts), (Lab.PrivateOne, 31_744), (deprecated, AllPorts), (Lab.PrivateOneSix, 31_744));
        plane.CountSourcePorts(new NodeIndex(0)).Should().Be(AllPorts + 31_744);
    }
}
