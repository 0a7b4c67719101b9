using System.Net;
using System.Net.Sockets;
using GaleLb.DataPlane.Netlink;

namespace GaleLb.DataPlane.Tests.Netlink;

public sealed class BgpSocketsTests
{
    [Theory]
    [InlineData("127.0.0.1")]
    [IPv6Data("::1")]
    public async Task Read_ListenerGetsAConnection_CountsBothOfItsEnds(string address)
    {
        using TcpListener listener = new(IPAddress.Parse(address), 0);
        listener.Start();
        IPEndPoint place = (IPEndPoint)listener.LocalEndpoint;
        BgpSockets.Read((ushort)place.Port).Should().Be(new BgpSockets(Listens: true, Connections: 0));

        using TcpClient client = new(place.AddressFamily);
        await client.ConnectAsync(place);
        using TcpClient accepted = await listener.AcceptTcpClientAsync();
        listener.Server.Shutdown(SocketShutdown.Both);

        BgpSockets.Read((ushort)place.Port).Should().Be(new BgpSockets(Listens: false, Connections: 2));
    }
}
