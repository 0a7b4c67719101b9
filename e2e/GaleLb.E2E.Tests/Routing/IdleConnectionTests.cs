using System.Net;
using System.Net.Sockets;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Routing;

/// <summary>Idle timeouts under BGP, where the packets of the two sides can pass different replicas.</summary>
[Trait("Category", "Routing")]
public sealed class IdleConnectionTests(RoutedConnectionFixture fixture) : ClusterTests(fixture), IClassFixture<RoutedConnectionFixture>
{
    private const int ServerPort = 8099, ServicePort = 8098;
    private const int KeepAliveProbesMax = 127;
    private static readonly IPAddress Address = Topology.Address(9, 50, AddressFamily.InterNetwork);

    /// <summary>
    /// Replica 1 has the source address, and the client's packets pass replica 2. The node's packets of one connection are dropped, so that
    /// replica 1 sees nothing of it.
    /// </summary>
    [RoutingFact]
    public Task Timeout_Passes_ResetsIdleConnectionsAndKeepsThoseThatSendOneWay() => WithServiceAsync(async listener =>
    {
        using Ends upload = await OpenAsync(listener), download = await OpenAsync(listener), unanswered = await OpenAsync(listener);
        await Cluster.WaitForCopiesAsync(() => [upload.Name, download.Name, unanswered.Name], Cluster.AllReplicas);
        await RouteAsync(replica: 2);
        await FilterAsync("add table inet idle; add chain inet idle out { type filter hook output priority 0; }; "
            + $"add rule inet idle out tcp sport {ServerPort} tcp dport {((IPEndPoint)unanswered.Server.RemoteEndPoint!).Port} drop");
        unanswered.Client.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, 1);
        unanswered.Client.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, 1);
        unanswered.Client.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, KeepAliveProbesMax);
        unanswered.Client.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
        download.Client.Shutdown(SocketShutdown.Send);

        // Each round lasts for a timeout.
        for (var round = 0; round < 2; round++)
        {
            using Ends idle = await OpenAsync(listener), halfClosed = await OpenAsync(listener);
            halfClosed.Client.Shutdown(SocketShutdown.Send);
            await Eventually.HoldsAsync("both ends of the idle connections are reset", async () =>
            {
                await PassAsync(upload.Client, upload.Server);
                await PassAsync(download.Server, download.Client);
                return idle.AreReset && halfClosed.AreReset;
            });
        }

        await FilterAsync("delete table inet idle");
        await PassAsync(unanswered.Server, unanswered.Client);
        await Eventually.HoldsAsync("the others are reset once they are idle", () => Task.FromResult(upload.AreReset && download.AreReset));
    });

    [RoutingFact]
    public Task Replica_IsKilled_TheNextHolderResetsOnlyIdleConnections() => WithServiceAsync(async listener =>
    {
        using Ends idle = await OpenAsync(listener), upload = await OpenAsync(listener);
        await Cluster.WaitForCopiesAsync(() => [idle.Name, upload.Name], Cluster.AllReplicas);
        await RouteAsync(replica: 2);

        Cluster.Replica(1).Kill();

        await Eventually.HoldsAsync("both ends of the idle connection are reset", async () =>
        {
            await PassAsync(upload.Client, upload.Server);
            return idle.AreReset;
        });
        await PassAsync(upload.Server, upload.Client);
    });

    private Task WithServiceAsync(Func<Socket, Task> test, [System.Runtime.CompilerServices.CallerMemberName] string name = "") =>
        ObserveAsync(async () =>
        {
            await Eventually.HoldsAsync("all replicas take clients", () => RoutingDaemons.HasRoutesThroughAsync(Cluster.AllReplicas));
            using var listener = Topology.Node(1).Listen(new IPEndPoint(Topology.NodeAddress(1), ServerPort));
            await Cluster.Api(2).WriteAsync(HttpMethod.Post, "/api/v1/services", new
            {
                name = "idle",
                addresses = new[] { $"{Address}" },
                port = ServicePort,
                target_port = ServerPort,
                nodes = new[] { "node-1" },
                idle_timeout = "5s",
            });
            try
            {
                await Eventually.HoldsAsync("the service has its node", async () => (await Cluster.Api(1).RingAsync("idle")).Count == 1);
                await Cluster.WaitForSameTableAsync(Cluster.AllReplicas);
                await RouteAsync(replica: 1);
                await test(listener);
            }
            finally
            {
                await Cluster.Api(2).WriteAsync(HttpMethod.Delete, "/api/v1/services/idle");
                await Command.SucceedAsync("ip", "-n", Topology.Client.Name, "route", "flush", $"{Address}", "metric", "1");
            }
        }, name);

    /// <summary>Makes the router prefer a replica to those that it has learned.</summary>
    private static Task<string> RouteAsync(int replica) => Command.SucceedAsync(
        "ip", "-n", Topology.Client.Name, "route", "replace", $"{Address}", "via", $"{Topology.PublicAddress(replica)}", "metric", "1");

    private static Task<string> FilterAsync(string rules) =>
        Command.SucceedAsync("nsenter", $"--net={Topology.Node(1).Path}", "nft", rules);

    private static async Task<Ends> OpenAsync(Socket listener)
    {
        using var deadline = new CancellationTokenSource(Eventually.Limit);
        var client = await Topology.Client.ConnectAsync(new IPEndPoint(Address, ServicePort), deadline.Token);
        await client.SendAsync(new byte[1], deadline.Token);
        while (true)
        {
            // Checks connect too, but send nothing.
            var server = await listener.AcceptAsync(deadline.Token);
            if (server.Poll(Eventually.Limit, SelectMode.SelectRead) && server.Available > 0)
            {
                await server.ReceiveAsync(new byte[1], deadline.Token);
                return new Ends(client, server);
            }

            server.Dispose();
        }
    }

    private static async Task PassAsync(Socket from, Socket to)
    {
        using var deadline = new CancellationTokenSource(Eventually.Limit);
        await from.SendAsync(new byte[1], deadline.Token);
        (await to.ReceiveAsync(new byte[1], deadline.Token)).Should().Be(1);
    }

    private sealed record Ends(Socket Client, Socket Server) : IDisposable
    {
        public string Name { get; } = HeldConnections.NameOf(Client);

        public bool AreReset => IsClosed(Client) && IsClosed(Server);

        public void Dispose()
        {
            Client.Dispose();
            Server.Dispose();
        }

        /// <summary>Reads the kernel's state, because a read does not show a reset after a FIN.</summary>
        private static bool IsClosed(Socket socket)
        {
            const int TcpInfo = 11, TcpClose = 7;
            var state = new byte[1];
            socket.GetRawSocketOption((int)ProtocolType.Tcp, TcpInfo, state);
            return state[0] == TcpClose;
        }
    }
}
