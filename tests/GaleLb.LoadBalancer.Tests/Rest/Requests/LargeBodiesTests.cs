using System.Net.Sockets;
using System.Text;
using GaleLb.LoadBalancer.Tests.Support;
using static GaleLb.LoadBalancer.Tests.Support.TenantCluster;

namespace GaleLb.LoadBalancer.Tests.Rest.Requests;

public sealed class LargeBodiesTests
{
    private static readonly string Filling = $"# {new string('x', 300_000)}\n";

    [Fact]
    public async Task Put_WhileAGroupSendsALargeBody_DelaysOnlyTheLargeOnesOfThatGroup()
    {
        await using TenantCluster cluster = await StartAsync();
        using TcpClient slow = new();
        await slow.ConnectAsync(cluster.Api.Address.Host, cluster.Api.Address.Port);
        await slow.GetStream().WriteAsync(Encoding.ASCII.GetBytes(
            "PUT /api/v1/groups/shop HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer plain\r\nContent-Length: 1000000\r\n"
            + "Expect: 100-continue\r\n\r\n"));
        using StreamReader answer = new(slow.GetStream());
        // The server asks for the body when the request has its turn.
        (await answer.ReadLineAsync()).Should().Be("HTTP/1.1 100 Continue");
        await slow.GetStream().WriteAsync(Encoding.ASCII.GetBytes(Filling));

        Task<string[]> waiting = cluster.PutAsync("local", Service("late", 81) + Filling);
        (await cluster.PutAsync("blog", Service("blog", 82) + Filling, "blog")).Should().BeEmpty();
        (await cluster.PutAsync("operator", Service("own", 83) + Filling, "other")).Should().BeEmpty();
        (await cluster.PutAsync("plain", Service("small", 84))).Should().BeEmpty();

        waiting.IsCompleted.Should().BeFalse();
        slow.Close();
        (await waiting).Should().BeEmpty();
        cluster.State.Services.Should().ContainKey("late");
    }
}
