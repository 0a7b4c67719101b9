using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Platform.Credentials;
using GaleLb.State.Commands;
using GaleLb.State.Snapshots;
using Grpc.Core;

namespace GaleLb.LoadBalancer.Tests.Access;

public sealed class TokenTests : IAsyncLifetime
{
    private readonly KeyedReplica _lb = new();

    public Task InitializeAsync() => _lb.StartAsync(new() { ClusterKeyFile = _lb.Key("a") });

    public async Task DisposeAsync() => await _lb.DisposeAsync();

    [Theory]
    [InlineData("node", 401, 401, 401)]
    [InlineData("reader", 200, 403, 403)]
    [InlineData("read", 200, 403, 403)]
    [InlineData("group:shop  pools:a", 200, 404, 403)]
    [InlineData("operator", 200, 404, 200)]
    [InlineData("order", 200, 404, 200)]
    public async Task Token_AtTheApi_GoesAsFarAsItsRoleUntilItIsRevoked(string role, int read, int group, int write)
    {
        _lb.Api.Authorize(await _lb.CreateAsync("a.b", role));

        (await TryAsync()).Should().Equal(read, group, write);
        _lb.Api.Replica.Apply(new RevokeToken("a.b"));
        (await TryAsync()).Should().Equal(401, 401, 401);
    }

    [Theory]
    [InlineData(null)]
    [InlineData(LocalToken.Prefix + "earlier")]
    public async Task LocalAccount_WithoutThePresentToken_OnlyReads(string? token)
    {
        _lb.Api.Authorize(token);

        (await TryAsync()).Should().Equal(200, 403, 403);
    }

    [Theory]
    [InlineData("", "expected node, reader")]
    [InlineData("admin", "expected node, reader")]
    [InlineData("group:shop other", "expected node, reader")]
    [InlineData("group:shop nodes:x", "networks such as")]
    public async Task Create_WrongRole_IsNamed(string role, string words) =>
        (await _lb.Api.SendAsync("POST", "tokens", $$"""{"name":"a","role":"{{role}}"}""")).Being(422)["detail"].Should().Contain(words);

    [Fact]
    public async Task Log_HasNoSecret_AndCannotGiveATokenAnotherRole()
    {
        string token = await _lb.CreateAsync("a", "reader");
        System.Text.Encoding.Latin1.GetString(StateSnapshotCodec.Encode(_lb.Api.State)).Should().NotContain(token.Split('.')[2]);
        _lb.Security.Tokens!.Find(_lb.Security.Tokens.Create("a", "reader").Token).Should().BeNull();
        AddToken raised = new(_lb.Security.Tokens.Find(token)! with { Role = "operator" });

        _lb.Api.Replica.Apply(new RevokeToken("a"));
        _lb.Api.Replica.Apply(raised);

        _lb.Security.Tokens.Find(token).Should().BeNull();
    }

    [Fact]
    public async Task Replica_BeforeItHasCaughtUp_TakesOnlyTheLocalTokenBeyondMonitoring()
    {
        (string node, string token) = (await _lb.CreateAsync("a", "node"), await _lb.CreateAsync("b", "operator"));
        _lb.Api.Facts.CatchUp.Publish(null);

        (await TryAsync()).Should().Equal(200, 404, 200);
        (await _lb.Api.GetAsync("tokens?consistency=local")).Being(503);
        _lb.Api.Authorize(token);
        (await TryAsync()).Should().Equal(503, 503, 503);
        await _lb.Awaiting(lb => lb.JoinAsync(node)).Should().ThrowAsync<RpcException>().WithMessage("*has not caught up*");
    }

    [Fact]
    public async Task NodePort_WithAnotherTokenOrNone_SaysWhy()
    {
        string token = await _lb.CreateAsync("a", "operator");

        await _lb.Awaiting(lb => lb.JoinAsync(token)).Should().ThrowAsync<RpcException>().WithMessage("*has the role operator*");
        await _lb.ReviewAsync(seconds: 5);
        await _lb.Awaiting(lb => lb.ConnectAsync(lb.Security.Tls)).Should().ThrowAsync<RpcException>().WithMessage("*token is missing*");
        await _lb.Awaiting(lb => lb.ConnectAsync(tls: null)).Should().ThrowAsync<RpcException>();
        _lb.Security.ReadFindings().Single().Code.Should().Be("node_token_refused");
        await _lb.ReviewAsync(seconds: 10);
        _lb.Security.ReadFindings().Should().BeEmpty();
    }

    [Fact]
    public async Task Revoke_TokenOfAConnectedNode_NeedsForceAndEndsItsStream()
    {
        Func<Task> ended = await _lb.JoinAsync(await _lb.CreateAsync("a", "node"));
        await _lb.CreateAsync("b", "node");
        await _lb.ReviewAsync();

        (await _lb.Api.GetAsync("tokens")).Column("tokens", "nodes").Should().Equal("1", "0");
        (await _lb.Api.SendAsync("DELETE", "tokens/b")).Being(200);
        (await _lb.Api.SendAsync("DELETE", "tokens/a")).Being(409);
        (await _lb.Api.SendAsync("DELETE", "tokens/a?force=true")).Being(200);

        await _lb.ReviewAsync();
        await ended();
    }

    [Fact]
    public async Task RevokeAndReopen_WhileAMemberIsMissing_NeedForceIfTheyMayShutSomebodyOut()
    {
        await _lb.CreateAsync("a", "node");
        await _lb.CreateAsync("b", "operator");
        _lb.Api.Replica.Membership = _lb.Api.Replica.Membership.With(new(new(2), "10.98.2.2:9090", State.Log.MemberRole.Voter));
        (await _lb.Api.SendAsync("POST", "security/finish?force=true")).Being(200);

        (await _lb.Api.SendAsync("DELETE", "tokens/b")).Being(200);
        foreach ((string method, string path) in new[] { ("DELETE", "tokens/a"), ("POST", "security/reopen") })
        {
            (await _lb.Api.SendAsync(method, path)).Being(409)["detail"].Should().Contain("replica 10.98.2.2:9090");
            (await _lb.Api.SendAsync(method, $"{path}?force=true")).Being(200);
        }
    }

    [Fact]
    public async Task PasswordOfAProxy_IsIgnored_AndATokenWorksBesideIt()
    {
        string reader = await _lb.CreateAsync("a", "reader"), writer = await _lb.CreateAsync("b", "operator");

        (await SendAsync("")).Should().Be((200, 403));
        (await SendAsync("wrong")).Should().Be((401, 401));
        (await SendAsync(reader)).Should().Be((200, 403));
        (await SendAsync(writer)).Should().Be((200, 404));
        (await SendAsync(writer, $"Bearer {reader}")).Should().Be((200, 403), "the proxy's own token limits its clients");

        async Task<(int Read, int Write)> SendAsync(string token, string ofProxy = "Basic bWU6c2VjcmV0")
        {
            (string, string)[] headers = [("Authorization", ofProxy), ("Gale-Token", token)];
            using HttpResponseMessage read = await _lb.Api.SendRawAsync("GET", "/api/v1/nodes", null, headers);
            using HttpResponseMessage write = await _lb.Api.SendRawAsync("DELETE", "/api/v1/groups/shop", null, headers);
            return ((int)read.StatusCode, (int)write.StatusCode);
        }
    }

    [Fact]
    public async Task Token_OfAnotherKey_IsAFinding()
    {
        await _lb.CreateAsync("ours", "node");
        _lb.Api.Replica.Apply(new AddToken(new("restored", "node", "lost", "")));

        _lb.Security.ReadFindings().Single().Message.Should().EndWith("refuses these tokens: restored of the key lost");
    }

    /// <summary>Reads, removes a group that does not exist, and creates a token.</summary>
    private async Task<int[]> TryAsync() =>
    [
        (await _lb.Api.GetAsync("nodes")).Status, (await _lb.Api.SendAsync("DELETE", "groups/shop")).Status,
        (await _lb.Api.SendAsync("POST", "tokens", """{"name":"next","role":"operator"}""")).Status,
    ];
}
