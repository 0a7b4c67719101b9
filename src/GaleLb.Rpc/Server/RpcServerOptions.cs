using System.Net;
using GaleLb.Rpc.Security;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;

namespace GaleLb.Rpc.Server;

/// <summary>The addresses, access rules and limits of a gRPC port.</summary>
public sealed class RpcServerOptions
{
    /// <summary>
    /// At least one address. For port 0, the system chooses a free port; <see cref="RpcServer.EndPoints"/> has it after the start.
    /// </summary>
    public required ListenAddresses EndPoints { get; init; }

    /// <summary>The clock that limits the wait for a new client's first bytes. Kestrel times pings and stops with the real clock.</summary>
    public required TimeProvider Time { get; init; }

    /// <summary>The identity for mutual TLS; null for plaintext.</summary>
    public TlsIdentity? Tls { get; init; }

    /// <summary>Whether clients with TLS need a certificate.</summary>
    public bool RequiresCertificate { get; init; } = true;

    /// <summary>Called for each client whose TLS handshake failed.</summary>
    public Action<IPEndPoint?, TlsRefusal>? TlsRefused { get; init; }

    /// <summary>Checks whether the caller is allowed, before a message is read. Any status except OK is sent as the response.</summary>
    public Func<HttpContext, Status>? Authorize { get; init; }

    /// <summary>
    /// The maximum number of connections. Others are closed at once. A single address can have at most an eighth of them.
    /// </summary>
    public long ConnectionsMax { get; init; } = 20_000;

    /// <summary>May replace services of Kestrel.</summary>
    public Action<IServiceCollection>? ConfigureServices { get; init; }

    /// <summary>Runs an allowed call of the method with this name, for instance on another thread.</summary>
    public Func<string, Func<Task>, Task> Dispatch { get; init; } = static (_, call) => call();

    public int StreamsPerConnectionMax { get; init; } = 100;

    /// <summary>The maximum number of open calls on all connections. Further calls end with RESOURCE_EXHAUSTED.</summary>
    public int CallsMax { get; init; } = 50_000;

    /// <summary>The largest message accepted, in bytes.</summary>
    public int MessageBytesMax { get; init; } = 4 * 1024 * 1024;

    /// <summary>A connection with open calls is pinged after this time without traffic.</summary>
    public TimeSpan KeepAliveInterval { get; init; } = TimeSpan.FromSeconds(20);

    /// <summary>If a ping is not answered within this time, the connection is closed and its calls are cancelled.</summary>
    public TimeSpan KeepAliveTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How long a stop waits for calls that ignore their cancellation token.</summary>
    public TimeSpan StopTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>Called with the method's path when a service throws an unexpected exception. The caller gets UNKNOWN.</summary>
    public Action<string, Exception>? Failed { get; init; }
}
