using System.Net;
using System.Net.Sockets;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.Machine;

/// <summary>The ports without a service at addresses that move to an interface, and the change of the default.</summary>
public sealed class MovingPortTests
{
    [RootTheory]
    [InlineData(XdpMode.Tc, false, false)]
    [InlineData(XdpMode.Native, true, false)]
    [InlineData(XdpMode.Tc, true, true)]
    public void OtherPorts_AtServiceAndSourceAddresses_AreRefused(XdpMode mode, bool oneInterface, bool routed)
    {
        using SharedLab lab = new(mode, oneInterface, movingSources: true, routed: routed) { RefusesOtherPorts = true };
        lab.Start(isShared: false);

        foreach (IPAddress address in lab.Addresses)
        {
            GreetedClient.ShouldBeRefused(lab.Lab.Client, address, SharedLab.WithoutService);
            GreetedClient.ByTcp(lab.Lab.Client, address, SharedLab.Remote).Should().StartWith("server-8003");
            GreetedClient.ByUdp(lab.Lab.Client, address, SharedLab.Remote, bytes: 4000).Should().StartWith("server-8003");
            GreetedClient.ByTcp(lab.Machine, address, SharedLab.Remote).Should().StartWith("server-8003");
        }

        foreach (IPAddress source in SharedLab.Sources)
        {
            GreetedClient.ShouldBeRefused(lab.Lab.Nodes[0], source, SharedLab.WithoutService);
            lab.Lab.Nodes[0].Run("ping", "-c", "1", "-W", "20", $"{source}").Should().Contain("1 received");
        }

        ShouldBeOpen(lab.Lab.Nodes[0], Lab.PrivateOne);
        ShouldBeOpen(lab.Lab.Nodes[0], Lab.PrivateOneSix);
    }

    [RootTheory]
    [InlineData(false)]
    [InlineData(true)]
    public void Default_ThatChanges_NamesTheUsedPortsAndThenClosesThemButEndsNoConnection(bool routed)
    {
        const ushort WithoutServer = 8009;
        using SharedLab lab = new(routed: routed) { RefusesOtherPorts = null };
        lab.Start(isShared: false);
        lab.Plane.RefuseOtherPortsByDefault(false);
        GreetedClient.ByTcp(lab.Lab.Client, lab.Addresses[0], SharedLab.Remote).Should().StartWith("server-8003");
        SendDatagram(lab, WithoutServer);
        ShouldBeOpen(lab.Lab.Client, Lab.VipOne);
        Named(lab).Should().BeEmpty();

        using GreetedClient four = new(lab.Lab.Client, lab.Addresses[0], SharedLab.WithoutService);
        Named(lab).Should().ContainSingle().Which.Should().StartWith("clients use TCP port 8005 of this machine");
        using GreetedClient six = new(lab.Lab.Client, lab.Addresses[1], SharedLab.WithoutService);
        SendDatagram(lab, SharedLab.WithoutService);
        Wait.Until(() => Named(lab).Single().StartsWith("clients use TCP port 8005, UDP port 8005 of"), "both ports are named");

        lab.Plane.RefuseOtherPortsByDefault(true);

        four.Exchange();
        six.Exchange();
        lab.Addresses.Should().AllSatisfy(address => GreetedClient.ShouldBeRefused(lab.Lab.Client, address, SharedLab.WithoutService));
        Named(lab).Should().BeEmpty();

        // The next process does not know the state version at first.
        lab.Start(isShared: false);
        GreetedClient.ShouldBeRefused(lab.Lab.Client, lab.Addresses[0], SharedLab.WithoutService);
    }

    [RootTheory]
    [InlineData(false)]
    [InlineData(true)]
    public void Key_ThatIsSet_OverridesTheDefault(bool refuses)
    {
        using SharedLab lab = new() { RefusesOtherPorts = refuses };
        lab.Start(isShared: false);

        lab.Plane.RefuseOtherPortsByDefault(!refuses);

        if (refuses)
            GreetedClient.ShouldBeRefused(lab.Lab.Client, lab.Addresses[0], SharedLab.WithoutService);
        else
            ShouldBeOpen(lab.Lab.Client, lab.Addresses[0]);
        Named(lab).Should().BeEmpty();
    }

    [RootFact]
    public void FloatingAddress_StaysOpen()
    {
        using SharedLab lab = new() { RefusesOtherPorts = true, IsFloating = true };

        lab.Start(isShared: false);

        lab.Addresses.Should().AllSatisfy(address => ShouldBeOpen(lab.Lab.Client, address));
    }

    [RootFact]
    public void Address_ThatAnotherProgramTakesAfterAStop_IsOpen()
    {
        using SharedLab lab = new() { RefusesOtherPorts = true, ForwardAfterStop = Timeout.InfiniteTimeSpan };
        lab.Start(isShared: false);

        lab.Stop();
        lab.Machine.Ip($"addr add {lab.Addresses[0]} dev pub0");

        ShouldBeOpen(lab.Lab.Client, lab.Addresses[0]);
    }

    private static void SendDatagram(SharedLab lab, ushort port)
    {
        using UdpClient sender = lab.Lab.Client.Do(() => new UdpClient(AddressFamily.InterNetworkV6));
        sender.Send("x"u8, new IPEndPoint(lab.Addresses[1], port));
    }

    private static IEnumerable<string> Named(SharedLab lab) =>
        lab.Status.Warnings.Where(warning => warning.Kind == WarningKind.PortsWillClose).Select(warning => warning.Text);

    private static void ShouldBeOpen(NetworkNamespace client, IPAddress address) =>
        GreetedClient.ByTcp(client, address, SharedLab.WithoutService).Should().StartWith("server-8005");
}
