using System.Net;
using System.Net.Sockets;
using GaleLb.Checks;
using GaleLb.LoadBalancer.Runtime;

namespace GaleLb.LoadBalancer.Tests.Nodes.Heartbeats;

public sealed class CallerThreadStreamTests
{
    [Fact]
    public async Task Read_ByCodeThatIgnoresContexts_ContinuesOnTheThreadOfTheCheck()
    {
        using TcpListener listener = new(IPAddress.Loopback, 0);
        listener.Start();
        using Socket client = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await client.ConnectAsync(listener.LocalEndpoint);
        using Socket server = await listener.AcceptSocketAsync();
        WorkThread thread = new("checks");

        await thread.RunAsync(async () =>
        {
            await using CallerThreadStream stream = new(client);
            Task<string?> reading = ReadAsync(stream);
            await server.SendAsync(new byte[1]);

            (await reading).Should().Be("checks");
            SynchronizationContext.Current.Should().BeSameAs(thread);
        });
    }

    private static async Task<string?> ReadAsync(Stream stream)
    {
        await stream.ReadExactlyAsync(new byte[1]).ConfigureAwait(false);
        return Thread.CurrentThread.Name;
    }
}
