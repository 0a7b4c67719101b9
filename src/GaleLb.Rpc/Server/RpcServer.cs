using System.Net;
using System.Net.Security;
using GaleLb.Rpc.Security;
using Grpc.AspNetCore.Server;
using Grpc.Core;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace GaleLb.Rpc.Server;

/// <summary>A gRPC server on Kestrel, with HTTP/2 only.</summary>
/// <remarks>It handles no signals and reads no configuration. The owner starts and stops it.</remarks>
public sealed class RpcServer : IAsyncDisposable
{
    private readonly RpcServerOptions _options;
    private readonly Action<ServiceBinderBase>[] _services;
    private WebApplication? _application;

    /// <param name="options">The addresses, access rules and limits.</param>
    /// <param name="services">Calls to the generated <c>BindService</c> methods of the services.</param>
    public RpcServer(RpcServerOptions options, params Action<ServiceBinderBase>[] services)
    {
        if (options.EndPoints.Count == 0)
            throw new ArgumentException("A server needs an address to listen on.", nameof(options));
        _options = options;
        _services = services;
    }

    /// <summary>The addresses and ports on which it has listened since the start.</summary>
    public IReadOnlyList<IPEndPoint> EndPoints { get; private set; } = [];

    /// <summary>
    /// Loads the code that all servers need, by building one that never starts. Call this while the process waits for something else, so
    /// that the real servers start faster.
    /// </summary>
    public static async Task PrepareAsync(Action<ServiceBinderBase> service, TimeProvider time)
    {
        RpcServer server = new(new RpcServerOptions { EndPoints = [new IPEndPoint(IPAddress.Loopback, 0)], Time = time }, service);
        await using WebApplication application = server.Build();
        _ = application.Services.GetRequiredService<IServer>();
    }

    /// <exception cref="IOException">A port is in use.</exception>
    /// <exception cref="System.Net.Sockets.SocketException">An address that never changes does not belong to this machine.</exception>
    public async Task StartAsync(CancellationToken cancellationToken = default)
    {
        if (_application is not null)
            throw new InvalidOperationException("The server has been started.");
        WebApplication application = Build();
        try
        {
            await application.StartAsync(cancellationToken);
        }
        catch
        {
            await application.DisposeAsync();
            throw;
        }

        _application = application;
        EndPoints = [.. application.Services.GetRequiredService<IServer>().Features.GetRequiredFeature<IServerAddressesFeature>()
            .Addresses.Select(address => IPEndPoint.Parse(new Uri(address).Authority))];
    }

    private WebApplication Build()
    {
        // No files are served. The default is the working directory, which this user may be unable to enter.
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions { ContentRootPath = "/" });
        // With a logger, the host and gRPC would create a scope for each call.
        builder.Services.AddSingleton<ILoggerFactory>(NullLoggerFactory.Instance);
        builder.Services.AddSingleton<IHostLifetime, OwnerLifetime>();
        builder.Services.Configure<HostOptions>(host => host.ShutdownTimeout = _options.StopTimeout);
        builder.Services.AddGrpc(grpc => grpc.MaxReceiveMessageSize = _options.MessageBytesMax);
        // gRPC does not limit the size of decompressed messages.
        builder.Services.PostConfigure<GrpcServiceOptions>(grpc => grpc.CompressionProviders.Clear());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(Configure);
        // Each message then waits less often in the thread pool. That is safe, since HTTP/2 still gives each call a task of its own.
        builder.WebHost.UseSockets(sockets => sockets.UnsafePreferInlineScheduling = true);
        _options.ConfigureServices?.Invoke(builder.Services);
        WebApplication application = builder.Build();
        application.Use(new CallGate(_options, application.Lifetime.ApplicationStopping).PassAsync);
        foreach (Action<ServiceBinderBase> service in _services)
            application.MapGrpcService(MessageCheck.Bind(service));
        return application;
    }

    /// <summary>Cancels streams, lets unary calls finish, and closes the connections.</summary>
    public Task StopAsync(CancellationToken cancellationToken = default) =>
        _application?.StopAsync(cancellationToken) ?? Task.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _application, null) is not { } application)
            return;
        await application.StopAsync();
        await application.DisposeAsync();
    }

    private void Configure(KestrelServerOptions kestrel)
    {
        kestrel.AddServerHeader = false;
        // A replica with accept_plain names the scheme http also with TLS.
        kestrel.AllowAlternateSchemes = true;
        KestrelServerLimits limits = kestrel.Limits;
        limits.MaxConcurrentConnections = _options.ConnectionsMax;
        // Streams can last for weeks and are idle between heartbeats.
        limits.MinRequestBodyDataRate = null;
        limits.MinResponseDataRate = null;
        limits.MaxRequestBodySize = null;
        limits.Http2.MaxStreamsPerConnection = _options.StreamsPerConnectionMax;
        limits.Http2.KeepAlivePingDelay = _options.KeepAliveInterval;
        limits.Http2.KeepAlivePingTimeout = _options.KeepAliveTimeout;
        ConnectionShares shares = new(_options.ConnectionsMax);
        kestrel.Listen(_options.EndPoints, listen => Configure(listen, shares));
    }

    private void Configure(ListenOptions listen, ConnectionShares shares)
    {
        listen.Protocols = HttpProtocols.Http2;
        listen.Use(shares.Guard);
        if (_options.Tls is { } tls)
            listen.UseTls(tls, SslApplicationProtocol.Http2, _options.RequiresCertificate, _options.Time, _options.TlsRefused);
    }

    /// <summary>Handles no signals: the executable controls the lifetime of the process.</summary>
    private sealed class OwnerLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
