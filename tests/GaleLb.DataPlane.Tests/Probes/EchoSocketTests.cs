using System.Net;
using GaleLb.DataPlane.Probes;
using GaleLb.DataPlane.Tests.Support;

namespace GaleLb.DataPlane.Tests.Probes;

/// <summary>The node has the address 2 on the replica's link.</summary>
public sealed class EchoSocketTests
{
    [RootTheory]
    [InlineData("10.98.4.", 24)]
    [InlineData("fd98:4::", 64)]
    public void Send_LargeAndSmall_ShowsWhichSizesTheLinkCarries(string link, int length)
    {
        using NetworkNamespace replica = new($"galedp-{Environment.ProcessId}-echo-{length}"), node = new($"{replica.Name}-node");
        string flags = length == 64 ? " nodad" : "";
        replica.Ip($"link add eth0 up type veth peer name eth0 netns {node.Name}", $"address add {link}1/{length} dev eth0{flags}");
        node.Ip("link set eth0 up", $"address add {link}2/{length} dev eth0{flags}");

        Await([true, true]);
        node.Ip("link set eth0 mtu 1490");
        Await([false, true]);
        replica.Ip("link set eth0 mtu 1490");
        Await([true, true]);

        node.Run("sysctl", "-qw", "net.ipv4.icmp_ratelimit=0", "net.ipv6.icmp.ratelimit=0");
        node.Run("nft", "add table inet t; add chain inet t in { type filter hook input priority 0; }; "
            + "add rule inet t in icmp type echo-request reject; add rule inet t in icmpv6 type echo-request reject");
        Await([true, true], countsErrors: true);
        Exchange(countsErrors: false).Should().Equal(false, false);

        using EchoSocket own = replica.Do(() => EchoSocket.Open(IPAddress.Parse($"{link}1")))!;
        own.IsLocal.Should().BeTrue();

        void Await(bool[] answered, bool countsErrors = false) =>
            Wait.Until(() => Exchange(countsErrors).SequenceEqual(answered), $"the answers are {string.Join(", ", answered)}");

        bool[] Exchange(bool countsErrors)
        {
            using EchoSocket echo = replica.Do(() => EchoSocket.Open(IPAddress.Parse($"{link}2")))!;
            echo.IsLocal.Should().BeFalse();
            echo.Send(1500);
            echo.Send();
            // Once the neighbour is known, a veth delivers the answers before Send returns.
            return echo.ReadAnswered(countsErrors);
        }
    }
}
