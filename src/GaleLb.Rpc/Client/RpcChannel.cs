using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using GaleLb.Platform;
using GaleLb.Platform.Credentials;
using GaleLb.Rpc.Security;
using Grpc.Core;
using Grpc.Net.Client;

namespace GaleLb.Rpc.Client;

/// <summary>A gRPC channel to one server, with this process's TLS identity and source address. Thread-safe.</summary>
/// <remarks>
/// Connects when a call needs a connection, also after it was lost. Calls are not retried: failures are reported at once.
/// </remarks>
public sealed class RpcChannel : ChannelBase, IDisposable
{
    /// <summary>TCP_MAXSEG of Linux, which limits both directions.</summary>
    private const int MaxSegmentOption = 2;

    /// <summary>Fits the smallest MTU of IPv6. A replica whose link drops large frames must still be able to tell the others.</summary>
    private const int SegmentSize = 1220;

    private readonly RpcChannelOptions _options;
    private readonly GrpcChannel _channel;
    private int _connections;
    private volatile Socket? _lastSocket;

    public RpcChannel(RpcChannelOptions options)
        : base(AddressOf(options).Authority)
    {
        _options = options;
        _channel = GrpcChannel.ForAddress(AddressOf(options), new GrpcChannelOptions
        {
            DisposeHttpClient = true,
            MaxReceiveMessageSize = options.MessageBytesMax,
            CompressionProviders = [],
            HttpHandler = new SocketsHttpHandler
            {
                UseProxy = false,
                UseCookies = false,
                AllowAutoRedirect = false,
                ActivityHeadersPropagator = null,
                EnableMultipleHttp2Connections = true,
                PooledConnectionIdleTimeout = TimeSpan.FromMinutes(2),
                KeepAlivePingDelay = options.KeepAliveInterval,
                KeepAlivePingTimeout = options.KeepAliveTimeout,
                KeepAlivePingPolicy = HttpKeepAlivePingPolicy.WithActiveRequests,
                ConnectCallback = ConnectAsync,
            },
        });
    }

    /// <summary>The local address and port of the last connection; null before the first one.</summary>
    public IPEndPoint? LocalEndPoint { get; private set; }

    /// <summary>The server's address in the last connection; null before the first one.</summary>
    public IPAddress? RemoteAddress { get; private set; }

    /// <summary>How many TCP connections the server has accepted, whatever became of them.</summary>
    public int Connections => Volatile.Read(ref _connections);

    public override CallInvoker CreateCallInvoker() => _channel.CreateCallInvoker();

    /// <summary>
    /// Turns TCP keepalives of the last connection on or off. The server's kernel answers them while a connection waits in its queue, and
    /// resets one that it has lost in a reboot.
    /// </summary>
    public void SetTcpKeepAlive(bool isOn)
    {
        const int Seconds = 1;
        if (_lastSocket is not { } socket)
            return;
        try
        {
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, Seconds);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, Seconds);
            socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, isOn);
        }
        catch (ObjectDisposedException)
        {
            // The connection has just ended, which its calls report.
        }
    }

    /// <summary>Closes the connections and cancels calls in progress.</summary>
    public void Dispose() => _channel.Dispose();

    /// <param name="judged">Called with the reason if the server's certificate is rejected, and otherwise with null.</param>
    private static SslClientAuthenticationOptions ClientOptions(string host, TlsIdentity tls, Action<string?> judged) => new()
    {
        TargetHost = tls.KeyId is { } id ? KeyNames.ServerName(id) : host,
        ClientCertificateContext = tls.CertificateContext,
        EnabledSslProtocols = SslProtocols.Tls12 | SslProtocols.Tls13,
        ApplicationProtocols = [SslApplicationProtocol.Http2],
        CertificateChainPolicy = OfflineChainPolicy.TrustingNobody(),
        RemoteCertificateValidationCallback = (sender, certificate, chain, errors) =>
        {
            string? fault = tls.CheckServer(host, certificate, chain, errors);
            judged(fault);
            return fault is null;
        },
    };

    /// <summary>With https, the HTTP handler would add TLS to a connection without it.</summary>
    private static Uri AddressOf(RpcChannelOptions options) => new UriBuilder(
        options.Tls is null or { Change.MayEverBePlain: true } ? Uri.UriSchemeHttp : Uri.UriSchemeHttps, options.Host, options.Port).Uri;

    private async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellationToken)
    {
        using TimeLimit limit = new(_options.ConnectTimeout, _options.Time, cancellationToken);
        try
        {
            return await ConnectBestAsync(context.DnsEndPoint, limit.Token);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            // Callers would take an OperationCanceledException for their own cancellation.
            throw new SocketException((int)SocketError.TimedOut);
        }
        catch (AuthenticationException e)
        {
            // gRPC reports UNAVAILABLE for an IOException, but INTERNAL for others.
            throw new IOException(e.Message, e);
        }
    }

    /// <summary>Tries the next kind of connection only if a server has answered, and its handshake has failed.</summary>
    private async Task<Stream> ConnectBestAsync(DnsEndPoint target, CancellationToken cancellationToken)
    {
        Queue<TlsIdentity?> kinds = new([_options.Tls, .. _options.Tls?.Change?.Fallbacks ?? []]);
        while (true)
        {
            TlsIdentity? tls = kinds.Dequeue();
            NetworkStream stream = new(await ConnectSocketAsync(target, cancellationToken), ownsSocket: true);
            if (tls != _options.Tls)
                _options.Tls!.Change!.Dialled(stream.Socket, tls);
            try
            {
                return tls is null ? stream : await SecureAsync(stream, tls, _options.HandshakeEnd ?? cancellationToken);
            }
            catch (Exception e) when (e is AuthenticationException or IOException && kinds.Count > 0)
            {
                // The server's status names this caller.
            }
        }
    }

    /// <summary>Makes the TLS handshake here instead of in the HTTP handler, so that new connections use renewed certificates.</summary>
    private async Task<Stream> SecureAsync(Stream stream, TlsIdentity tls, CancellationToken cancellationToken)
    {
        SslStream secure = new(stream);
        string? rejection = null;
        try
        {
            await secure.AuthenticateAsClientAsync(ClientOptions(_options.Host, tls, fault => rejection = fault), cancellationToken);
            return secure;
        }
        catch (Exception e)
        {
            await secure.DisposeAsync();
            if (e is AuthenticationException && rejection is not null)
                throw new AuthenticationException(rejection, e);
            throw;
        }
    }

    private async Task<Socket> ConnectSocketAsync(DnsEndPoint target, CancellationToken cancellationToken)
    {
        // A lookup that has begun ignores the token.
        IPAddress[] addresses = IPAddress.TryParse(_options.Host, out IPAddress? literal)
            ? [literal]
            : await Dns.GetHostAddressesAsync(
                _options.Host, _options.SourceAddress?.AddressFamily ?? AddressFamily.Unspecified, cancellationToken)
                .WaitAsync(cancellationToken);
        Exception? failure = null;
        foreach (IPAddress address in addresses)
        {
            Socket socket = new(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            try
            {
                socket.SetRawSocketOption((int)SocketOptionLevel.Tcp, MaxSegmentOption, BitConverter.GetBytes(SegmentSize));
                if (_options.SourceAddress is { } source)
                    socket.Bind(new IPEndPoint(source, 0));
                // Each address gets an equal part of the timeout, so that an unresponsive one does not use up all of it.
                TimeSpan part = addresses.Length > 1 ? _options.ConnectTimeout / addresses.Length : Timeout.InfiniteTimeSpan;
                using TimeLimit share = new(part, _options.Time, cancellationToken);
                await socket.ConnectAsync(new IPEndPoint(address, target.Port), share.Token);
                LocalEndPoint = (IPEndPoint?)socket.LocalEndPoint;
                RemoteAddress = address;
                _lastSocket = socket;
                Interlocked.Increment(ref _connections);
                return socket;
            }
            catch (Exception e)
            {
                socket.Dispose();
                if (cancellationToken.IsCancellationRequested || e is not (SocketException or OperationCanceledException))
                    throw;
                failure = e is SocketException ? e : new SocketException((int)SocketError.TimedOut);
            }
        }
        throw failure ?? new SocketException((int)SocketError.HostNotFound);
    }
}
