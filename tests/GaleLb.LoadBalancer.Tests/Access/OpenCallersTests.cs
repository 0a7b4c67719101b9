using System.Net;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State.Commands;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;

namespace GaleLb.LoadBalancer.Tests.Access;

public sealed class OpenCallersTests
{
    private const string Named = "127.0.0.1 (rest port, former key)";

    [Theory]
    [InlineData("HTTP/1.1", "old new", "")]
    [InlineData("HTTP/1.1", "old local", "")]
    [InlineData("HTTP/1.1", "old", Named)]
    [InlineData("HTTP/1.1", "old new old", Named)]
    [InlineData("HTTP/2", "old new", Named)]
    public async Task FormerToken_OnAnOpenConnection_IsForgottenAMinuteAfterItsCallHasEnded(string protocol, string calls, string expected)
    {
        await using KeyedReplica lb = new();
        await lb.StartAsync(new() { ClusterKeyFile = lb.Key("b"), FormerClusterKeyFile = lb.Key("a") });
        var former = lb.Module(new() { ClusterKeyFile = lb.Key("a") }).Tokens!.Create("old", "reader");
        lb.Api.Replica.Apply(new AddToken(former.Record));
        Dictionary<string, string> tokens = new()
        {
            ["old"] = former.Token,
            ["new"] = await lb.CreateAsync("new", "reader"),
            ["local"] = lb.Security.Api.Local!,
        };
        await using DefaultConnectionContext connection = new();

        foreach (string name in calls.Split(' '))
        {
            DefaultHttpContext call = new() { Connection = { RemoteIpAddress = IPAddress.Loopback } };
            (call.Request.Method, call.Request.Protocol, call.Request.Host) = ("GET", protocol, new HostString("127.0.0.1"));
            call.Request.Headers.Authorization = $"Bearer {tokens[name]}";
            call.Features.Set<IConnectionLifetimeFeature>(connection);
            lb.Security.Api.Refuse(call.Request).Should().BeNull();
        }

        await lb.ReviewAsync();
        lb.Security.Monitor!.Report.FormerCallers.Should().Be(Named);
        await lb.ReviewAsync(seconds: 66);
        lb.Security.Monitor.Report.FormerCallers.Should().Be(expected);
    }
}
