using System.Net;
using System.Net.Sockets;
using System.Text;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Changes;

/// <summary>A connection that sends a request only when it is told to, so that its end can be assigned to a step.</summary>
internal sealed class WatchedConnection(ServiceKind service, int step) : IDisposable
{
    private Socket? _socket;

    public ServiceKind Service => service;

    /// <summary>See <see cref="HeldConnections.NameOf"/>.</summary>
    public string Name { get; private set; } = "while connecting";

    public bool HadHandshake { get; private set; }

    /// <summary>The server that has answered; empty if none has.</summary>
    public string Server { get; private set; } = "";

    public string? Failure { get; private set; }

    /// <summary>Sends a request, unless the connection has failed. The first one opens it.</summary>
    public async Task AskAsync()
    {
        if (Failure is not null)
        {
            return;
        }

        using var deadline = new CancellationTokenSource(Eventually.Patience);
        try
        {
            if (_socket is null)
            {
                _socket = await Topology.Client.ConnectAsync(
                    new IPEndPoint(DefinedService.AddressOf(service), Topology.ClientsPort), deadline.Token);
                HadHandshake = true;
                Name = HeldConnections.NameOf(_socket);
            }

            await _socket.SendAsync("GET / HTTP/1.1\r\nHost: service\r\n\r\n"u8.ToArray(), deadline.Token);
            Server = await ReadAsync(_socket, deadline.Token);
        }
        catch (Exception error) when (error is SocketException or IOException or OperationCanceledException)
        {
            // A reset can follow the handshake before connecting has returned.
            HadHandshake |= error is SocketException { SocketErrorCode: SocketError.ConnectionReset or SocketError.Shutdown };
            Failure = $"{(error is OperationCanceledException ? "no answer" : error.Message)} at {DateTime.UtcNow:HH:mm:ss.fff}";
        }
    }

    public void Dispose() => _socket?.Dispose();

    public override string ToString() => $"{service} {Name} of step {step}, server '{Server}': {Failure}";

    private static async Task<string> ReadAsync(Socket socket, CancellationToken cancellation)
    {
        var buffer = new byte[1024];
        var text = "";
        while (await socket.ReceiveAsync(buffer, cancellation) is > 0 and var length)
        {
            text += Encoding.ASCII.GetString(buffer, 0, length);
            if (text.Split("\r\n\r\n", 2) is [_, [.. var server, '\n']])
            {
                return server;
            }
        }

        throw new IOException("closed by the other side");
    }
}
