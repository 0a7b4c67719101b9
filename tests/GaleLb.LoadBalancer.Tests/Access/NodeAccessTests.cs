using System.Net;
using GaleLb.LoadBalancer.Access;
using GaleLb.LoadBalancer.Nodes.Heartbeats;
using GaleLb.LoadBalancer.Tests.Support;
using Grpc.Core;
using Microsoft.AspNetCore.Http;

namespace GaleLb.LoadBalancer.Tests.Access;

public sealed class NodeAccessTests
{
    private readonly Refusals _refusals = new(new ManualTime(), new ToldLogger<Refusals>());

    [Theory]
    [InlineData("10.98.2.21", "Bearer old", StatusCode.OK)]
    [InlineData("::ffff:10.98.2.21", "Bearer new", StatusCode.OK)]
    [InlineData("10.98.2.21", "Bearer ne", StatusCode.Unauthenticated)]
    [InlineData("10.98.2.21", "new", StatusCode.Unauthenticated)]
    [InlineData("10.98.2.21", null, StatusCode.Unauthenticated)]
    [InlineData("10.99.2.21", "Bearer new", StatusCode.PermissionDenied)]
    public void Check_WithNetworksAndTokens_NeedsOneOfEach(string caller, string? authorization, StatusCode expected)
    {
        NodeAccess access = WithoutKey.Nodes([IPNetwork.Parse("fd00::/64"), IPNetwork.Parse("10.98.0.0/16")], ["old", "new"], _refusals);
        DefaultHttpContext call = From(caller);
        call.Request.Headers.Authorization = authorization;

        access.Check(call).StatusCode.Should().Be(expected);

        _refusals.Count(ListenerKind.Node, RefusalReason.Token).Should().Be(expected == StatusCode.Unauthenticated ? 1UL : 0);
        _refusals.Count(ListenerKind.Node, RefusalReason.Address).Should().Be(expected == StatusCode.PermissionDenied ? 1UL : 0);
    }

    [Fact]
    public void Check_WithoutLimits_AllowsEveryCaller() =>
        WithoutKey.Nodes(allowed: null, tokens: null, _refusals).Check(From("192.0.2.1")).StatusCode.Should().Be(StatusCode.OK);

    private static DefaultHttpContext From(string caller) => new() { Connection = { RemoteIpAddress = IPAddress.Parse(caller) } };
}
