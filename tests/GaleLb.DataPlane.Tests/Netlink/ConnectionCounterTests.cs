using System.Net;
using System.Net.Sockets;
using GaleLb.DataPlane.Netlink;

namespace GaleLb.DataPlane.Tests.Netlink;

/// <summary>Counts connections in the kernel of this machine, which needs no privileges.</summary>
public sealed class ConnectionCounterTests
{
    [Theory]
    [InlineData("127.0.0.1", 0)]
    [InlineData("127.0.0.1", 1)]
    [IPv6Data("::1", 0)]
    public async Task Count_ConnectionsToAPort_CountsThoseAlone(string address, int more)
    {
        using TcpListener listener = new(IPAddress.Parse(address), 0);
        using TcpListener other = new(IPAddress.Parse(address), 0);
        listener.Start();
        other.Start();
        ushort port = (ushort)((IPEndPoint)listener.LocalEndpoint).Port;
        using TcpClient elsewhere = await ConnectAsync(other);
        TcpClient[] clients = [await ConnectAsync(listener), await ConnectAsync(listener), await ConnectAsync(listener)];

        // A range of ports is filtered in this process, a single port in the kernel.
        uint count = ConnectionCounter.Count(more == 0 ? [new(port, port)] : [new(port, port), new(1, 2)]);

        Array.ForEach(clients, client => client.Dispose());
        count.Should().Be(3);
    }

    private static async Task<TcpClient> ConnectAsync(TcpListener listener)
    {
        IPEndPoint place = (IPEndPoint)listener.LocalEndpoint;
        TcpClient client = new(place.AddressFamily);
        await client.ConnectAsync(place);
        return client;
    }
}
