using System.Net;
using GaleLb.Rpc.Security;

namespace GaleLb.Rpc.Client;

/// <summary>The address of one server, and how to connect to it.</summary>
public sealed class RpcChannelOptions
{
    /// <summary>An IP address or host name. With TLS, the server's certificate must contain it.</summary>
    public required string Host { get; init; }

    public required int Port { get; init; }

    /// <summary>The clock for <see cref="ConnectTimeout"/>. The HTTP library times pings with the real clock.</summary>
    public required TimeProvider Time { get; init; }

    /// <summary>The identity for mutual TLS; null for plaintext with HTTP/2 prior knowledge.</summary>
    public TlsIdentity? Tls { get; init; }

    /// <summary>The local address of connections; null to let the system choose.</summary>
    public IPAddress? SourceAddress { get; init; }

    /// <summary>The time limit for name resolution, TCP connect and TLS handshake together.</summary>
    public TimeSpan ConnectTimeout { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>If set, this token limits the TLS handshake instead of <see cref="ConnectTimeout"/>.</summary>
    public CancellationToken? HandshakeEnd { get; init; }

    /// <summary>
    /// A connection with open calls is pinged after this time without traffic. Some servers, such as gRPC's own, drop clients that ping
    /// more often than about every 10 s. .NET does not ping a connection that has reached its maximum number of calls; its user must detect
    /// a lost connection by missing responses.
    /// </summary>
    public TimeSpan KeepAliveInterval { get; init; } = TimeSpan.FromSeconds(20);

    /// <summary>If a ping is not answered within this time, the calls of the connection fail.</summary>
    public TimeSpan KeepAliveTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The largest message accepted, in bytes.</summary>
    public int MessageBytesMax { get; init; } = 4 * 1024 * 1024;
}
