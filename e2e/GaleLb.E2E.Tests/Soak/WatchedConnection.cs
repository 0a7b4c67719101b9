using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Soak;

/// <summary>A connection that sends a request only when it is told to, so that its end can be assigned to a step.</summary>
internal sealed class WatchedConnection(DefinedService service, int clientPort) : IDisposable
{
    public const int BufferBytes = 4096;
    private readonly TaskCompletionSource _finishing = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Socket? _socket;
    private volatile bool _isLeft;

    public DefinedService Service => service;

    /// <summary>See <see cref="HeldConnections.NameOf"/>.</summary>
    public string Name { get; private set; } = $"port {clientPort} to {service.Endpoint}";

    public bool IsLeft => _isLeft;

    /// <summary>Completes when the next request is to be the last one.</summary>
    public Task Finishing => _finishing.Task;

    public bool HadHandshake { get; private set; }

    /// <summary>Whether a datagram was sent twice, so that a second answer can follow.</summary>
    public bool WasRepeated { get; private set; }

    /// <summary>The server that has answered last; 0 if none has.</summary>
    public int Server { get; private set; }

    public int ServerPort { get; private set; }

    public DateTime OpenedAt { get; } = DateTime.UtcNow;

    /// <summary>When it had its last answer, or was opened.</summary>
    public DateTime AliveAt { get; private set; } = DateTime.UtcNow;

    public DateTime FailedAt { get; private set; }

    public DateTime? ClosedAt { get; private set; }

    public string? Failure { get; private set; }

    /// <summary>Whether the bytes, the PROXY header or the server were wrong. Nothing excuses that.</summary>
    public bool IsCorrupt { get; private set; }

    /// <summary>Sends a request, unless the connection has failed. The first one opens it.</summary>
    public async Task AskAsync(TimeSpan patience)
    {
        if (Failure is not null || _isLeft)
        {
            return;
        }

        var isLast = Finishing.IsCompleted;
        using var deadline = new CancellationTokenSource(patience);
        try
        {
            _socket ??= await OpenAsync(deadline.Token);
            // Some requests need several segments.
            var line = Random.Shared.GetHexString(service.IsUdp ? 32 : Random.Shared.Pick(32, 32, 3000));
            var request = Encoding.ASCII.GetBytes($"{line}\n");
            var answer = ReadAsync(_socket, deadline.Token);
            await _socket.SendAsync(request, deadline.Token);
            while (service.IsUdp && await Task.WhenAny(answer, Task.Delay(TimeSpan.FromSeconds(1))) != answer)
            {
                WasRepeated = true;
                await _socket.SendAsync(request, deadline.Token);
            }

            Verify(await answer, line, (IPEndPoint)_socket.LocalEndPoint!);
            AliveAt = DateTime.UtcNow;
            if (isLast)
            {
                _isLeft = true;
                Dispose();
            }
        }
        catch (Exception error) when (
            error is SocketException or IOException or OperationCanceledException or InvalidDataException or ObjectDisposedException)
        {
            // A reset can follow the handshake before connecting has returned.
            HadHandshake |= error is SocketException { SocketErrorCode: SocketError.ConnectionReset or SocketError.Shutdown };
            IsCorrupt = error is InvalidDataException;
            FailedAt = DateTime.UtcNow;
            Failure = error is OperationCanceledException or SocketException { SocketErrorCode: SocketError.OperationAborted }
                ? "no answer"
                : error.Message;
        }
    }

    /// <summary>Lets the client close the connection after one more answer.</summary>
    public void Finish() => _finishing.TrySetResult();

    public void Dispose()
    {
        _socket?.Dispose();
        ClosedAt ??= DateTime.UtcNow;
    }

    public override string ToString() =>
        $"s{service.Number} {service.Keys["forwarding"] ?? "floating"} {Name} of {OpenedAt:HH:mm:ss.fff}, server {Server}"
        + (Failure is null ? "" : $": {Failure} at {FailedAt:HH:mm:ss.fff}");

    private static async Task<string> ReadAsync(Socket socket, CancellationToken cancellation)
    {
        var buffer = new byte[BufferBytes];
        var text = "";
        while (!text.EndsWith('\n'))
        {
            var length = await socket.ReceiveAsync(buffer, cancellation);
            text += length > 0 ? Encoding.Latin1.GetString(buffer, 0, length) : throw new IOException("closed by the other side");
        }

        return text[..^1];
    }

    private async Task<Socket> OpenAsync(CancellationToken cancellation)
    {
        var (client, _, host) = SetUp.ClientIn(service.ClientNetwork);
        var address = Topology.Address(service.ClientNetwork, host, service.Address.AddressFamily);
        _socket = client.Bind(new(address, clientPort), service.IsUdp ? ProtocolType.Udp : ProtocolType.Tcp);
        await _socket.ConnectAsync(service.Endpoint, cancellation);
        HadHandshake = !service.IsUdp;
        Name = HeldConnections.NameOf(_socket);
        return _socket;
    }

    private void Verify(string answer, string line, IPEndPoint client)
    {
        var header = service.Keys["proxy_protocol"] is null
            ? Soak.Server.NoHeader
            : $"0D0A0D0A000D0A515549540A21{(client.AddressFamily == AddressFamily.InterNetwork ? "11000C" : "210024")}"
                + Convert.ToHexString([.. client.Address.GetAddressBytes(), .. service.Address.GetAddressBytes()])
                + $"{client.Port:X4}{service.Endpoint.Port:X4}";
        if ((Server == 0 || service.IsPerDatagram) && answer.Split(' ') is [[var digit], var port, ..]
            && int.TryParse(port, CultureInfo.InvariantCulture, out var number))
        {
            (Server, ServerPort) = (digit - '0', number);
        }

        if (answer != $"{Server} {ServerPort} {header} {line}" || !service.Servers.Concat(service.Spares).Contains(Server))
        {
            throw new InvalidDataException($"expected {header} {line} from its server, but got {answer}");
        }
    }
}
