using System.Net;
using System.Net.Security;
using System.Text;
using System.Text.Json;
using GaleLb.Consensus;
using GaleLb.LoadBalancer.Access;
using GaleLb.LoadBalancer.Rest.Watching;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Platform.Credentials;
using GaleLb.Rpc.Security;
using GaleLb.State;
using GaleLb.State.Access;
using GaleLb.State.Commands;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Rest.Resources;

public sealed class JoinApiTests : IAsyncLifetime
{
    private const string Path = "cluster/join", Usual = """{"ip":"10.98.2.4","source_address":"10.98.2.54"}""";

    private static readonly Member Third = new(new MemberId(0x33), "10.98.2.3:9090", MemberRole.Voter);

    private readonly KeyedReplica _keys = new();
    private ApiHarness _api = null!;

    private ClusterKey Key => field ??= ClusterKey.Read(_keys.Key("a"));

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _api.DisposeAsync();
        await _keys.DisposeAsync();
    }

    [Fact]
    public async Task Token_OfTheFormerKey_IsKnownButFetchesNoKey()
    {
        string token = await StartAsync();

        ClusterTokens changing = new(ClusterKey.Read(_keys.Key("b")), () => Key, _api.Store, _api.Facts.CatchUp);

        changing.Find(token).Should().NotBeNull();
        changing.FindJoin(token).Should().BeNull();
    }

    [Fact]
    public async Task Join_WithAToken_GetsKeyAndSecretsOnceAndNotInADryRun()
    {
        string token = await StartAsync();

        ApiAnswer plan = (await SendAsync($"{Path}?dry_run=true", token)).Being(200);
        ApiAnswer joined = (await SendAsync(Path, token)).Being(200);

        (plan.Json.GetProperty("key").GetString(), plan["secrets"], plan["awaits_another"]).Should().Be((null, "{}", "true"));
        (joined["key"], joined["secrets"], joined["address"]).Should().Be((Key.Export(), """{"db":"cHc="}""", "10.98.2.4:9090"));
        _api.State.Invitations.Should().Equal(new Invitation("10.98.2.4:9090", MemberId.None, IPAddress.Parse("10.98.2.54")));
        (await SendAsync(Path, token)).Being(401)["detail"].Should().Contain("galectl invite");
    }

    [Fact]
    public async Task Join_WhoseEntryIsNotCommitted_GetsNoKey()
    {
        string token = await StartAsync();
        _api.Replica.Refuses = ProposalOutcome.Unknown;

        Task<ApiAnswer> answer = SendAsync(Path, token);
        while (await Task.WhenAny(answer, Task.Delay(20)) != answer)
            _api.Time.Advance(TimeSpan.FromMilliseconds(500));

        (await answer).Being(503)["key"].Should().BeNull();
    }

    [Fact]
    public async Task Join_AfterTheExpiry_IsRefused()
    {
        string token = await StartAsync();
        _api.Time.Advance(TimeSpan.FromHours(1));

        (await SendAsync($"{Path}?dry_run=true", token)).Being(409)["detail"].Should().Contain("expired");
    }

    [Fact]
    public async Task Join_WithAnotherKindOfToken_IsRefusedAndTheReverse()
    {
        string token = await StartAsync(), ofOperator = ClusterToken.Create("o", Key.Authority);
        _api.Replica.Apply(new AddToken(new("o", TokenRecord.OperatorRole, Key.Id, Key.DigestOf(TokenRecord.OperatorRole, ofOperator))));

        (await SendAsync(Path, ofOperator)).Being(401);
        (await SendAsync("tokens", token, """{"name":"a","role":"operator"}""")).Being(401);
    }

    [Fact]
    public async Task Join_WithoutTls_IsRefusedAlsoOnLoopback()
    {
        _api = await ApiHarness.StartAsync(Setup());
        _api.Authorize(Prepare());

        (await _api.SendAsync("POST", Path, Usual)).Being(401)["detail"].Should().Contain("TLS");
    }

    [Theory]
    [InlineData(true, 200)]
    [InlineData(false, 401)]
    public async Task Token_ThatAnOperatorStores_WorksOnlyIfTheKeyHasMadeItsDigest(bool hasKey, int status)
    {
        await StartAsync();
        string ofOperator = ClusterToken.Create("o", Key.Authority), token = ClusterToken.Create("own", Key.Authority);
        _api.Replica.Apply(new AddToken(new("o", TokenRecord.OperatorRole, Key.Id, Key.DigestOf(TokenRecord.OperatorRole, ofOperator))));
        string digest = (hasKey ? Key : ClusterKey.Read(_keys.Key("b"))).DigestOf(TokenRecord.JoinRole, token);
        string body = $$"""{"name":"own","key":"{{Key.Id}}","digest":"{{digest}}","expires":"1h"}""";
        (await SendAsync("cluster/invitations", ofOperator, body)).Being(200);

        (await SendAsync(Path, token)).Being(status);
    }

    [Theory]
    [InlineData("""{"ip":"x"}""", 422, "an IP address")]
    [InlineData("""{"ip":"10.98.2.4","source_address":"10.98.2.4"}""", 422, "own address")]
    [InlineData("""{"ip":"10.98.2.4","source_address":"10.98.2.3"}""", 422, "an address of replica 10.98.2.3:9090")]
    [InlineData("""{"ip":"10.98.2.4","replace":"10.98.2.9"}""", 422, "is no member")]
    [InlineData("""{"ip":"10.98.2.3","replace":"127.0.0.1"}""", 422, "replaces only that one")]
    [InlineData("""{"ip":"10.98.2.4","replace":"10.98.2.3"}""", 409, "responds")]
    [InlineData("""{"ip":"10.98.2.3"}""", 409, "responds")]
    public async Task Join_ThatDoesNotFit_KeepsTheToken(string body, int status, string words)
    {
        string token = await StartAsync();
        _api.Replica.Membership = _api.Replica.Membership.With(Third);
        _api.Meet(new() { MemberId = Third.Id.Value, Address = Third.Address });

        (await SendAsync(Path, token, body)).Being(status)["detail"].Should().Contain(words);

        (await SendAsync(Path, token)).Being(200);
    }

    [Theory]
    [InlineData("""{"ip":"10.98.2.3"}""")]
    [InlineData("""{"ip":"10.98.2.4","replace":"10.98.2.3"}""")]
    public async Task Join_ForASilentMember_ReplacesIt(string body)
    {
        string token = await StartAsync();
        _api.Replica.Membership = _api.Replica.Membership.With(Third);

        (await SendAsync(Path, token, body)).Being(200)["replaces"].Should().Be(Third.Address);

        _api.State.Invitations.Single().Replaces.Should().Be(Third.Id);
    }

    private ReplicaSetup Setup()
    {
        string secrets = Directory.CreateDirectory(System.IO.Path.Combine(_keys.Folder, "secrets")).FullName;
        File.WriteAllText(System.IO.Path.Combine(secrets, "db"), "pw");
        return new() { Security = facts => _keys.Module(new() { ClusterKeyFile = _keys.Key("a") }, facts), SecretsDirectory = secrets };
    }

    /// <summary>Starts a replica with TLS, and returns a token for joining.</summary>
    private async Task<string> StartAsync()
    {
        TlsIdentity tls = TlsIdentity.OfKey(Key.Id, Key.Authority, Key.Issue([IPAddress.Loopback]), _keys.Time);
        _api = await ApiHarness.StartAsync(new WatchOptions(), tls: tls, setup: Setup());
        return Prepare();
    }

    private string Prepare()
    {
        string token = ClusterToken.Create("j", Key.Authority);
        _api.Replica.Apply(new RaiseStateVersion(StateVersions.JoinTokens));
        _api.Replica.Apply(new SetMachineOnly(IsOn: true));
        TokenRecord record = new("j", TokenRecord.JoinRole, Key.Id, Key.DigestOf(TokenRecord.JoinRole, token));
        _api.Replica.Apply(new AddJoinToken(record, ValidityMs: 3_000_000)).IsOk.Should().BeTrue();
        _api.Facts.CatchUp.Publish(_api.Store.AppliedIndex);
        return token;
    }

    private async Task<ApiAnswer> SendAsync(string path, string token, string body = Usual)
    {
        SslClientAuthenticationOptions tls = ClientTls.Trusting([Key.Authority], "the key");
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false, SslOptions = tls });
        http.DefaultRequestHeaders.Authorization = new("Bearer", token);
        using StringContent content = new(body, Encoding.UTF8, "application/json");
        using HttpResponseMessage response = await http.PostAsync(new Uri($"https://127.0.0.1:{_api.Address.Port}/api/v1/{path}"), content);
        JsonElement json = JsonDocument.Parse(await response.Content.ReadAsByteArrayAsync()).RootElement;
        DescribedAnswers.Check("POST", $"/api/v1/{path}", (int)response.StatusCode, json).Should().BeNull();
        return new ApiAnswer((int)response.StatusCode, ETag: null, RetryAfter: null, json);
    }
}
