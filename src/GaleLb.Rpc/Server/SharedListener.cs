using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;

namespace GaleLb.Rpc.Server;

/// <summary>
/// Accepts connections for Kestrel, and for <see cref="BlockingServer"/> those that begin with a zero byte. It must tell them apart before
/// the first asynchronous call: after one, .NET wakes a second thread for all that a socket receives.
/// </summary>
internal sealed class SharedListener : IConnectionListener
{
    /// <summary>TCP_DEFER_ACCEPT, which .NET has no name for: a connection is not accepted before its first byte has arrived.</summary>
    private const int DeferAccept = 9;

    /// <summary>A connection that is silent for longer is Kestrel's.</summary>
    private const int DeferredSecondsMax = 1;

    private const int Backlog = 512;

    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(50);

    private readonly Socket _socket;
    private readonly BlockingServer _others;
    private readonly Channel<ConnectionContext> _accepted = Channel.CreateUnbounded<ConnectionContext>();
    private readonly SocketConnectionContextFactory _connections = new(new SocketConnectionFactoryOptions(), NullLogger.Instance);
    private volatile bool _isClosed;

    private SharedListener(Socket socket, BlockingServer others)
    {
        _socket = socket;
        _others = others;
        EndPoint = socket.LocalEndPoint!;
    }

    public EndPoint EndPoint { get; }

    public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default) =>
        await _accepted.Reader.WaitToReadAsync(cancellationToken) && _accepted.Reader.TryRead(out ConnectionContext? connection)
            ? connection
            : null;

    public ValueTask UnbindAsync(CancellationToken cancellationToken = default)
    {
        _isClosed = true;
        _socket.Dispose();
        _others.Dispose();
        return ValueTask.CompletedTask;
    }

    public async ValueTask DisposeAsync()
    {
        await UnbindAsync();
        _connections.Dispose();
    }

    private void Start() => new Thread(Run) { IsBackground = true, Name = "accept" }.Start();

    private void Run()
    {
        while (!_isClosed)
        {
            try
            {
                Sort(_socket.Accept());
            }
            catch (Exception e) when (e is SocketException or ObjectDisposedException)
            {
                // There are too many open files, or the server stops.
#pragma warning disable RS0030 // It waits for the kernel to have free descriptors.
                if (!_isClosed)
                    Thread.Sleep(RetryDelay);
#pragma warning restore RS0030
            }
        }

        _accepted.Writer.Complete();
    }

    private void Sort(Socket client)
    {
        try
        {
            client.NoDelay = true;
            if (IsForOthers(client))
                _others.Serve(client);
            else
                _accepted.Writer.TryWrite(_connections.Create(client));
        }
        catch (SocketException)
        {
            client.Dispose(); // It has disconnected.
        }
    }

    private static bool IsForOthers(Socket client)
    {
        Span<byte> first = [1];
        return client.Available > 0 && client.Receive(first, SocketFlags.Peek) == 1 && first[0] == 0;
    }

    /// <param name="others">Creates a server for the other connections to one address.</param>
    internal sealed class Factory(Func<BlockingServer> others, IOptions<SocketTransportOptions> transport) : IConnectionListenerFactory
    {
        public ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default)
        {
            Socket socket;
            try
            {
                socket = transport.Value.CreateBoundListenSocket(endpoint);
            }
            catch (SocketException e) when (e.SocketErrorCode == SocketError.AddressAlreadyInUse)
            {
                // Which Kestrel reports as an IOException.
                throw new AddressInUseException(e.Message, e);
            }

            socket.SetRawSocketOption((int)ProtocolType.Tcp, DeferAccept, BitConverter.GetBytes(DeferredSecondsMax));
            socket.Listen(Backlog);
            SharedListener listener = new(socket, others());
            listener.Start();
            return new ValueTask<IConnectionListener>(listener);
        }
    }
}
