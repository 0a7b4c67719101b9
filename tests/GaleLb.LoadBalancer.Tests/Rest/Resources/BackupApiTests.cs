using System.Net;
using GaleLb.Consensus;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Access;
using GaleLb.State.Backups;
using GaleLb.State.Blocks;
using GaleLb.State.Commands;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Rest.Resources;

/// <summary>Tests backups, and what a replica without a quorum says.</summary>
public sealed class BackupApiTests
{
    private const string Other = "10.98.2.2:9090";

    [Fact]
    public async Task Backup_LongAfterTheLastEntry_HasTheTimeThatIsLeftThen()
    {
        await using ApiHarness api = await ApiHarness.StartAsync();
        (await api.SendAsync("POST", "blocks", """{"cidr":"192.0.2.0/24","duration":"10m"}""")).Being(200);
        api.Time.Advance(TimeSpan.FromMinutes(4));

        ClusterState saved = Backup.Decode(await SaveAsync(api)).State;

        saved.Blocks.Values.Single().Until!.Value.Since(saved.LogTime).Should().Be(360_000);
    }

    [Theory]
    [InlineData("", "web")]
    [InlineData("?all_tokens=true", "alice", "prometheus", "shop", "web")]
    public async Task Restore_IntoANewCluster_TakesOnlyTheTokensOfNodesUnlessAsked(string query, params string[] restored)
    {
        await using ApiHarness api = await ApiHarness.StartAsync();
        api.Replica.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        TokenRecord[] tokens =
        [
            new("alice", "operator", "k", ""), new("prometheus", "reader", "k", ""), new("shop", "group:a", "k", ""),
            new("web", "node", "k", ""),
        ];
        AccessState access = AccessState.Empty with { Tokens = AccessState.Empty.Tokens.AddRange(tokens.ToDictionary(t => t.Name)) };
        byte[] file = new Backup(api.State with { ClusterId = new(0xC2), Access = access }, 0).Encode();

        using ByteArrayContent body = new(file);
        using HttpResponseMessage response = await api.SendRawAsync("POST", $"/api/v1/restore{query}", body);

        string answer = await response.Content.ReadAsStringAsync();
        api.State.Access.Tokens.Keys.Should().Equal(restored, "{0}", answer);
        answer.Contains("--all-tokens: alice", StringComparison.Ordinal).Should().Be(restored.Length == 1);
    }

    [Fact]
    public async Task Backup_WithoutALeader_IsRefused()
    {
        await using ApiHarness api = await ApiHarness.StartAsync();
        api.Replica.Confirms = false;

        (await api.GetAsync("backup")).Being(503)["detail"].Should().Contain("?consistency=local");
    }

    [Theory]
    [InlineData("?force=true", false, 200, "the state of cluster")]
    [InlineData("", false, 409, "in use")]
    [InlineData("?force=true", true, 422, "checksum")]
    public async Task Restore_OfABackup_ChangesTheStateOnlyIfItSucceeds(string query, bool isDamaged, int status, string words)
    {
        await using ApiHarness api = await ApiHarness.StartAsync();
        byte[] file = await SaveAsync(api.WithRoutable(2));
        file[40] ^= isDamaged ? (byte)1 : (byte)0;
        api.Replica.Apply(new RemoveNode("node-1", Force: true));

        using HttpResponseMessage response = await api.SendRawAsync("POST", "/api/v1/restore" + query, new ByteArrayContent(file));

        (await response.Content.ReadAsStringAsync()).Should().Contain(words);
        ((int)response.StatusCode).Should().Be(status);
        api.State.Nodes.Should().HaveCount(status == 200 ? 2 : 1);
    }

    [Fact]
    public async Task Restore_DryRunWithoutWarnings_NamesWhatWouldChange()
    {
        await using ApiHarness api = await ApiHarness.StartAsync();
        api.Replica.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        byte[] file = await SaveAsync(api);
        (await api.SendAsync("POST", "blocks", """{"cidr":"192.0.2.0/24"}""")).Being(200);

        using HttpResponseMessage response =
            await api.SendRawAsync("POST", "/api/v1/restore?force=true&dry_run=true", new ByteArrayContent(file));

        (await response.Content.ReadAsStringAsync()).Should().Contain("\"notes\"").And.Contain("192.0.2.0/24");
    }

    [Theory]
    [InlineData("", true, 1)]
    [InlineData("&dry_run=true", true, 0)]
    [InlineData("&keep_addresses=true", false, 0)]
    public async Task Restore_BackupWithAnotherAddressThanTheFile_NamesItOrKeepsThatOfTheFile(string query, bool warns, int addresses)
    {
        await using ApiHarness old = await ApiHarness.StartAsync(), api = await ApiHarness.StartAsync();
        old.Replica.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        api.Replica.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        (await old.SendAsync("POST", "services", """{"name":"other","port":81,"addresses":["192.0.2.2"]}""")).Being(200);
        (await old.SendAsync("PUT", "services/default", """{"port":8080,"addresses":["192.0.2.1"]}""")).Being(200);

        using HttpResponseMessage response =
            await api.SendRawAsync("POST", $"/api/v1/restore?force=true{query}", new ByteArrayContent(await SaveAsync(old)));

        string answer = await response.Content.ReadAsStringAsync();
        response.StatusCode.Should().Be(HttpStatusCode.OK, answer);
        answer.Contains("the backup replaces services.default.addresses of the file, none, with 192.0.2.1", StringComparison.Ordinal)
            .Should().Be(warns, answer);
        answer.Contains("the file lacks service other (192.0.2.2), so", StringComparison.Ordinal).Should().Be(!warns, answer);
        api.State.Services["default"].Definition.Addresses.Should().HaveCount(addresses);
    }

    [Fact]
    [Trait("Category", "Extended")]
    public async Task Restore_TooLargeForAnEntry_NamesTheOfflineRestore()
    {
        await using ApiHarness api = await ApiHarness.StartAsync();
        ClusterState state = api.State;
        Random random = new(1);
        byte[] reason = new byte[1200]; // cannot be compressed
        for (int i = 0; i * reason.Length <= StateSize.OwnerBytesMax; i++)
        {
            random.NextBytes(reason);
            ClientPrefix client = new(new IPAddress([10, 200, (byte)(i >> 8), (byte)i]), 32);
            state = state with { Blocks = state.Blocks.Add(client, new(client, null, Convert.ToBase64String(reason), state.AppliedIndex)) };
        }

        using HttpResponseMessage response =
            await api.SendRawAsync("POST", "/api/v1/restore?force=true", new ByteArrayContent(new Backup(state, 0).Encode()));

        (await response.Content.ReadAsStringAsync()).Should().Contain("gale-lb --config FILE --restore");
        api.State.Blocks.Should().BeEmpty();
    }

    [Fact]
    public async Task Replica_WithoutAQuorum_PointsToTheRecovery()
    {
        await using ApiHarness api = await ApiHarness.StartAsync();
        LoseQuorum(api);
        (await api.GetAsync("cluster"))["no_quorum"].Should().Be("null", "an election takes a moment");
        api.Time.Advance(TimeSpan.FromSeconds(5));

        using HttpResponseMessage ready = await api.SendRawAsync("GET", "/readyz");

        (await ready.Content.ReadAsStringAsync()).Should().Contain("galectl cluster recover");
        (await api.GetAsync("cluster"))["no_quorum"].Should().Contain("reaches 1 of 2 voters").And.EndWith("`galectl cluster recover`");
    }

    [Fact]
    public async Task Recover_WithALeaderOrBesideAnotherMember_IsRefused()
    {
        await using ApiHarness api = await ApiHarness.StartAsync();
        (await api.SendAsync("POST", "cluster/recover?force=true")).Being(409)["detail"].Should().Contain("has a leader");
        LoseQuorum(api);
        api.Time.Advance(TimeSpan.FromSeconds(5));
        api.Network.ProcessHandshake(new() { MemberId = 0x22, Address = Other, StateVersionMax = Given.Newest }, dialled: null);

        (await api.SendAsync("POST", "cluster/recover?force=true")).Being(409)["detail"].Should().Contain($"still run, at {Other}");
        (await api.GetAsync("cluster"))["no_quorum"].Should().Be("null");
    }

    [Theory]
    [InlineData(RaftRole.Leader, MemberRole.Voter, false, true)]
    [InlineData(RaftRole.Follower, MemberRole.Observer, false, true)]
    [InlineData(RaftRole.Follower, MemberRole.Voter, false, false)]
    [InlineData(RaftRole.Leader, MemberRole.Observer, true, false)]
    public async Task Replica_WithALogButNoClusterId_IsRefusedWhereAnEmptyOneIsExpected(
        RaftRole role, MemberRole placeholder, bool isEmpty, bool isRefused)
    {
        await using ApiHarness api = await ApiHarness.StartAsync();
        api.Replica.Role = role;
        api.Replica.Membership = api.Replica.Membership.With(new Member(new MemberId(0x99), Other, placeholder, Vacant: true));

        api.Network.ProcessHandshake(
            new Introduction { MemberId = 0x22, Address = Other, StateVersionMax = Given.Newest, Empty = isEmpty }, dialled: null)
            .Should().Be(!isRefused);
    }

    [Fact]
    public async Task RestoreAndLocalBackup_WithoutALeaderOrADirectory_AreRefused()
    {
        await using ApiHarness api = await ApiHarness.StartAsync();
        byte[] file = await SaveAsync(api);
        api.Replica.Confirms = false;

        using HttpResponseMessage response = await api.SendRawAsync("POST", "/api/v1/restore?force=true", new ByteArrayContent(file));

        (await response.Content.ReadAsStringAsync()).Should().Contain("Start a majority of the replicas first");
        (await api.GetAsync("backup?consistency=local")).Being(503);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task BackupAndRestore_BeforeTheBootstrapIsComplete_AreRefused(bool hasBegun)
    {
        await using ApiHarness former = await ApiHarness.StartAsync();
        await using ApiHarness api = await ApiHarness.StartAsync(new ReplicaSetup(IsBootstrapped: false));
        if (hasBegun)
            api.BeginBootstrap();

        using HttpResponseMessage response =
            await api.SendRawAsync("POST", "/api/v1/restore?force=true", new ByteArrayContent(await SaveAsync(former)));

        (await response.Content.ReadAsStringAsync()).Should().Contain("the cluster is still being created");
        (await api.GetAsync("backup")).Being(503)["detail"].Should().Be("the cluster is still being created");
    }

    private static void LoseQuorum(ApiHarness api)
    {
        api.Replica.Membership = api.Replica.Membership.With(new Member(new MemberId(0x22), Other, MemberRole.Voter));
        (api.Replica.Role, api.Replica.HasLeaderContact) = (RaftRole.Follower, false);
    }

    private static async Task<byte[]> SaveAsync(ApiHarness api)
    {
        using HttpResponseMessage response = await api.SendRawAsync("GET", "/api/v1/backup");
        response.StatusCode.Should().Be(HttpStatusCode.OK);
        return await response.Content.ReadAsByteArrayAsync();
    }
}
