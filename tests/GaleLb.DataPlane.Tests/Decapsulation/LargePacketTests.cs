using System.Net;
using System.Net.Sockets;
using GaleLb.DataPlane.Decapsulation;
using GaleLb.DataPlane.Kernel;
using GaleLb.DataPlane.Netlink;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.Decapsulation;

/// <summary>L3 without room in the MTU. The kernel of the node reassembles the packets and verifies their checksums.</summary>
public sealed class LargePacketTests
{
    private const int LevelIp = 0, LevelSocket = 1, LevelUdp = 17;
    private const int ForceReceiveBuffer = 33, IpOptions = 4, MtuDiscover = 10, UdpSegment = 103;
    private const int IgnorePathMtu = 5; // IP_PMTUDISC_OMIT, which also clears DF
    private static readonly IPEndPoint Service = new(IPAddress.Parse("10.71.9.1"), Lab.ServicePort);

    [RootTheory]
    [InlineData(XdpMode.Native, false)]
    [InlineData(XdpMode.Generic, true)]
    [InlineData(XdpMode.Tc, false)]
    [InlineData(XdpMode.Tc, true)]
    public void Send_WithoutDontFragment_ArrivesWhole(XdpMode mode, bool isNodeSix)
    {
        using Lab lab = new();
        if (mode != XdpMode.Native)
            lab.LeaveChecksumsToTheCard();
        SendAll(lab, mode, isNodeSix ? Lab.NodeOneSix : Lab.NodeOne);
    }

    [TcLinkFact]
    public void Send_ToAnInterfaceWithoutEthernetHeaders_ArrivesWhole()
    {
        using Lab lab = new();
        lab.ReplaceSwitchByTun(leavesChecksums: true);
        SendAll(lab, XdpMode.Tc, Lab.NodeOneSix);
    }

    private static void SendAll(Lab lab, XdpMode mode, IPAddress node)
    {
        // One processor receives all fragments, as with a NIC, so that none overtakes the first.
        Shell.Run("ip", "netns", "exec", lab.Balancer.Name, "sh", "-c", "echo 1 >/sys/class/net/pub0/queues/rx-0/rps_cpus");
        lab.Client.Ip($"route add {Service.Address} via {Lab.VipOne}");
        lab.Balancer.Run("sysctl", "-qw", "net.ipv4.ip_forward=1");
        lab.Nodes[0].Ip($"addr add {Service.Address} dev lo", $"route add 10.71.0.0/24 via {Lab.PrivateOne}");
        using KernelDataPlane plane = lab.StartDataPlane(lab.Options(mode));
        lab.Balancer.Do(() => plane.Apply(Tables.Of(
            1,
            [
                Tables.Service(0, Service.Address, Lab.ServicePort, 0).With(d => d with { Forwarding = ForwardingMode.L3 }),
                Tables.Service(1, Service.Address, Lab.ServicePort, 0)
                    .With(d => d with { Forwarding = ForwardingMode.L3, Protocol = Protocol.Udp }),
            ],
            [Tables.Ring(0, 0)], [Tables.Node(0, node)])));
        Wait.Until(() => lab.Balancer.Do(() => plane.Status).NextHops.All(h => h.Resolved), "the node resolved");
        using NetlinkSocket netlink = lab.Nodes[0].Do(() => NetlinkSocket.OpenForChanges());
        Link device = NetworkSnapshot.Read(netlink).Find("eth0")!;
        using Decapsulator program = lab.Nodes[0].Do(() => Decapsulator.Attach(device, DecapsulationHook.Auto, []));
        program.Hold(node, [Service.Address]);

        SendStream(lab);
        SendDatagrams(lab);
    }

    private static void SendStream(Lab lab)
    {
        using Socket listener = Open(lab.Nodes[0], SocketType.Stream), client = Open(lab.Client, SocketType.Stream);
        listener.Bind(Service);
        listener.Listen();
        client.Connect(Service);
        using NetworkStream server = new(listener.Accept(), ownsSocket: true);
        foreach (int size in (int[])[1448, 9001, 30_000])
        {
            byte[] received = new byte[size];
            client.Send(Content(size));
            server.ReadExactly(received);
            received.Should().Equal(Content(size));
        }

        // TCP would repeat damaged segments.
        lab.Nodes[0].Run("nstat", "-asz", "TcpInCsumErrors").Should().MatchRegex(@"TcpInCsumErrors\s+0\s");
    }

    private static void SendDatagrams(Lab lab)
    {
        using Socket server = Open(lab.Nodes[0], SocketType.Dgram), client = Open(lab.Client, SocketType.Dgram);
        server.Bind(Service);
        foreach (int size in (int[])[1432, 1433, 1452, 1453, 1472, 1473, 3000, 65_507])
            Send(size);
        Send(4500, segment: 1471);
        Send(20 * 1472, segment: 1472);
        client.SetRawSocketOption(LevelIp, IpOptions, [7, 7, 4, 0, 0, 0, 0, 1]); // record route
        Send(1464);
        Send(3001);

        void Send(int size, int segment = 0)
        {
            client.SetRawSocketOption(LevelUdp, UdpSegment, BitConverter.GetBytes(segment));
            client.SendTo(Content(size), Service);
            string[] sent = [.. Content(size).Chunk(segment == 0 ? size : segment).Select(Convert.ToBase64String)];
            byte[] buffer = new byte[ushort.MaxValue];
            string[] received = [.. sent.Select(_ => Convert.ToBase64String(buffer, 0, server.Receive(buffer)))];
            received.Should().BeEquivalentTo(sent);
        }
    }

    private static Socket Open(NetworkNamespace space, SocketType type)
    {
        Socket socket = space.Do(() => new Socket(AddressFamily.InterNetwork, type, ProtocolType.Unspecified));
        // Over a veth, each piece of a merged packet is charged with the memory of the whole one.
        socket.SetRawSocketOption(LevelSocket, ForceReceiveBuffer, BitConverter.GetBytes(8 << 20));
        socket.ReceiveTimeout = socket.SendTimeout = 60_000;
        socket.SetRawSocketOption(LevelIp, MtuDiscover, BitConverter.GetBytes(IgnorePathMtu));
        return socket;
    }

    private static byte[] Content(int size)
    {
        byte[] bytes = new byte[size];
        new Random(size).NextBytes(bytes);
        return bytes;
    }
}
