using System.Net;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Access;
using GaleLb.State.Commands;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;

namespace GaleLb.LoadBalancer.Tests.Access;

/// <summary>Tests a replica that has not caught up. Its snapshot has the token "old", and it replaces the key "a" with "b".</summary>
public sealed class LoggedTokensTests : IAsyncLifetime
{
    private readonly KeyedReplica _lb = new();
    private string _old = "";

    private SoleReplica Replica => _lb.Api.Replica;

    public async Task InitializeAsync()
    {
        await _lb.StartAsync(new() { ClusterKeyFile = _lb.Key("b"), FormerClusterKeyFile = _lb.Key("a") });
        _old = await _lb.CreateAsync("old", "reader");
        _lb.Api.Facts.CatchUp.Publish(null);
    }

    public async Task DisposeAsync() => await _lb.DisposeAsync();

    [Theory]
    [InlineData("reader", 200)]
    [InlineData("operator", 200)]
    [InlineData("group:shop", 200)]
    [InlineData("node", 401)]
    public async Task Token_OnlyInTheLog_ReadsMetricsAndStatusByItsRole(string role, int expected)
    {
        string token = Append("new", role);

        foreach (string path in new[] { "/metrics", "/api/v1/status", "/api/v1/Status/" })
            (await SendAsync(token, "GET", path), await SendAsync(token, "HEAD", path)).Should().Be((expected, expected), path);
        _lb.Api.State.Access.Tokens.Keys.Should().Equal("old");
    }

    [Theory]
    [InlineData("GET", "/api/v1/cluster")]
    [InlineData("GET", "/api/v1/nodes?consistency=local")]
    [InlineData("GET", "/api/v1/backup?consistency=local")]
    [InlineData("GET", "/api/v1/status/more")]
    [InlineData("POST", "/api/v1/status")]
    [InlineData("DELETE", "/api/v1/tokens/old")]
    public async Task Operator_BeyondMonitoring_MustWait(string method, string path) =>
        (await SendAsync(Append("new", "operator"), method, path)).Should().Be(503);

    [Fact]
    public async Task Revocation_CountsWhileItIsInTheLog()
    {
        (await ScrapeAsync(_old)).Should().Be(200);

        Replica.Append(term: 1, new RevokeToken("old"));
        (await ScrapeAsync(_old)).Should().Be(503);

        // Another leader has another entry at that index.
        Replica.Unapplied = [];
        Replica.Append(term: 2, new RevokeToken("other"));
        (await ScrapeAsync(_old)).Should().Be(200);
    }

    [Fact]
    public async Task Name_GivenToAnotherToken_AdmitsOnlyThatOne()
    {
        Replica.Append(term: 1, new Batch([new RevokeToken("old")]));
        string next = Append("old", "reader"), refused = Append("old", "reader");

        (await ScrapeAsync(_old), await ScrapeAsync(next), await ScrapeAsync(refused)).Should().Be((503, 200, 503));
    }

    [Fact]
    public async Task Token_OfTheFormerKey_CountsUntilTheLogFinishesTheChange()
    {
        (string former, TokenRecord record) = _lb.Module(new() { ClusterKeyFile = _lb.Key("a") }).Tokens!.Create("former", "reader");
        Replica.Append(term: 1, new AddToken(record));
        (await ScrapeAsync(former)).Should().Be(200);

        Replica.Append(term: 1, new SetSecuredBy(_lb.Security.Tls!.Name));

        (await ScrapeAsync(former), await ScrapeAsync(_old)).Should().Be((503, 200));
    }

    [Theory]
    [InlineData(true, false, 200)]
    [InlineData(false, false, 503)]
    [InlineData(true, true, 503)]
    public async Task Token_OfABackup_CountsIfTheRestoreAddsIt(bool force, bool hasRevoked, int expected)
    {
        (string token, TokenRecord record) = _lb.Security.Tokens!.Create("saved", "reader");
        AccessState access = _lb.Api.State.Access;
        ClusterState saved = _lb.Api.State with { Access = access with { Tokens = access.Tokens.Add("saved", record) } };

        Replica.Append(term: 1, new RevokeToken(hasRevoked ? "old" : "unknown"), RestoreState.Of(saved, force));

        (await ScrapeAsync(token)).Should().Be(expected);
    }

    [Fact]
    public async Task Log_ThatContinuesInALaterStateVersion_AdmitsNoToken()
    {
        Replica.Append(term: 1, new RaiseStateVersion(ClusterState.StateVersionMax + 1));

        (await ScrapeAsync(_old)).Should().Be(503);
    }

    [Fact]
    public async Task Log_WhileASnapshotReplacesIt_AdmitsNoToken()
    {
        Replica.Unapplied = null;
        (await ScrapeAsync(_old)).Should().Be(503);

        Replica.Unapplied = [];
        (await ScrapeAsync(_old)).Should().Be(200);
    }

    [Fact]
    public async Task MissedRevocation_TakesEffectWhenTheReplicaHasCaughtUp()
    {
        Connection connection = Call(_old);

        _lb.Api.Facts.CatchUp.Publish(Replica.Apply(new RevokeToken("old")).Index);
        await _lb.ReviewAsync();

        (await ScrapeAsync(_old), connection.IsAborted).Should().Be((401, true));
    }

    [Fact]
    public async Task Connection_WithATokenOfTheLog_StaysOpenUntilTheLogRevokesIt()
    {
        Connection connection = Call(Append("new", "reader"));
        await _lb.ReviewAsync();
        connection.IsAborted.Should().BeFalse();

        Replica.Append(term: 1, new RevokeToken("new"));
        await _lb.ReviewAsync();

        connection.IsAborted.Should().BeTrue();
    }

    [Theory]
    [InlineData("/metrics", true, true)]
    [InlineData("/metrics", false, false)]
    [InlineData("/api/v1/nodes", true, false)]
    public void NeedsLog_Read_IsTrueOnlyForMonitoringWithAClusterToken(string path, bool hasClusterToken, bool expected)
    {
        HttpRequest request = new DefaultHttpContext().Request;
        (request.Method, request.Path, request.Headers.Authorization) = ("GET", path, $"Bearer {(hasClusterToken ? _old : "local")}");

        _lb.Security.Api.NeedsLog(request).Should().Be(expected);
    }

    private string Append(string name, string role)
    {
        (string token, TokenRecord record) = _lb.Security.Tokens!.Create(name, role);
        Replica.Append(term: 1, new AddToken(record));
        return token;
    }

    private Task<int> ScrapeAsync(string token) => SendAsync(token, "GET", "/metrics");

    private async Task<int> SendAsync(string token, string method, string path)
    {
        _lb.Api.Authorize(token);
        using HttpResponseMessage response = await _lb.Api.SendRawAsync(method, path, null);
        return (int)response.StatusCode;
    }

    /// <summary>Makes an allowed call on a connection that stays open.</summary>
    private Connection Call(string token)
    {
        Connection connection = new();
        DefaultHttpContext call = new() { Connection = { RemoteIpAddress = IPAddress.Loopback } };
        (call.Request.Method, call.Request.Path, call.Request.Headers.Authorization) = ("GET", "/metrics", $"Bearer {token}");
        call.Features.Set<IConnectionLifetimeFeature>(connection);
        _lb.Security.Api.Refuse(call.Request).Should().BeNull();
        return connection;
    }

    private sealed class Connection : IConnectionLifetimeFeature
    {
        public CancellationToken ConnectionClosed { get; set; }

        public bool IsAborted { get; private set; }

        public void Abort() => IsAborted = true;
    }
}
