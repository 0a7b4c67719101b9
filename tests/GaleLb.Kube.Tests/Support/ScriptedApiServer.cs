using System.Collections.Concurrent;
using System.Net;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;
using System.Threading.Channels;
using GaleLb.Kube.Connecting;
using GaleLb.Platform.Credentials;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Https;

namespace GaleLb.Kube.Tests.Support;

/// <summary>An API server with TLS and HTTP/2 on loopback. The test takes each request and answers it.</summary>
internal sealed class ScriptedApiServer : IAsyncDisposable
{
    /// <summary>Only a failing test waits this long.</summary>
    public static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    private readonly ConcurrentDictionary<string, Channel<ApiExchange>> _requests = new();
    private readonly WebApplication _application;

    private ScriptedApiServer(X509Certificate2? certificate)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new());
        HttpsConnectionAdapterOptions https = new()
        {
            ServerCertificate = certificate,
            ClientCertificateMode = ClientCertificateMode.AllowCertificate,
            ClientCertificateValidation = (_, _, _) => true,
            HandshakeTimeout = Limit,
            OnAuthenticate = (_, tls) => tls.CertificateChainPolicy = OfflineChainPolicy.TrustingNobody(),
        };
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0, listener =>
        {
            if (certificate is not null)
                listener.UseHttps(https);
        }));
        _application = builder.Build();
        _application.Run(async context =>
        {
            using StreamReader body = new(context.Request.Body);
            ApiExchange exchange = new(context, await body.ReadToEndAsync(context.RequestAborted));
            await Queue(context.Request.Path.Value!.Split('/')[^1]).Writer.WriteAsync(exchange, context.RequestAborted);
            await exchange.AnswerAsync();
        });
    }

    public Uri Address => new(_application.Urls.Single());

    public static async Task<ScriptedApiServer> StartAsync(X509Certificate2? certificate = null, bool hasTls = true)
    {
        ScriptedApiServer server = new(hasTls ? certificate ?? TestAuthority.Issue("server", TestAuthority.Root) : null);
        await server._application.StartAsync();
        return server;
    }

    public HttpClient CreateClient() => new ServerAccess(Address, ClientTls.Trusting([TestAuthority.Root], "the test")).CreateClient();

    /// <summary>Takes the next request whose path ends with <paramref name="resource"/>.</summary>
    public Task<ApiExchange> NextAsync(string resource) => Queue(resource).Reader.ReadAsync().AsTask().WaitAsync(Limit);

    public ValueTask DisposeAsync() => _application.DisposeAsync();

    private Channel<ApiExchange> Queue(string resource) => _requests.GetOrAdd(resource, _ => Channel.CreateUnbounded<ApiExchange>());
}

/// <summary>A request, and the steps of its answer.</summary>
internal sealed class ApiExchange(HttpContext context, string body)
{
    private readonly Channel<Func<Task>> _steps = Channel.CreateUnbounded<Func<Task>>();

    public string Line { get; } =
        $"{context.Request.Method} {context.Request.Path}{context.Request.QueryString} {context.Request.Protocol}";

    public string Authorization { get; } = context.Request.Headers.Authorization.ToString();
    public string? ContentType { get; } = context.Request.ContentType;
    public string? Client { get; } = context.Connection.ClientCertificate?.Subject;
    public string Body { get; } = body;

    public static string Status(int code, string message) =>
        $$"""{"kind":"Status","apiVersion":"v1","metadata":{},"status":"Failure","message":"{{message}}","code":{{code}}}""";

    public void Answer(int status, string text)
    {
        _steps.Writer.TryWrite(() => Task.FromResult(context.Response.StatusCode = status));
        Send(text);
        End();
    }

    public void Refuse(int status, string retryAfter)
    {
        _steps.Writer.TryWrite(() => Task.FromResult(context.Response.Headers.RetryAfter = retryAfter));
        Answer(status, Status(status, "busy"));
    }

    /// <summary>Sends the headers, if they are not sent yet, and a part of the body.</summary>
    public ApiExchange Send(string text = "")
    {
        _steps.Writer.TryWrite(async () =>
        {
            await context.Response.WriteAsync(text, context.RequestAborted);
            await context.Response.Body.FlushAsync(context.RequestAborted);
        });
        return this;
    }

    public void Event(string type, string item) => Send($$"""{"type":"{{type}}","object":{{JsonNode.Parse(item)!.ToJsonString()}}}""" + "\n");

    public void End() => _steps.Writer.Complete();

    public void Break()
    {
        _steps.Writer.TryWrite(() => Task.Run(context.Abort, CancellationToken.None));
        End();
    }

    public async Task AnswerAsync()
    {
        await foreach (Func<Task> step in _steps.Reader.ReadAllAsync(context.RequestAborted))
            await step();
    }
}
