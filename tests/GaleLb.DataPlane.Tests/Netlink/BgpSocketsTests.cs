using System.Net;
using System.Net.Sockets;
using GaleLb.DataPlane.Netlink;

namespace GaleLb.DataPlane.Tests.Netlink;

public sealed class BgpSocketsTests
{
    [Theory]
    [InlineData("127.0.0.1")]
    [IPv6Data("::1")]
    public async Task Read_ListenerGetsAConnection_CountsItsEndsWhenBothHaveSpoken(string address)
    {
        using TcpListener listener = Listen(address);
        IPEndPoint place = (IPEndPoint)listener.LocalEndpoint;
        BgpSockets.Read((ushort)place.Port).Should().BeEquivalentTo(new { Listens = true, Connections = 0 });

        using TcpClient client = new(place.AddressFamily);
        await client.ConnectAsync(place);
        using TcpClient accepted = await listener.AcceptTcpClientAsync();
        listener.Server.Shutdown(SocketShutdown.Both);
        await SpeakAsync(client, accepted);
        BgpSockets.Read((ushort)place.Port).Should().Be(new BgpSockets(Listens: false, Connections: 0), "one daemon hangs");

        await SpeakAsync(accepted, client);
        BgpSockets.Read((ushort)place.Port).Should().Be(new BgpSockets(Listens: false, Connections: 2));
    }

    [Theory]
    [InlineData("127.0.0.1")]
    [IPv6Data("::1")]
    public async Task Read_RouterListensAtAnotherPort_FindsTheMarkedConnection(string address)
    {
        using TcpListener daemon = Listen(address), router = Listen(address);
        using TcpClient client = new(router.LocalEndpoint.AddressFamily);
        // IPV6_TCLASS or IP_TOS.
        (int level, int option) = client.Client.AddressFamily == AddressFamily.InterNetworkV6 ? (41, 67) : (0, 1);
        client.Client.SetRawSocketOption(level, option, BitConverter.GetBytes(0xc0));
        await client.ConnectAsync((IPEndPoint)router.LocalEndpoint);
        using TcpClient accepted = await router.AcceptTcpClientAsync();
        await SpeakAsync(client, accepted);
        await SpeakAsync(accepted, client);

        BgpSockets.Read((ushort)((IPEndPoint)daemon.LocalEndpoint).Port)
            .Should().Be(new BgpSockets(Listens: true, Connections: 0) { HasMarkedConnection = true });
    }

    private static TcpListener Listen(string address)
    {
        TcpListener listener = new(IPAddress.Parse(address), 0);
        listener.Start();
        return listener;
    }

    private static async Task SpeakAsync(TcpClient from, TcpClient to)
    {
        await from.GetStream().WriteAsync(new byte[1]);
        await to.GetStream().ReadExactlyAsync(new byte[1]);
    }
}
