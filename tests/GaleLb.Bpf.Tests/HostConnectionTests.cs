using System.Net;
using System.Net.Sockets;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Layout;
using GaleLb.State.Forwarding;

namespace GaleLb.Bpf.Tests;

/// <summary>
/// Connections of this machine from a port that a service has too. Their sockets are real and on the loopback interface, where a test-run
/// looks for them.
/// </summary>
public abstract class HostConnectionTests(PacketRig rig)
{
    private const byte SynAck = PacketBuilder.Syn | PacketBuilder.Ack;
    private static readonly byte[] Data = [1];

    [RootTheory]
    [InlineData(true, ForwardingMode.L4)]
    [IPv6Data(false, ForwardingMode.L4)]
    [InlineData(true, ForwardingMode.L3)]
    [IPv6Data(false, ForwardingMode.L2)]
    [InlineData(true, ForwardingMode.L4, GaleServiceFlag.Allow)]
    public void Tcp_HostIsConnectedFromThisPort_GetsItsPackets(
        bool ipv4, ForwardingMode forwarding, GaleServiceFlag flags = GaleServiceFlag.None)
    {
        IPAddress loopback = ipv4 ? IPAddress.Loopback : IPAddress.IPv6Loopback;
        using TcpListener listener = new(loopback, 0);
        listener.Start();
        using Socket host = new(loopback.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        host.Connect(listener.LocalEndpoint);
        IPEndPoint peer = (IPEndPoint)host.RemoteEndPoint!, own = (IPEndPoint)host.LocalEndPoint!;
        PutService(own, PacketBuilder.Tcp, forwarding, flags: flags);

        IsHosts(peer, own, PacketBuilder.Tcp, SynAck).Should().BeTrue();
        IsHosts(peer, own, PacketBuilder.Tcp, PacketBuilder.Ack).Should().BeTrue();
        IPEndPoint client = new(peer.Address, peer.Port - 1);
        IsHosts(client, own, PacketBuilder.Tcp, PacketBuilder.Syn).Should().BeFalse("other clients reach the service");
    }

    [RootFact]
    public void Tcp_HostListensAtThisPort_ServiceGetsTheConnection()
    {
        using TcpListener listener = new(IPAddress.Loopback, 0);
        listener.Start();
        IPEndPoint own = (IPEndPoint)listener.LocalEndpoint;
        PutService(own, PacketBuilder.Tcp);

        IsHosts(World.Client(ipv4: true, 1), own, PacketBuilder.Tcp, PacketBuilder.Syn).Should().BeFalse();
    }

    [RootTheory]
    [InlineData(true)]
    [IPv6Data(false)]
    public void Udp_HostIsConnectedFromThisPort_GetsItsAnswers(bool ipv4)
    {
        IPAddress loopback = ipv4 ? IPAddress.Loopback : IPAddress.IPv6Loopback;
        using Socket server = Bound(loopback), host = Bound(loopback);
        host.Connect(server.LocalEndPoint!);
        IPEndPoint peer = (IPEndPoint)server.LocalEndPoint!, own = (IPEndPoint)host.LocalEndPoint!;
        PutService(own, PacketBuilder.Udp);

        IsHosts(peer, own, PacketBuilder.Udp).Should().BeTrue();
        IsHosts(new IPEndPoint(peer.Address, peer.Port - 1), own, PacketBuilder.Udp).Should().BeFalse("other clients reach the service");
    }

    /// <summary>
    /// A socket without a peer may be a client or a server, such as WireGuard's. A service with a single port was given this port on
    /// purpose.
    /// </summary>
    [RootTheory]
    [InlineData(true)]
    [InlineData(false)]
    public void Udp_HostHasASocketWithoutPeer_GetsItsAnswersOnlyInARange(bool isRange)
    {
        using Socket host = Bound(IPAddress.Loopback);
        IPEndPoint own = (IPEndPoint)host.LocalEndPoint!;
        PutService(own, PacketBuilder.Udp, isRange: isRange);

        IsHosts(World.Client(ipv4: true, 1), own, PacketBuilder.Udp).Should().Be(isRange);
    }

    private static Socket Bound(IPAddress address)
    {
        Socket socket = new(address.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
        socket.Bind(new IPEndPoint(address, 0));
        return socket;
    }

    private void PutService(
        IPEndPoint own, byte protocol, ForwardingMode forwarding = ForwardingMode.L4, bool isRange = false,
        GaleServiceFlag flags = GaleServiceFlag.None)
    {
        World.SetUp(rig, 1, _ => 0, flags: GaleConfigFlag.Ranges);
        GaleAddress address = GaleAddress.From(own.Address);
        rig.Map("services").Update(
            new GaleServiceKey
            {
                Address = address,
                Port = new Be16((ushort)own.Port),
                Protocol = protocol,
                Range = isRange ? (byte)1 : (byte)0,
            },
            new GaleService
            {
                Ring = address.IsIPv4 ? 0u : 1u,
                ServiceId = 2,
                Forwarding = forwarding,
                Flags = flags | GaleServiceFlag.HostPorts | (isRange ? GaleServiceFlag.Range : GaleServiceFlag.None),
                TargetPort = new Be16(isRange ? (ushort)0 : (ushort)8080),
            });
        if (!isRange)
            return;
        foreach (GaleRangeKey block in GaleRangeKey.Cover(address, protocol, (ushort)own.Port, (ushort)own.Port))
            rig.Map("service_ranges").Update(block, new Be16((ushort)own.Port));
    }

    private bool IsHosts(IPEndPoint from, IPEndPoint own, byte protocol, byte flags = 0)
    {
        (uint verdict, _) = rig.Run(GaleObject.XdpPublic, PacketBuilder.Build(from, own, protocol, flags, Data));
        return Verdict.Name(GaleObject.XdpPublic, verdict) == Verdict.Pass;
    }
}

public sealed class HostConnectionTestsInXdp(PacketRig rig) : HostConnectionTests(rig), IClassFixture<PacketRig>;

public sealed class HostConnectionTestsInTc(TcPacketRig rig) : HostConnectionTests(rig), IClassFixture<TcPacketRig>;
