using System.Net;
using System.Net.Sockets;
using GaleLb.Kube.Connecting;
using GaleLb.Kube.Tests.Support;
using GaleLb.Platform.Credentials;

namespace GaleLb.Kube.Tests.Connecting;

/// <summary>The pings of HttpClient use the real clock.</summary>
[Trait("Category", "Long")]
public sealed class DeadConnectionTests
{
    [Fact]
    public async Task WatchAsync_ThroughAProxyThatFallsSilent_Fails()
    {
        await using ScriptedApiServer server = await ScriptedApiServer.StartAsync();
        using TcpListener proxy = new(IPAddress.Loopback, 0);
        proxy.Start();
        ServerAccess access = new(new Uri($"https://{proxy.LocalEndpoint}/"), ClientTls.Trusting([TestAuthority.Root], "the test"));
        using HttpClient http = access.CreateClient();
        using CancellationTokenSource silence = new();
        Task watch = new KubeApi(http, new ManualTime())
            .WatchAsync("nodes", TimeSpan.FromMinutes(5), silence.Cancel, _ => { }, CancellationToken.None);
        using TcpClient client = await proxy.AcceptTcpClientAsync(), upstream = new();
        await upstream.ConnectAsync(IPAddress.Loopback, server.Address.Port);
        _ = client.GetStream().CopyToAsync(upstream.GetStream(), silence.Token);
        _ = upstream.GetStream().CopyToAsync(client.GetStream(), silence.Token);

        (await server.NextAsync("nodes")).Send();

        await FluentActions.Awaiting(() => watch.WaitAsync(ScriptedApiServer.Limit))
            .Should().ThrowAsync<HttpRequestException>().WithMessage("*the connection broke*ping*");
    }
}
