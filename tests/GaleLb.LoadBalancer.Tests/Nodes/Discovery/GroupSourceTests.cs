using System.Net;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State.Commands;
using GaleLb.State.Nodes;
using GaleLb.State.Snapshots;
using static GaleLb.LoadBalancer.Tests.Support.TenantCluster;

namespace GaleLb.LoadBalancer.Tests.Nodes.Discovery;

/// <summary>Follows the DNS sources of groups, also while the cluster has state version 7.</summary>
[Trait("Category", "Extended")]
public sealed class GroupSourceTests
{
    private const string Ordinary = "10.98.5.1", OwnPort = "target_port = 9090";

    [Theory]
    [InlineData(7, true)]
    [InlineData(7, false)]
    [InlineData(8, true)]
    [InlineData(8, false)]
    public async Task Proposal_ThatIsCommittedAfterItsSourceHasGone_LeavesNoNode(uint version, bool removesGroup)
    {
        await using TenantCluster cluster = await StartAsync(version);
        cluster.Dns.Set("db.example", Ordinary);
        await cluster.PutAsync("local", cluster.Source("db"));
        List<CommandEnvelope> late = await cluster.DelayAsync(cluster.FollowAsync);
        await cluster.FollowAsync();
        cluster.State.Nodes[$"db-{Ordinary}"].Group.Should().Be("shop");
        await cluster.PutAsync("local", cluster.Source("db") + "weight = 5");
        late.AddRange(await cluster.DelayAsync(cluster.FollowAsync));

        (await cluster.SendAsync("local", removesGroup ? "DELETE" : "PUT", "groups/shop", removesGroup ? null : "")).Being(200);

        late.Select(cluster.Api.Replica.Apply).Select(answer => answer.Outcome)
            .Should().Equal(CommandOutcome.PreconditionFailed, CommandOutcome.PreconditionFailed);
        cluster.State.Nodes.Should().BeEmpty();
    }

    [Theory]
    [InlineData(7)]
    [InlineData(8)]
    public async Task Round_OperatorsNodesWithNamesOfTheSource_StayAsTheyAre(uint version)
    {
        await using TenantCluster cluster = await StartAsync(version);
        foreach (string address in new[] { "10.98.5.8", "10.98.5.9" })
            cluster.Api.Replica.Apply(new DefineNode(new($"db-{address}", IPAddress.Parse(address), 0, 50, []))).IsOk.Should().BeTrue();
        NodeRecord[] before = [.. cluster.State.Nodes.Values];
        cluster.Dns.Set("db.example", Ordinary, "10.98.5.9");
        await cluster.PutAsync("local", cluster.Source("db"));
        await cluster.FollowAsync();
        cluster.Api.Replica.Apply(new NodeRoutable($"db-{Ordinary}", cluster.State.Nodes[$"db-{Ordinary}"].LastChange));

        for (int round = 0; round < 4; round++)
            await cluster.FollowAsync();

        cluster.State.Nodes.Values.Where(node => node.Group.Length == 0).Should().Equal(before);
        cluster.Api.Sources.Findings.Texts().Should().Equal("nodes db: node 'db-10.98.5.9' exists outside of groups");
    }

    [Theory]
    [InlineData(8, "plain", "169.254.7.7", "needs allow:local")]
    [InlineData(7, "plain", "169.254.7.7", "needs allow:local")]
    [InlineData(8, "local", "169.254.7.7", null)]
    [InlineData(8, "local", "127.0.0.9", "every machine's own address")]
    [InlineData(8, "local", "::ffff:127.0.0.9", "in IPv6 form")]
    [InlineData(8, "local", "0.0.0.0", "not the address of one host")]
    [InlineData(8, "local", Witness, "10.98.2.7:9090 is a port of gale-lb")]
    [InlineData(7, "local", Second, "10.98.2.102:9090 is a port of gale-lb")]
    [InlineData(8, "strict", "10.98.6.1", "none of the networks")]
    [InlineData(8, "operator", Witness, null)]
    [InlineData(8, "operator", "169.254.7.7", null)]
    public async Task Round_AnswerBeyondTheLimitsOfTheToken_IsLeftOutAndNamed(uint version, string token, string address, string? reason)
    {
        await using TenantCluster cluster = await StartAsync(version);
        string file = Service("shop", 81, OwnPort) + cluster.Source("db");
        foreach (string caller in new[] { "operator", token, "operator" })
            (await cluster.PutAsync(caller, file)).Should().BeEmpty();
        StateSnapshotCodec.Decode(StateSnapshotCodec.Encode(cluster.State)).Sources.Should().Equal(cluster.State.Sources);
        cluster.Dns.Set("db.example", Ordinary, address);

        await cluster.FollowAsync();

        cluster.State.Nodes.Should().ContainKey($"db-{Ordinary}").And.HaveCount(reason is null ? 2 : 1);
        cluster.Api.Sources.Findings.Texts().Should().HaveCount(reason is null ? 0 : 1).And.NotContain(text => !text.Contains(reason!));
    }

    [Theory]
    [InlineData(7, true)]
    [InlineData(7, false)]
    [InlineData(8, true)]
    [InlineData(8, false)]
    public async Task NodeAtAMember_AndAnOwnPortOfItsService_CannotPassEachOther(uint version, bool isNodeFirst)
    {
        await using TenantCluster cluster = await StartAsync(version);
        cluster.Dns.Set("db.example", Witness);
        await cluster.PutAsync("local", Service("shop", 81) + cluster.Source("db"));
        CommandEnvelope node = (await cluster.DelayAsync(cluster.FollowAsync)).Single();
        CommandEnvelope port = (await cluster.DelayAsync(
            () => cluster.SendAsync("local", "PUT", "groups/shop", Service("shop", 81, OwnPort) + cluster.Source("db")))).Single();

        cluster.Api.Replica.Apply(isNodeFirst ? node : port).IsOk.Should().BeTrue();

        cluster.Api.Replica.Apply(isNodeFirst ? port : node).Outcome.Should().Be(CommandOutcome.PreconditionFailed);
    }

    [Fact]
    public async Task Round_AMemberHasGotTheAddressOfANodeWithAnOwnPort_RemovesTheNode()
    {
        await using TenantCluster cluster = await StartAsync();
        cluster.Dns.Set("db.example", Ordinary);
        await cluster.PutAsync("local", Service("shop", 81, OwnPort) + cluster.Source("db"));
        await cluster.FollowAsync();
        await cluster.PutAsync("narrow", Service("shop", 81, OwnPort) + cluster.Source("db"));
        cluster.Dns.Set("db.example", Ordinary, "10.98.5.2");
        await cluster.FollowAsync();

        cluster.Introduce("10.98.2.4:9090", Ordinary);
        cluster.Dns.Fault = DnsFault.Error;
        await cluster.FollowAsync();

        cluster.State.Nodes.Keys.Should().Equal("db-10.98.5.2");
    }

    [Fact]
    public async Task Round_TokenIsLimitedLater_KeepsPresentNodes()
    {
        await using TenantCluster cluster = await StartAsync();
        cluster.Dns.Set("db.example", "10.98.6.1");
        await cluster.PutAsync("local", cluster.Source("db"));
        await cluster.FollowAsync();

        await cluster.PutAsync("strict", cluster.Source("db"));
        await cluster.FollowAsync();

        cluster.Api.Sources.Findings.Texts().Should().BeEmpty();
    }
}
