using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using GaleLb.Rpc.Client;
using GaleLb.Rpc.Security;

namespace GaleLb.Rpc.Server;

/// <summary>A client that has connected with <see cref="BlockingConnection"/>.</summary>
/// <param name="Certificate">Null without mutual TLS.</param>
public sealed record BlockingClient(Stream Stream, IPAddress Address, X509Certificate2? Certificate);

/// <summary>Serves each connection on a thread of its own, which waits for input.</summary>
internal sealed class BlockingServer(RpcServerOptions options, Func<BlockingClient, Action?> serve) : IDisposable
{
    /// <summary>More than replicas in a cluster. Clients can go on through gRPC.</summary>
    private const int ConnectionsMax = 16;

    private static readonly TimeSpan GreetingTimeout = TimeSpan.FromSeconds(10);

    private readonly HashSet<Socket> _open = [];
    private bool _isClosed;

    public void Serve(Socket socket)
    {
        lock (_open)
        {
            if (_isClosed || _open.Count == ConnectionsMax)
            {
                socket.Dispose();
                return;
            }

            _open.Add(socket);
        }

        new Thread(() => Run(socket)) { IsBackground = true, Name = "heartbeats" }.Start();
    }

    public void Dispose()
    {
        lock (_open)
        {
            _isClosed = true;
            foreach (Socket socket in _open)
                socket.Dispose();
        }
    }

    private void Run(Socket socket)
    {
        try
        {
            if (Greet(socket) is { } receive)
                receive();
        }
        catch (Exception e) when (e is IOException or SocketException or AuthenticationException or ObjectDisposedException)
        {
            // The client has disconnected, or its certificate is not accepted.
        }
        catch (Exception e)
        {
            options.Failed?.Invoke(nameof(BlockingServer), e);
        }
        finally
        {
            lock (_open)
                _open.Remove(socket);
            socket.Dispose();
        }
    }

    private Action? Greet(Socket socket)
    {
        // A timeout of the socket itself would make it wake a second thread from then on.
        using ITimer timeout = options.Time.CreateTimer(
            static late => ((Socket)late!).Dispose(), socket, GreetingTimeout, Timeout.InfiniteTimeSpan);
        IPEndPoint caller = (IPEndPoint)socket.RemoteEndPoint!;
        Stream stream = new NetworkStream(socket, ownsSocket: true);
        stream.ReadByte();
        if (options.Tls is not { } tls)
            return serve(new BlockingClient(stream, caller.Address, Certificate: null));
        SslStream secure = new(stream);
        secure.AuthenticateAsServer(TlsListening.ServerOptions(
            tls, SslApplicationProtocol.Http2, required: true,
            reason => options.TlsRefused?.Invoke(caller, new TlsRefusal(IsCertificate: true, reason))));
        return serve(new BlockingClient(secure, caller.Address, (X509Certificate2?)secure.RemoteCertificate));
    }
}
