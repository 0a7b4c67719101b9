using System.Net;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using static GaleLb.LoadBalancer.Tests.Support.TenantCluster;

namespace GaleLb.LoadBalancer.Tests.Nodes;

[Trait("Category", "Extended")]
public sealed class LocalNodesTests
{
    private const string Balancer = "10.98.2.2", Key = "shared_machines = true";
    private const string L3 = """{"name":"s","port":81,"forwarding":"l3","addresses":["10.98.1.50"],"nodes":["*"]}""";
    private const string L3Keys = "forwarding = 'l3'\naddresses = ['10.98.1.50']";
    private const string OwnNode = $$"""{"name":"s","port":81,"addresses":["{{Balancer}}"]}""";

    [Theory]
    [InlineData(Balancer, true)]
    [InlineData(Witness, false)]
    [InlineData(Second, false)]
    public async Task Define_ByTheOperator_SharesMachinesOnlyForABalancersAddress(string address, bool expected)
    {
        await using TenantCluster cluster = await CreateAsync();

        (await DefineAsync(cluster, address)).Being(200);

        (await IsSharedAsync(cluster)).Should().Be(expected);
        cluster.Api.DataPlane.WasSharedAtApply.Should().Be(expected);
        (await cluster.PutAsync("plain", Node("b", Balancer, "port = 82"))).Should().HaveCount(expected ? 0 : 1);
    }

    [Theory]
    [InlineData("10.98.2.50", null)]
    [InlineData(Balancer, "address of a replica")]
    [InlineData("192.0.2.50", "allowed_nodes")]
    [InlineData("fd98:2::51", "same IP version")]
    [InlineData("six", "an IP address")]
    public async Task Define_WithASecondAddress_NeedsAnAllowedOneAndNoGroup(string second, string? refusal)
    {
        await using TenantCluster cluster = await CreateAsync();
        cluster.Api.Access.Allowed = [IPNetwork.Parse("10.98.0.0/16"), IPNetwork.Parse("fd98:2::/64")];
        string file = Node("a", "fd98:2::50", $"second_ip = '{second}'");
        if (refusal is null)
            (await cluster.PutAsync("plain", file)).Should().ContainSingle();

        ApiAnswer[] answers =
        [
            await cluster.SendAsync("operator", "PUT", "nodes/a", $$"""{"address":"fd98:2::50","second_address":"{{second}}"}"""),
            await ApplyAsync(cluster, file),
        ];

        (await cluster.SendAsync("operator", "GET", "nodes/a"))["second_address"].Should().Be(refusal is null ? second : null);
        if (refusal is not null)
            answers.Should().AllSatisfy(answer => answer["detail"].Should().Contain(refusal));
    }

    [Theory]
    [InlineData(Balancer, 200)]
    [InlineData("10.98.2.1", 422)]
    [InlineData(Witness, 422)]
    public async Task Define_SecondAddressOfABalancer_NeedsTheFirstOnTheSameMachine(string first, int status)
    {
        await using TenantCluster cluster = await CreateAsync();

        (await ApplyAsync(cluster, Node("a", first, "second_ip = 'fd00::2'"))).Being(status);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Request_ServiceAtTheSecondAddressAndPortOfItsNode_RefusesTheLaterOne(bool isNodeFirst)
    {
        await using TenantCluster cluster = await CreateAsync();
        (await SendAsync(isNodeFirst)).Being(200);

        (await SendAsync(!isNodeFirst)).Being(422)["detail"]
            .Should().Match(isNodeFirst ? "*fd00::2*its own node*" : "fd00::2 is an address of service*");

        Task<ApiAnswer> SendAsync(bool isNode) => isNode
            ? cluster.SendAsync("operator", "PUT", "nodes/a", $$"""{"address":"{{Balancer}}","second_address":"fd00::2"}""")
            : cluster.SendAsync("operator", "POST", "services", OwnNode.Replace(Balancer, "fd00::2"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Admit_GroupSourceOrHeartbeat_NeedsSharedMachinesAndNeverTurnsThemOn(bool isShared)
    {
        await using TenantCluster cluster = await CreateAsync(isShared);
        cluster.Dns.Set("db.example", Balancer);
        (await ApplyAsync(cluster, cluster.Source("db"))).Being(200);
        await cluster.FollowAsync();

        string?[] refusals =
        [
            .. cluster.Api.Sources.Findings.Texts(),
            .. await cluster.PutAsync("plain", Node("a", Balancer)),
            .. await cluster.PutAsync("operator", $$"""{"services":[],"nodes":[{"name":"b","address":"{{Balancer}}"}]}"""),
            cluster.Api.LocalNodes.FindObstacle(cluster.State, "c", Heartbeat()),
        ];

        refusals.OfType<string>().Select(text => text.Contains(Key, StringComparison.Ordinal))
            .Should().Equal(Enumerable.Repeat(true, isShared ? 0 : 4));
        cluster.State.Nodes.Should().HaveCount(isShared ? 2 : 0);
        (await IsSharedAsync(cluster)).Should().BeFalse();
    }

    [Theory]
    [InlineData(L3, true, "no tunnel to itself")]
    [InlineData(L3, false, "no tunnel to itself")]
    [InlineData(OwnNode, true, "its own node")]
    [InlineData(OwnNode, false, "its own node")]
    public async Task Request_NodeAndServiceThatConflict_RefusesTheSecond(string service, bool isNodeFirst, string cause)
    {
        await using TenantCluster cluster = await CreateAsync();
        (await SendAsync(isNodeFirst)).Being(200);

        (await SendAsync(!isNodeFirst)).Being(422)["detail"].Should().Contain(cause);

        Task<ApiAnswer> SendAsync(bool isNode) =>
            isNode ? DefineAsync(cluster, Balancer) : cluster.SendAsync("operator", "POST", "services", service);
    }

    [Fact]
    public async Task Apply_FileWithAConflict_IsRefusedUnlessItRemovesTheOtherPart()
    {
        await using TenantCluster cluster = await CreateAsync();
        string l3 = Service("s", 81, L3Keys);
        (await DefineAsync(cluster, Balancer)).Being(200);

        (await ApplyAsync(cluster, l3)).Being(422);
        (await cluster.SendAsync("operator", "PUT", "config/staged", SampleOptions.Text(services: l3))).Being(422);
        (await ApplyAsync(cluster, l3, "&prune=true")).Being(200);
        (await ApplyAsync(cluster, l3 + Node("a", Balancer))).Being(422);
        (await ApplyAsync(cluster, l3 + Node("a", Witness))).Being(200);
        (await ApplyAsync(cluster, Service("t", 81) + Node("a", Balancer))).Being(200);
    }

    [Theory]
    [InlineData(L3Keys, "no tunnel to itself")]
    [InlineData("target_port = 9090", "a port of gale-lb")]
    [InlineData("target_port = 22", "a protected port")]
    public async Task Group_ServiceThatConflictsWithItsNode_LosesWhatIsNew(string keys, string cause)
    {
        await using TenantCluster cluster = await CreateAsync(isShared: true);
        string service = Service("s", 81, keys), both = service + Node("a", Balancer);

        (await cluster.PutAsync("operator", both)).Should().ContainSingle().Which.Should().Match($"services.s.nodes: *{cause}*");
        (await cluster.PutAsync("plain", service)).Should().BeEmpty();
        foreach (string token in new[] { "operator", "plain" })
            (await cluster.PutAsync(token, both)).Should().ContainSingle().Which.Should().Match($"nodes.a.ip: *{cause}*");
    }

    [Theory]
    [InlineData(81, "take the clients of service 'shop'")]
    [InlineData(82, "take the checks of service 'shop'")]
    [InlineData(84, "take the checks of service 'shop'")]
    public async Task Service_AtTheAddressAndPortOfAnotherOnesNode_IsRefused(int port, string cause)
    {
        await using TenantCluster cluster = await CreateAsync();
        string shop = Service("shop", 81, "addresses = ['10.98.1.50']\ncheck = { type = 'tcp', port = 82, fallback_port = 84 }");
        (await ApplyAsync(cluster, shop + Node("a", Balancer, "services = ['shop']"))).Being(200);

        (await cluster.PutAsync("plain", Service("s", port, $"addresses = ['{Balancer}']")))
            .Should().ContainSingle().Which.Should().Contain(cause);
        (await cluster.SendAsync("operator", "POST", "services", OwnNode.Replace("81", $"{port}"))).Being(422)["detail"]
            .Should().Contain(cause);
        (await cluster.PutAsync("plain", Service("s", 83, $"addresses = ['{Balancer}']"))).Should().BeEmpty();
    }

    [Theory]
    [InlineData(L3, "no tunnel to itself")]
    [InlineData(OwnNode, "its own node")]
    public async Task Admit_SourceOrHeartbeatThatConflictsWithAService_IsRefused(string service, string cause)
    {
        await using TenantCluster cluster = await CreateAsync(isShared: true);
        cluster.Dns.Set("db.example", Balancer);
        (await ApplyAsync(cluster, cluster.Source("db"))).Being(200);
        (await cluster.SendAsync("operator", "POST", "services", service)).Being(200);

        await cluster.FollowAsync();

        cluster.Api.Sources.Findings.Texts().Should().ContainSingle().Which.Should().Contain(cause);
        cluster.Api.LocalNodes.FindObstacle(cluster.State, "c", Heartbeat()).Should().Contain(cause);
    }

    [Fact]
    public async Task Heartbeat_ThatWouldGiveAGroupAControlPort_IsRefused()
    {
        await using TenantCluster cluster = await CreateAsync(isShared: true);
        (await cluster.PutAsync("plain", Service("s", 81, "target_port = 9090"))).Should().BeEmpty();

        cluster.Api.LocalNodes.FindObstacle(cluster.State, "c", Heartbeat("s")).Should().Contain("a port of gale-lb");
    }

    [Fact]
    public async Task Heartbeat_AtAnAddressThatJoinsAndLeavesTheQuorum_IsRefusedMeanwhile()
    {
        await using TenantCluster cluster = await CreateAsync();
        Membership with = cluster.Api.Replica.Membership, without = new(with.Members.Where(m => m.Address != $"{Balancer}:9090"));

        new[] { without, with, without }.Select(IsRefused).ToList().Should().Equal(false, true, false);

        bool IsRefused(Membership membership)
        {
            cluster.Api.Replica.Membership = membership;
            return cluster.Api.LocalNodes.FindObstacle(cluster.State, "c", Heartbeat()) is not null;
        }
    }

    [Fact]
    public async Task Heartbeat_OfAnotherMachine_IsAdmittedWithoutDescribingTheBalancers()
    {
        await using TenantCluster cluster = await CreateAsync();
        NodeDescription node = Heartbeat() with { Address = IPAddress.Parse("10.98.2.99") };
        cluster.Api.LocalNodes.FindObstacle(cluster.State, "c", node).Should().BeNull();
        long before = GC.GetAllocatedBytesForCurrentThread();

        cluster.Api.LocalNodes.FindObstacle(cluster.State, "c", node);

        (GC.GetAllocatedBytesForCurrentThread() - before).Should().BeLessThan(400, "a replica does this thousands of times a second");
    }

    [Fact]
    public async Task Status_ConflictThatWasNotRefused_HasAWarningAndBlocksNoOtherChange()
    {
        await using TenantCluster cluster = await CreateAsync();
        (await DefineAsync(cluster, Second)).Being(200);
        (await StatusAsync(cluster))["warnings"].Should().Contain(Key);
        (await cluster.SendAsync("operator", "POST", "services", L3)).Being(200);

        cluster.Api.Replica.Apply(new NodeRegister("c", LogIndex.Zero, Heartbeat("s"), Serving: true)).IsOk.Should().BeTrue();

        (await StatusAsync(cluster))["warnings"].Should().Match($"*{Balancer}*no tunnel*{Second}*no tunnel*");
        (await cluster.SendAsync("operator", "PUT", "services/s", L3.Replace("81", "82"))).Being(200);
    }

    [Fact]
    public async Task Status_ServiceAndNodeAtABalancersAddressWithDifferentPorts_HasNoWarning()
    {
        await using TenantCluster cluster = await CreateAsync();

        (await ApplyAsync(cluster, Service("s", 81, $"addresses = ['{Balancer}']") + Node("a", Balancer, "port = 82"))).Being(200);

        (await StatusAsync(cluster))["warnings"].Should().NotContain(Balancer);
    }

    [Theory]
    [InlineData(Balancer, true)]
    [InlineData("10.98.2.21", false)]
    [InlineData(Witness, false)]
    public async Task DryRun_NodeTurnsOnSharedMachines_SaysThatMovingAddressesCloseTheirOtherPorts(string address, bool says)
    {
        const string Note = "other ports";
        await using TenantCluster cluster = await CreateAsync();

        (await DryRunAsync("a")).Contains(Note).Should().Be(says);
        (await ApplyAsync(cluster, Node("a", address), "&dry_run=true")).Being(200).Json.GetRawText().Contains(Note).Should().Be(says);

        (await DefineAsync(cluster, address)).Being(200);
        (await DryRunAsync("b")).Should().NotContain(Note);

        async Task<string> DryRunAsync(string node) =>
            (await cluster.SendAsync("operator", "PUT", $"nodes/{node}?dry_run=true", $$"""{"address":"{{address}}","port":82}"""))
                .Being(200).Json.GetRawText();
    }

    [Theory]
    [InlineData("l2", "first", Balancer, true)]
    [InlineData("l2", "first", "10.98.2.22", false)]
    [InlineData("l4", "first", Balancer, false)]
    [InlineData("l2", "maglev", Balancer, false)]
    public async Task StatusAndDryRun_L2WithOneWriterOnSharedMachines_Warn(string forwarding, string scheduler, string address, bool warns)
    {
        const string Warning = "even a standby";
        await using TenantCluster cluster = await CreateAsync(isShared: true);
        string service = Service("s", 81, $"addresses = ['10.98.1.50']\nforwarding = '{forwarding}'\nscheduler = '{scheduler}'");
        (await ApplyAsync(cluster, service + Node("a", address))).Being(200);
        (await StatusAsync(cluster))["warnings"].Should().NotContain(Warning, "a single node is no standby");
        string file = service + Node("a", address) + Node("b", "10.98.2.21");

        ApiAnswer[] answers =
        [
            await cluster.SendAsync("operator", "PUT", "nodes/b?dry_run=true", """{"address":"10.98.2.21"}"""),
            await ApplyAsync(cluster, file, "&dry_run=true"), await ApplyAsync(cluster, file), await StatusAsync(cluster),
        ];

        answers.Select(answer => answer.Being(200).Json.GetRawText().Contains(Warning)).Should().AllBeEquivalentTo(warns);
    }

    /// <param name="isShared">Whether the other balancer uses shared machines.</param>
    private static async Task<TenantCluster> CreateAsync(bool isShared = false)
    {
        TenantCluster cluster = await StartAsync();
        cluster.Api.Replica.Membership = cluster.Api.Replica.Membership
            .With(new Member(new MemberId(0x22), $"{Balancer}:9090", MemberRole.Voter))
            .With(new Member(new MemberId(0x77), $"{Witness}:9090", MemberRole.Voter));
        cluster.Api.Directory.Find($"{Balancer}:9090")!.Introduction!.SharedMachines = isShared;
        cluster.Api.Directory.Find($"{Witness}:9090")!.Introduction!.Witness = true;
        return cluster;
    }

    private static NodeDescription Heartbeat(params string[] services) => new(1, IPAddress.Parse(Balancer), 0, 100, [.. services]);

    private static Task<ApiAnswer> DefineAsync(TenantCluster cluster, string address) =>
        cluster.SendAsync("operator", "PUT", "nodes/a", $$"""{"address":"{{address}}"}""");

    private static Task<ApiAnswer> ApplyAsync(TenantCluster cluster, string file, string query = "") =>
        cluster.SendAsync("operator", "PUT", $"config?force=true{query}", file);

    private static Task<ApiAnswer> StatusAsync(TenantCluster cluster) => cluster.SendAsync("operator", "GET", "status");

    private static async Task<bool> IsSharedAsync(TenantCluster cluster)
    {
        cluster.Api.Tables.Release();
        cluster.Api.Tables.Reconcile().Should().BeTrue();
        return (await StatusAsync(cluster)).Json.GetProperty("data_plane").GetProperty("shared_machines").GetBoolean();
    }
}
