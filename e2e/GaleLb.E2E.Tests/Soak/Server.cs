using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Text;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Soak;

/// <summary>Answers checks, and tells each client what it has received: "SERVER PORT PROXY-HEADER LINE".</summary>
/// <param name="host">The last part of its machine's private addresses.</param>
internal sealed class Server(int number, NetworkNamespace machine, int host, IReadOnlyList<int> ports) : IAsyncDisposable
{
    public const string NoHeader = "-";
    private static readonly AddressFamily[] Families = [AddressFamily.InterNetwork, AddressFamily.InterNetworkV6];
    private readonly List<Task> _listeners = [];
    private CancellationTokenSource? _running;

    public static Server OfNode(SetUp setUp, int number) => new(
        number, setUp.MachineOf(number), setUp.HostOf(number),
        [Topology.ClientsPort, Definitions.SecondPort, .. Enumerable.Range(DefinedService.FirstPort, DefinedService.Count)]);

    public static Server OfFloating(Definitions definitions, int replica) =>
        new(replica, Topology.Replica(replica), replica, [.. definitions.Floating.Select(floating => floating.Endpoint.Port)]);

    public void Start()
    {
        if (_running is not null)
        {
            return;
        }

        _running = new();
        foreach (var port in ports)
        {
            foreach (var family in Families)
            {
                var any = family == AddressFamily.InterNetwork ? IPAddress.Any : IPAddress.IPv6Any;
                _listeners.Add(AcceptAsync(machine.Listen(new(any, port)), port, _running.Token));
                var own = Topology.Address(SetUp.PrivateNetwork, host, family);
                _listeners.Add(ReceiveAsync(machine.Bind(new(own, port), ProtocolType.Udp), port, _running.Token));
            }
        }
    }

    /// <summary>Closes its ports and connections. It can start again.</summary>
    public async Task StopAsync()
    {
        using var running = _running;
        _running = null;
        await (running?.CancelAsync() ?? Task.CompletedTask);
        await Task.WhenAll(_listeners.Select(async listener =>
        {
            await listener.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            listener.Exception.Should().BeNull();
        }));
        _listeners.Clear();
    }

    public async ValueTask DisposeAsync() => await StopAsync();

    private static async Task<string> ReadHeaderAsync(NetworkStream stream, CancellationToken stop)
    {
        var head = new byte[16];
        if (await stream.Socket.ReceiveAsync(head.AsMemory(0, 1), SocketFlags.Peek, stop) == 0 || head[0] != '\r')
        {
            return NoHeader;
        }

        await stream.ReadExactlyAsync(head, stop);
        var body = new byte[BinaryPrimitives.ReadUInt16BigEndian(head.AsSpan(14))];
        await stream.ReadExactlyAsync(body, stop);
        return Convert.ToHexString([.. head, .. body]);
    }

    private async Task AcceptAsync(Socket listener, int port, CancellationToken stop)
    {
        using var closing = listener;
        while (true)
        {
            _ = ServeAsync(await listener.AcceptAsync(stop), port, stop);
        }
    }

    private async Task ServeAsync(Socket socket, int port, CancellationToken stop)
    {
        using var closing = socket;
        try
        {
            await using var stream = new NetworkStream(socket);
            var header = await ReadHeaderAsync(stream, stop);
            using var reader = new StreamReader(stream, Encoding.Latin1);
            while (await reader.ReadLineAsync(stop) is { } line)
            {
                var hasHeaders = line.EndsWith(" HTTP/1.1", StringComparison.Ordinal);
                while (hasHeaders)
                {
                    hasHeaders = await reader.ReadLineAsync(stop) is not (null or "");
                }

                await stream.WriteAsync(Answer(line, port, header), stop);
            }
        }
        catch (Exception error) when (error is IOException or SocketException or OperationCanceledException)
        {
            // Checks end by a reset, and a client reports the end of its connection itself.
        }
    }

    private async Task ReceiveAsync(Socket socket, int port, CancellationToken stop)
    {
        using var closing = socket;
        var buffer = new byte[WatchedConnection.BufferBytes];
        while (true)
        {
            var got = await socket.ReceiveFromAsync(buffer, socket.LocalEndPoint!, stop);
            var line = Encoding.Latin1.GetString(buffer, 0, got.ReceivedBytes).TrimEnd('\n');
            await socket.SendToAsync(Answer(line, port, NoHeader), got.RemoteEndPoint, stop);
        }
    }

    private byte[] Answer(string line, int port, string header) => Encoding.Latin1.GetBytes(line.Split(' ') switch
    {
        ["PING"] => "PONG\n",
        [_, var path, "HTTP/1.1"] => $"HTTP/1.1 {(path == "/health" ? "200 OK" : "404 Not Found")}\r\nContent-Length: 0\r\n\r\n",
        _ => $"{number} {port} {header} {line}\n",
    });
}
