using System.Net;
using System.Net.Sockets;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.Machine;

/// <summary>The ports without a service at the addresses that are on lo for a routing daemon (refuse_other_ports).</summary>
public sealed class RoutedPortTests
{
    [RootTheory]
    [InlineData(XdpMode.Tc, false, false)]
    [InlineData(XdpMode.Tc, true, true)]
    [InlineData(XdpMode.Native, false, true)]
    [InlineData(XdpMode.Native, true, false)]
    [InlineData(XdpMode.Generic, false, false)]
    public void OtherPorts_WithTheKey_AreRefusedOnlyAtServiceAddresses(XdpMode mode, bool oneInterface, bool movingSources)
    {
        using SharedLab lab = new(mode, oneInterface, movingSources, routed: true) { RefusesOtherPorts = true };
        lab.Start(isShared: false);
        IPAddress[] own = oneInterface ? [Lab.PrivateOne, Lab.PrivateOneSix] : [Lab.VipOne, Lab.VipSix];

        foreach (IPAddress address in lab.Addresses)
        {
            GreetedClient.ShouldBeRefused(lab.Lab.Client, address, SharedLab.WithoutService);
            GreetedClient.ByTcp(lab.Lab.Client, address, SharedLab.Remote).Should().StartWith("server-8003");
            GreetedClient.ByUdp(lab.Lab.Client, address, SharedLab.Remote, bytes: 4000).Should().StartWith("server-8003");
            GreetedClient.ByTcp(lab.Machine, address, SharedLab.Remote).Should().StartWith("server-8003");
            // Only the kernel answers a ping in fragments.
            lab.Lab.Client.Run("ping", "-c", "1", "-s", "4000", "-W", "20", $"{address}").Should().Contain("1 received");
        }

        own.Should().AllSatisfy(address => ShouldBeOpen(lab, address));
        lab.Status.Warnings.Texts().Should().NotContainMatch("*ports*");
    }

    [RootFact]
    public void Key_SetAndRemovedByRestarts_ClosesAndOpensThePortsButEndsNoConnection()
    {
        using SharedLab lab = new(routed: true);
        lab.Start(isShared: false);
        using GreetedClient four = new(lab.Lab.Client, lab.Addresses[0], SharedLab.WithoutService);
        using GreetedClient six = new(lab.Lab.Client, lab.Addresses[1], SharedLab.WithoutService);

        lab.RefusesOtherPorts = true;
        lab.Start(isShared: false);

        four.Exchange();
        six.Exchange();
        lab.Addresses.Should().AllSatisfy(address => GreetedClient.ShouldBeRefused(lab.Lab.Client, address, SharedLab.WithoutService));

        lab.RefusesOtherPorts = false;
        lab.Start(isShared: false);

        lab.Addresses.Should().AllSatisfy(address => ShouldBeOpen(lab, address));
    }

    [RootFact]
    public void OtherPorts_AtAddressesThatOthersHavePutOnLoopback_StayOpen()
    {
        using SharedLab lab = new(routed: true) { RefusesOtherPorts = true };
        lab.Machine.Ip($"addr add {lab.Addresses[0]} dev lo", "addr add 10.79.0.1 dev lo valid_lft 3600 preferred_lft 3600");
        lab.Lab.Client.Ip($"route add 10.79.0.1 via {Lab.VipOne}");

        lab.Start(isShared: false);

        ShouldBeOpen(lab, lab.Addresses[0]);
        ShouldBeOpen(lab, IPAddress.Parse("10.79.0.1"));
        GreetedClient.ShouldBeRefused(lab.Lab.Client, lab.Addresses[1], SharedLab.WithoutService);
    }

    /// <summary>The programs do not read behind such a header, but the kernel does.</summary>
    [RootFact]
    public void Datagram_BehindAnExtensionHeader_ReachesNoOtherPort()
    {
        const int LevelIPv6 = 41, DestinationOptions = 59;
        using SharedLab lab = new(routed: true) { RefusesOtherPorts = true };
        lab.Start(isShared: false);
        using Socket client = lab.Lab.Client.Do(() => new Socket(AddressFamily.InterNetworkV6, SocketType.Dgram, ProtocolType.Udp));
        client.SetRawSocketOption(LevelIPv6, DestinationOptions, [0, 0, 1, 4, 0, 0, 0, 0]);
        client.ReceiveTimeout = 20_000;
        // The server answers in the order of arrival, once it knows the client's MAC address.
        ShouldBeOpen(lab, Lab.VipSix);

        client.SendTo("closed"u8, new IPEndPoint(lab.Addresses[1], SharedLab.WithoutService));
        client.SendTo("open"u8, new IPEndPoint(Lab.VipSix, SharedLab.WithoutService));

        byte[] answer = new byte[100];
        System.Text.Encoding.ASCII.GetString(answer, 0, client.Receive(answer)).Should().EndWith("open");
    }

    [RootTheory]
    [InlineData(XdpMode.Tc, true, true, "10.72.0.61", "fd72::61")]
    [InlineData(XdpMode.Tc, true, false, "192.0.0.8", "fd67:616c:6500::8")]
    [InlineData(XdpMode.Native, false, true, "10.72.0.61", "fd72::61")]
    [InlineData(XdpMode.Native, false, false, "192.0.0.8", "fd67:616c:6500::8")]
    public void SharedMachine_WithRoutedAddresses_ReachesItsOwnNodes(
        XdpMode mode, bool oneInterface, bool movingSources, string sourceFour, string sourceSix)
    {
        using SharedLab lab = new(mode, oneInterface, movingSources, routed: true) { RefusesOtherPorts = true };
        lab.Start();

        foreach ((IPAddress address, string source) in lab.Addresses.Zip([sourceFour, sourceSix]))
        {
            foreach (NetworkNamespace client in new[] { lab.Lab.Client, lab.Machine })
            {
                foreach (ushort port in new[] { SharedLab.Native, SharedLab.Published })
                {
                    GreetedClient.ByTcp(client, address, port).Should().Be($"server-{port} {source}");
                    GreetedClient.ByUdp(client, address, port, bytes: 4000).Should().Be($"server-{port} {source}");
                }
            }

            GreetedClient.ShouldBeRefused(lab.Lab.Client, address, SharedLab.WithoutService);
        }
    }

    private static void ShouldBeOpen(SharedLab lab, IPAddress address) =>
        GreetedClient.ByTcp(lab.Lab.Client, address, SharedLab.WithoutService).Should().StartWith("server-8005");
}
