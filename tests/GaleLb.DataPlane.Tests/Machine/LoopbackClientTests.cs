using System.Net;
using GaleLb.DataPlane.Copies;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.Machine;

/// <summary>Clients on the machine that call an address on one of its interfaces.</summary>
public sealed class LoopbackClientTests
{
    [RootTheory]
    [InlineData(XdpMode.Tc)]
    [InlineData(XdpMode.Native)]
    [InlineData(XdpMode.Generic)]
    public void Client_OnAHolderThatIsNotShared_IsBalanced(XdpMode mode)
    {
        using SharedLab lab = new(mode);
        lab.Start(isShared: false);

        foreach (IPAddress address in lab.Addresses)
        {
            GreetedClient.ByTcp(lab.Machine, address, SharedLab.Remote).Should().StartWith("server-8003");
            GreetedClient.ByUdp(lab.Machine, address, SharedLab.Remote).Should().StartWith("server-8003");
            GreetedClient.ShouldBeRefused(lab.Machine, address, SharedLab.WithoutNodes);
            GreetedClient.ByTcp(lab.Machine, address, SharedLab.WithoutService).Should().Be($"server-8005 {address}");
        }
    }

    [RootFact]
    public void Client_OfAServiceAtTheOwnAddress_IsBalancedUnlessItWasConnectedBefore()
    {
        using SharedLab lab = new();
        using GreetedClient earlier = new(lab.Machine, Lab.VipOne, SharedLab.Native);

        lab.Start(change: row => row with { Address = row.Address!.Equals(lab.Addresses[0]) ? Lab.VipOne : Lab.VipSix });

        GreetedClient.ByTcp(lab.Machine, Lab.VipOne, SharedLab.Native).Should().Be("server-8001 192.0.0.8");
        GreetedClient.ByTcp(lab.Machine, Lab.VipSix, SharedLab.Native).Should().Be("server-8001 fd67:616c:6500::8");
        GreetedClient.ByTcp(lab.Machine, Lab.PrivateOne, SharedLab.Native).Should().Be("server-8001 10.72.0.1");
        earlier.Exchange();
    }

    [RootFact]
    public void RemoteClient_WithTheAddressOfTheContainersBridge_IsNoLocalOne()
    {
        using SharedLab lab = new();
        lab.Machine.Ip($"route add default via {Lab.ClientOne}");
        lab.Lab.Client.Run("sysctl", "-qw", "net.ipv4.conf.all.arp_announce=2");
        lab.Lab.Client.Ip("addr add 172.17.0.1 dev lo", $"route add {lab.Addresses[0]} dev eth0 src 172.17.0.1");
        lab.Start(isShared: false);

        GreetedClient.ByTcp(lab.Lab.Client, lab.Addresses[0], SharedLab.Remote).Should().StartWith("server-8003");
    }

    [RootFact]
    public void Status_MovingAddressOnTheLoopbackInterface_WarnsAndServesOtherMachines()
    {
        using SharedLab lab = new(oneInterface: true);
        lab.Start();

        lab.Machine.Ip($"addr add {lab.Addresses[0]} dev lo");

        Wait.Until(() => !lab.Status.Warnings.IsEmpty, "there is a warning");
        lab.Status.Warnings.Texts().Should().ContainSingle().Which.Should().Contain("10.72.0.80 is on its loopback interface");
        lab.Status.LocalSources.Select(source => $"{source}").Should().Equal("192.0.0.8", "fd72::80");
        GreetedClient.ByTcp(lab.Lab.Client, lab.Addresses[0], SharedLab.Native).Should().Be("server-8001 192.0.0.8");
    }

    [RootFact]
    public void Flow_FromTheServiceAddress_IsNotCopied()
    {
        using SharedLab lab = new(movingSources: true);
        lab.Start(isShared: false);
        using GreetedClient local = new(lab.Machine, lab.Addresses[0], SharedLab.Remote);
        using GreetedClient remote = new(lab.Lab.Client, lab.Addresses[0], SharedLab.Remote);
        List<FlowRecord> sent = [];

        lab.Plane.Copier!.ReadChanged(sent, ageMs: 0);
        lab.Plane.Copier.ReadSets(0, lab.Plane.Copier.Sets, lab.Plane.Copier.AllSources, sent);

        sent.Select(flow => flow.Key.Source.ToIPAddress()).Should().Equal(Lab.ClientOne, Lab.ClientOne);
    }

    /// <summary>The loopback interface has a larger MTU than the others. With 2,040 bytes, the last fragment is full.</summary>
    [RootFact]
    public void Datagrams_LargerThanTheMtu_ArriveWhole()
    {
        using SharedLab lab = new();
        lab.Start(isShared: false);

        foreach (IPAddress address in lab.Addresses)
        {
            foreach (int bytes in new[] { 1473, 2040, 2041, 65_000 })
                GreetedClient.ByUdp(lab.Machine, address, SharedLab.Remote, bytes).Should().StartWith("server-8003");
        }
    }
}
