using System.Net;
using System.Net.Security;
using GaleLb.LoadBalancer.Access;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.Rest.Dashboard;
using GaleLb.LoadBalancer.Rest.Requests;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.Rpc.Security;
using GaleLb.Rpc.Server;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace GaleLb.LoadBalancer.Rest.Server;

/// <summary>The REST port: HTTP/1.1 on Kestrel. Access is checked first, and each failure is answered with a problem document.</summary>
internal static class ApiServer
{
    /// <param name="resources">Each maps the endpoints of one resource.</param>
    /// <param name="present">Returns the present addresses of the private interface.</param>
    /// <param name="whenChanged">Has its argument called when these may have changed.</param>
    public static WebApplication Build(
        RestOptions options, StopNotice stop, IEnumerable<Action<ApiRoutes>> resources, Func<IEnumerable<IPAddress>> present,
        Action<Action> whenChanged, TimeProvider time, ILoggerFactory logging)
    {
        ApiListener? outside = options.Listeners.FirstOrDefault(l => !IPAddress.IsLoopback(l.EndPoint.Address));
        ListenAddresses addresses = new(
            options.Listeners.Select(l => l.EndPoint),
            outside is null ? null : () => present().Select(a => new IPEndPoint(a, outside.EndPoint.Port)));
        whenChanged(addresses.Refresh);
        // No files are served. The default is the working directory, which this user may be unable to enter.
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions { ContentRootPath = "/" });
        builder.Services.AddSingleton(logging);
        builder.Services.AddSingleton<IHostLifetime, OwnerLifetime>();
        builder.Services.AddRoutingCore();
        builder.Services.Configure<HostOptions>(host => host.ShutdownTimeout = TimeSpan.FromSeconds(2));
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            kestrel.AddServerHeader = false;
            kestrel.Limits.MaxConcurrentConnections = options.Connections.Max;
            kestrel.Limits.MaxRequestBodySize = RequestBody.BytesMax;
            kestrel.Listen(addresses, listen =>
            {
                listen.Protocols = HttpProtocols.Http1;
                listen.Use(options.Connections.Count);
                if ((options.Listeners.FirstOrDefault(l => l.EndPoint.Equals(listen.IPEndPoint)) ?? outside)?.Tls is { } tls)
                {
                    listen.UseTls(
                        tls, SslApplicationProtocol.Http11, required: false, time, options.Refusals.OfHandshakes(ListenerKind.Api),
                        wasPlain: !options.IsOpenedByKey);
                }
            });
        });
        if (options.Listeners.Any(listener => listener.Tls is not null))
            new ConnectionAdmission(options.Threads.Handshakes, options.Threads.Handshakes, time).AddTo(builder.Services);
        WebApplication application = builder.Build();
        ILogger log = logging.CreateLogger("gale-lb.rest");
        ResponseBuffers buffers = new(time, log);
        application.Use(options.Connections.LimitKeepAlive);
        application.UseDashboard();
        application.Use(async (context, next) =>
        {
            if (await RefuseAsync(context.Request, options) is { } refusal)
            {
                await refusal.ExecuteAsync(context);
                return;
            }
            await AnswerAsync(context, request => buffers.RunAsync(request, next), stop, log);
        });
        application.UseRouting();
        ApiRoutes routes = new(application, options.Threads);
        foreach (Action<ApiRoutes> map in resources)
            map(routes);
        application.UseEndpoints(_ => { });
        return application;
    }

    private static async ValueTask<Problem?> RefuseAsync(HttpRequest request, RestOptions options)
    {
        if (options.Access.NeedsLog(request))
            await options.Threads.Operators.Thread.Enter();
        return options.Access.Refuse(request);
    }

    private static async Task AnswerAsync(HttpContext context, RequestDelegate next, StopNotice stop, ILogger log)
    {
        try
        {
            await next(context);
        }
        catch (Microsoft.AspNetCore.Http.BadHttpRequestException error) when (!context.Response.HasStarted)
        {
            await new Problem(error.StatusCode, "Bad request", error.Message).ExecuteAsync(context);
            return;
        }
        catch (ObjectDisposedException) when (stop.IsGiven)
        {
            if (context.Response.HasStarted)
            {
                context.Abort();
                return;
            }
            await new Problem(StatusCodes.Status503ServiceUnavailable, "Stopping", "This replica is stopping; ask another one.")
                .ExecuteAsync(context);
            return;
        }
        catch (Exception error) when (!context.Response.HasStarted && !context.RequestAborted.IsCancellationRequested)
        {
            log.LogError(error, "{Method} {Path} failed", context.Request.Method, context.Request.Path);
            await new Problem(
                StatusCodes.Status500InternalServerError, "Internal error",
                "The request failed. The log of this replica contains the reason.")
                .ExecuteAsync(context);
            return;
        }
        if (!context.Response.HasStarted && Unexplained(context) is { } problem)
            await problem.ExecuteAsync(context);
    }

    /// <summary>Adds a problem document to responses for which routing sets only a status.</summary>
    private static Problem? Unexplained(HttpContext context) => context.Response.StatusCode switch
    {
        StatusCodes.Status404NotFound => new Problem(
            StatusCodes.Status404NotFound, "Not found", $"There is no {context.Request.Path}. The status is at /api/v1/status."),
        StatusCodes.Status405MethodNotAllowed => new Problem(
            StatusCodes.Status405MethodNotAllowed, "Method not allowed",
            $"{context.Request.Path} supports {context.Response.Headers.Allow}, not {context.Request.Method}."),
        _ => null,
    };

    /// <summary>Leaves signals and the end of the process to <c>LoadBalancerHost</c>.</summary>
    private sealed class OwnerLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
