using System.Net;
using System.Net.Sockets;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Kernel;
using GaleLb.DataPlane.Probes;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.DataPlane.Tracing;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.Probes;

public sealed class HandshakeCountTests
{
    private static readonly ServiceRow Web = Tables.Service(7, null, Lab.ServicePort, 0);

    [RootTheory]
    [InlineData(XdpMode.Tc)]
    [InlineData(XdpMode.Native)]
    public void Take_WithL4_CountsEachStepOnce(XdpMode mode)
    {
        using Lab lab = new();
        using KernelDataPlane plane = Start(
            lab, mode, Web, Web.With(d => d with { Protocol = Protocol.Udp }) with { Id = new ServiceId(8) });

        lab.Connect(Lab.VipOne, 2).Should().AllBe("ConnectionRefused");
        Take(plane).Should().Be(new Handshakes(Begun: 2, Refused: 2));
        using (UdpClient asking = lab.Client.Do(() => new UdpClient($"{Lab.VipOne}", Lab.ServicePort)))
        {
            asking.Send([1]);
            asking.Client.Invoking(socket => socket.Receive(new byte[1])).Should().Throw<SocketException>();
            Take(plane).Should().Be(new Handshakes(Begun: 1, Refused: 1));
        }

        lab.StartServers();
        lab.Connect(Lab.VipOne, 3).Should().AllBe("node1");
        Take(plane).Should().Be(new Handshakes(Begun: 3, Answered: 3, Completed: 3));

        for (int read = 0; read <= HandshakeReader.IdleReadsMax; read++)
            plane.Paths.TakeHandshakes().Should().BeEmpty();
        lab.StartDatagramServers();
        lab.EchoDatagrams(Lab.VipOne, 1);
        plane.Paths.TakeHandshakes().Should().Equal(
            new PathHandshakes(new ServiceId(8), new NodeIndex(3), new(Begun: 1, Answered: 1), Lab.ClientOne) { ServicePackets = 21 });

        ProbeTests.Drop(lab.Client, "meta l4proto tcp");
        UntilRepeated(lab, plane, Lab.VipOne).Should().Be(new Handshakes(Begun: 1, Answered: 1));
    }

    [RootFact]
    public void Take_WithL4_NamesAClientThatHasConnected()
    {
        using Lab lab = new();
        lab.StartServers();
        using KernelDataPlane plane = Start(lab, XdpMode.Tc, Web);

        lab.Connect(Lab.VipOne, 1).Should().AllBe("node1");

        plane.Paths.TakeHandshakes().Select(path => path.Client).Should().Equal(Lab.ClientOne);
    }

    [RootFact]
    public void Take_WithL2_CountsWhatTheClientSends()
    {
        IPAddress address = IPAddress.Parse("10.71.9.1");
        using Lab lab = new();
        lab.StartServers(Lab.ServicePort);
        lab.Client.Ip($"route add {address} via {Lab.VipOne}");
        lab.Balancer.Run("sysctl", "-qw", "net.ipv4.ip_forward=1");
        using KernelDataPlane plane = Start(
            lab, XdpMode.Tc, Web.With(d => d with { Forwarding = ForwardingMode.L2 }) with { Address = address });

        using SegmentSender moved = new(device: null);
        for (int attempt = 0; attempt < 2; attempt++)
            lab.Client.Do(() => moved.Send(new(new(Lab.ClientOne, 9), new(address, Lab.ServicePort), ProbeFrame.TcpAck)));
        UntilRepeated(lab, plane, address).Should().Be(new Handshakes(Begun: 1));

        lab.Nodes[0].Ip($"addr add {address} dev lo", $"route add 10.71.0.0/24 via {Lab.PrivateOne}");
        lab.Connect(address, 3).Should().AllBe("node1");
        Take(plane).Should().Be(new Handshakes(Begun: 3, Completed: 3));
    }

    [RootTheory]
    [InlineData("198.51.100.7", "10.72.0.9", "10.71.0.9")]
    [InlineData("2001:db8::7", "fd72::9", "fd71::9")]
    public void FindReturnObstacle_ByTheRoutes_NamesWhatKeepsTheAnswer(string distant, string privateGateway, string deadGateway)
    {
        IPAddress client = IPAddress.Parse(distant);
        bool isSix = client.AddressFamily == AddressFamily.InterNetworkV6;
        (IPAddress service, IPAddress gateway) = isSix ? (Lab.VipSix, Lab.ClientOneSix) : (Lab.VipOne, Lab.ClientOne);
        using Lab lab = new();
        lab.StartServers();
        lab.Client.Run("sysctl", "-qw", "net.ipv4.conf.all.arp_ignore=1", "net.ipv4.conf.all.arp_announce=2");
        lab.Client.Ip($"addr add {client} dev lo");
        using KernelDataPlane plane = Start(lab, XdpMode.Tc, Web);
        (string? Gateway, string? Obstacle)[] steps =
        [
            (null, $"this machine has no route to {client}"),
            (privateGateway, $"the gateway {privateGateway} does not answer on priv0"),
            (deadGateway, $"the gateway {deadGateway} does not answer on pub0"),
            ($"{gateway}", null),
        ];

        foreach ((string? via, string? obstacle) in steps)
        {
            if (via is not null)
                lab.Balancer.Ip($"route replace default via {via}");
            using TcpClient connection = lab.Client.Do(() => new TcpClient(new IPEndPoint(client, 0)));
            Task connected = connection.ConnectAsync(service, Lab.ServicePort);
            Wait.Until(
                () => plane.Paths.FindReturnObstacle(service, client) == obstacle && connected.IsCompletedSuccessfully == obstacle is null,
                $"via {via}: {obstacle}");
        }

        plane.Paths.FindReturnObstacle(service, gateway).Should().BeNull();
        plane.Paths.FindReturnObstacle(service, service).Should().BeNull();
    }

    private static KernelDataPlane Start(Lab lab, XdpMode mode, params ServiceRow[] services)
    {
        KernelDataPlane plane = lab.StartDataPlane(lab.Options(mode));
        lab.Balancer.Do(() => plane.Apply(
            Tables.Of(1, services, [Tables.Ring(0, 3, 4)], [Tables.Node(3, Lab.NodeOne), Tables.Node(4, Lab.NodeOneSix)])));
        Wait.Until(() => lab.Balancer.Do(() => plane.Status).NextHops.All(hop => hop.Resolved), "both nodes resolved");
        return plane;
    }

    private static Handshakes Sum(KernelDataPlane plane) =>
        plane.Paths.TakeHandshakes().Aggregate(new Handshakes(), (sum, path) => sum.Plus(path.Counts));

    /// <summary>On a busy machine, any client may repeat its SYN.</summary>
    private static Handshakes Take(KernelDataPlane plane) => Sum(plane) with { Repeated = 0 };

    private static Handshakes UntilRepeated(Lab lab, KernelDataPlane plane, IPAddress service)
    {
        using TcpClient connection = lab.Client.Do(() => new TcpClient(AddressFamily.InterNetwork));
        _ = connection.ConnectAsync(service, Lab.ServicePort);
        Handshakes sum = default;
        Wait.Until(() => (sum = sum.Plus(Sum(plane))).Repeated > 0, "the client repeats its SYN");
        return sum with { Repeated = 0 };
    }
}
