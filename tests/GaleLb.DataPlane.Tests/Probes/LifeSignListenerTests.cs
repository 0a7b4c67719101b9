using System.Net;
using GaleLb.DataPlane.Probes;
using GaleLb.DataPlane.Tests.Support;

namespace GaleLb.DataPlane.Tests.Probes;

/// <summary>The node has the address 2 on the replica's link. It is also the router to its own address in another network.</summary>
public sealed class LifeSignListenerTests
{
    private const LifeSigns Both = LifeSigns.Neighbour | LifeSigns.Echo;

    [RootTheory]
    [InlineData("10.98.2.", "10.98.3.2", 24)]
    [InlineData("fd98:2::", "fd98:3::2", 64)]
    public void Listen_NodeFiltersAndDies_LosesOneSignAfterTheOther(string link, string routed, int length)
    {
        using NetworkNamespace replica = new($"galedp-{Environment.ProcessId}-signs-{length}"), node = new($"{replica.Name}-node");
        string neighbour = $"{link}2", flags = length == 64 ? " nodad" : "";
        replica.Ip($"link add eth0 up type veth peer name eth0 netns {node.Name}", $"address add {link}1/{length} dev eth0{flags}");
        node.Ip("link set eth0 up", $"address add {neighbour}/{length} dev eth0{flags}", $"address add {routed} dev lo");
        replica.Ip($"route add {routed} via {neighbour}");

        Await(neighbour, new(Both));
        Await(neighbour, new(Both), confirms: true);
        Await(routed, new(LifeSigns.Echo));
        Await($"{link}1", new(LifeSigns.Neighbour) { IsLocal = true });

        node.Run("sysctl", "-qw", "net.ipv4.icmp_echo_ignore_all=1", "net.ipv6.icmp.echo_ignore_all=1");
        Await(neighbour, new(LifeSigns.Neighbour), confirms: true);
        Await(routed, new(LifeSigns.None));

        node.Ip($"address del {neighbour}/{length} dev eth0");
        Listen(neighbour, confirms: true).Given.Should().Be(LifeSigns.None);
        Await(neighbour, new(LifeSigns.None) { IsUnresolved = true });

        replica.Ip($"neighbour replace {neighbour} dev eth0 lladdr 02:00:00:00:00:02 nud permanent");
        Listen(neighbour, confirms: true).Should().Be(new MachineSigns(LifeSigns.None));
        replica.Run("ip", "neighbour", "show", neighbour).Should().Contain("PERMANENT");

        void Await(string address, MachineSigns signs, bool confirms = false) =>
            Wait.Until(() => Listen(address, confirms) == signs, $"{address} gives {signs}");

        MachineSigns Listen(string address, bool confirms) =>
            replica.Do(() => LifeSignListener.ListenAsync(IPAddress.Parse(address), confirms, Task.Delay(50)).GetAwaiter().GetResult());
    }
}
