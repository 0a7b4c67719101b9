using System.Net;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.Machine;

/// <summary>Fragments for a node on the holder's machine pass several programs. L3 cannot have such a node.</summary>
[Trait("Category", "Extended")]
public sealed class LocalNodeFragmentTests
{
    [RootTheory]
    [InlineData(XdpMode.Tc, true)]
    [InlineData(XdpMode.Tc, false)]
    [InlineData(XdpMode.Native, true)]
    [InlineData(XdpMode.Native, false)]
    [InlineData(XdpMode.Generic, true)]
    [InlineData(XdpMode.Generic, false)]
    public void Datagrams_LargerThanTheMtu_ArriveWhole(XdpMode mode, bool oneInterface)
    {
        using SharedLab lab = new(mode, oneInterface);
        lab.Start(change: row => row.Port == SharedLab.Published ? row.With(d => d with { Forwarding = ForwardingMode.L2 }) : row);
        Ask(lab, SharedLab.Native, "L4");

        // As on any node whose answers leave through another interface.
        if (!oneInterface)
            lab.Machine.Run("sysctl", "-qw", "net.ipv4.conf.priv0.rp_filter=2");
        // Like kube-proxy, these rules translate an address that the machine does not have.
        lab.Machine.Run("nft", $"""
            add rule inet host arriving ip daddr {lab.Addresses[0]} udp dport {SharedLab.Published} dnat ip to 172.17.0.2
            add rule inet host arriving ip6 daddr {lab.Addresses[1]} udp dport {SharedLab.Published} dnat ip6 to fd17::2
            """);
        Ask(lab, SharedLab.Published, "L2 with the address on no interface");

        lab.Machine.Ip([.. lab.Addresses.Select(address => $"addr add {address} dev lo")]);
        Ask(lab, SharedLab.Published, "L2 with the address on lo");
    }

    private static void Ask(SharedLab lab, ushort port, string forwarding)
    {
        foreach (IPAddress address in lab.Addresses)
        {
            foreach (int bytes in new[] { 100, 2000, 8000 })
            {
                lab.Lab.Client.Invoking(from => GreetedClient.ByUdp(from, address, port, bytes))
                    .Should().NotThrow($"{forwarding} forwards {bytes} bytes for {address}").Which.Should().StartWith($"server-{port}");
            }
        }
    }
}
