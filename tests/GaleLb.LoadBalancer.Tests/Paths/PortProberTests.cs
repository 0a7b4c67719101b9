using System.Net;
using System.Net.Sockets;
using GaleLb.LoadBalancer.Paths;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Paths;

/// <summary>Probes sockets of this process at 127.0.0.1. Nothing listens at 127.0.0.2.</summary>
public sealed class PortProberTests
{
    [Fact]
    public async Task Probe_Tcp_TellsAnOpenPortFromAClosedOne()
    {
        await using NodeSide side = new();
        using TcpListener server = new(IPAddress.Loopback, 0);
        server.Start();

        (await ProbeAsync(side, Protocol.Tcp, "127.0.0.1", server.Server)).Should().Be(PortState.Open);
        (await ProbeAsync(side, Protocol.Tcp, "127.0.0.2", server.Server)).Should().Be(PortState.Closed);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Probe_Udp_TakesOnlyAPortUnreachableForAClosedPort(bool answers)
    {
        await using NodeSide side = new();
        using UdpClient server = new(new IPEndPoint(IPAddress.Loopback, 0));

        Task<PortState> probing = ProbeAsync(side, Protocol.Udp, "127.0.0.1", server.Client);
        UdpReceiveResult received = await server.ReceiveAsync();
        if (answers)
            await server.SendAsync("an answer"u8.ToArray(), received.RemoteEndPoint);
        else
            side.Time.Advance(PathProber.ConnectTimeout);

        received.Buffer.Should().BeEmpty();
        (await probing).Should().Be(answers ? PortState.Open : PortState.Quiet);
        (await ProbeAsync(side, Protocol.Udp, "127.0.0.2", server.Client)).Should().Be(PortState.Closed);
    }

    private static Task<PortState> ProbeAsync(NodeSide side, Protocol protocol, string address, Socket server)
    {
        ushort port = (ushort)((IPEndPoint)server.LocalEndPoint!).Port;
        side.Apply(new NodeRegister(address, LogIndex.Zero, NodeSide.Heartbeat(address, address).Description, Serving: true));
        ServiceRow service = ServiceRows.Tcp(1, "web", null, port, port, ring: null).With(d => d with { Protocol = protocol });
        return new PortProber(side.Plane.DataPlane, side.Time).ProbeAsync(service, side.Node(address), CancellationToken.None);
    }
}
