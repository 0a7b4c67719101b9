using System.Net;
using GaleLb.DataPlane;
using GaleLb.LoadBalancer.Addresses;
using GaleLb.LoadBalancer.Nodes;
using GaleLb.LoadBalancer.Rest.Guards;
using GaleLb.LoadBalancer.Rest.Requests;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.LoadBalancer.Tests.Addresses;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using static GaleLb.LoadBalancer.Tests.Support.TenantCluster;

namespace GaleLb.LoadBalancer.Tests.Rest.Guards;

/// <summary>The nodes, checks and name servers that a group's token may name. No check runs.</summary>
[Trait("Category", "Extended")]
public sealed class GroupTargetTests
{
    private const string Ordinary = "10.98.5.1", OwnPort = "target_port = 5555";

    [Theory]
    [InlineData(Witness, "port = 81\ntarget_port = 9090", "", "10.98.2.7:9090 is a port of gale-lb")]
    [InlineData(Witness, "port = 81\ntarget_port = 5556", "", "10.98.2.7:5556 is a port of gale-lb")]
    [InlineData(Second, "port = 81", "port = 5555", "10.98.2.102:5555 is a port of gale-lb")]
    [InlineData("fd00::2", "port = 81\ncheck = { port = 9090 }", "", "[fd00::2]:9090 is a port of gale-lb")]
    [InlineData(Public, "port = '9000-9100'\naddresses = ['10.98.1.50']", "", "10.98.1.2:9090 is a port of gale-lb")]
    [InlineData(Witness, "port = 81\ntarget_port = 22", "", "10.98.2.7:22 is a protected port")]
    [InlineData("192.0.2.7", "port = 81\ntarget_port = 22", "", "192.0.2.7:22 is a protected port")]
    [InlineData(Witness, "port = '9000-9089'\naddresses = ['10.98.1.50']", "", null)]
    [InlineData(Witness, "port = 81\ntarget_port = 80", "port = 9090", null)]
    [InlineData(Witness, "port = 81\ntarget_port = 9090", "services = ['other']", null)]
    [InlineData(Ordinary, "port = 81\ntarget_port = 9090\ncheck = { port = 22 }", "", null)]
    public async Task Node_AtAnOwnPortOfAMember_IsOnlyForTheOperator(string address, string service, string node, string? reason)
    {
        await using TenantCluster cluster = await StartAsync();
        string file = $"[[services]]\nname = 'shop'\n{service}\n" + Service("other", 82, "target_port = 80") + Node("n", address, node);

        string[] rejected = await cluster.PutAsync("local", file);

        rejected.Should().HaveCount(reason is null ? 0 : 1).And.NotContain(text => !text.Contains(reason!));
        cluster.State.Nodes.ContainsKey("n").Should().Be(reason is null);
        (await cluster.PutAsync("operator", file)).Should().BeEmpty();
        (await cluster.PutAsync("plain", file)).Should().BeEmpty("the group has all of it already");
        (await cluster.SendAsync("plain", "GET", "status")).Being(200)["warnings"]!.Contains("sends to node")
            .Should().Be(reason is not null);
    }

    [Theory]
    [InlineData(OwnPort, "target_port")]
    [InlineData("check = { port = 5555 }", "check.port")]
    [InlineData("check = { port = 80, fallback_port = 5555 }", "check.fallback_port")]
    public async Task Service_ChangedToAnOwnPortOfItsNode_KeepsItsDefinitionUnlessTheNodeLeaves(string keys, string field)
    {
        await using TenantCluster cluster = await StartAsync();
        await cluster.PutAsync("plain", Service("shop", 81) + Node("n", Witness));
        LogIndex before = cluster.State.AppliedIndex;

        (await cluster.PutAsync("plain", Service("shop", 81, keys) + Node("n", Witness)))
            .Should().ContainSingle().Which.Should().StartWith($"services.shop.{field}: ");
        (await cluster.PutAsync("plain", Service("shop", 81, keys) + Node("n", "169.254.7.7"))).Should().HaveCount(2);

        cluster.State.AppliedIndex.Should().Be(before);
        (await cluster.PutAsync("plain", Service("shop", 81, keys) + Node("m", Ordinary))).Should().BeEmpty();
    }

    [Fact]
    public async Task Service_ThatANodeOfTheOperatorOnAMemberNames_CannotHaveAnOwnPort()
    {
        await using TenantCluster cluster = await StartAsync();
        cluster.Api.Replica.Apply(new NodeRegister("agent", LogIndex.Zero, new(1, IPAddress.Parse(Witness), 0, 100, ["shop"]), true));

        (await cluster.PutAsync("plain", Service("shop", 81, OwnPort) + Service("other", 82, OwnPort)))
            .Should().ContainSingle().Which.Should().StartWith("services.shop.target_port: ");
    }

    /// <summary>The rules refuse port 8080, so the service keeps its former target port.</summary>
    [Fact]
    public async Task Node_BesideAChangeOfItsServiceThatIsRefused_IsComparedWithTheFormerDefinition()
    {
        await using TenantCluster cluster = await StartAsync();
        await cluster.PutAsync("plain", Service("shop", 81, OwnPort));

        (await cluster.PutAsync("plain", Service("shop", 8080) + Node("n", Witness))).Should().HaveCount(2);

        cluster.State.Nodes.Should().BeEmpty();
    }

    [Theory]
    [InlineData("""[{"name":"shop","port":0}]""", false)]
    [InlineData("[]", true)]
    public async Task Node_BesideItsServiceAtAnOwnPort_IsTakenOnlyIfTheServiceGoes(string services, bool isTaken)
    {
        await using TenantCluster cluster = await StartAsync();
        await cluster.PutAsync("plain", Service("shop", 81, OwnPort));

        await cluster.PutAsync("plain", $$"""{"services":{{services}},"nodes":[{"name":"n","address":"{{Witness}}"}]}""");

        cluster.State.Nodes.ContainsKey("n").Should().Be(isTaken);
        cluster.State.Services.ContainsKey("shop").Should().Be(!isTaken);
    }

    /// <summary>The other node may be gone when the rules apply the request.</summary>
    [Fact]
    public async Task Node_LikeOneOfAnotherOwner_HasTheLimitsOfItsToken()
    {
        await using TenantCluster cluster = await StartAsync();
        await cluster.PutAsync("blog", Node("n", "10.98.6.1"), group: "blog");

        (await cluster.PutAsync("strict", Node("n", "10.98.6.1"))).Should().ContainSingle().Which.Should().Contain("none of the networks");
    }

    [Fact]
    public async Task Service_WhileANodeHasLostItsAddress_IsTaken()
    {
        await using TenantCluster cluster = await StartAsync();
        NodeDescription place = new(1, IPAddress.Parse(Ordinary), 0, 100, []);
        LogIndex registered = cluster.Api.Replica.Apply(new NodeRegister("old", LogIndex.Zero, place, true)).Index;
        cluster.Api.Replica.Apply(new NodeDown("old", registered, DownReason.Timeout));
        cluster.Api.Replica.Apply(new NodeRegister("new", LogIndex.Zero, place, true));
        cluster.State.Nodes["old"].Place.Should().BeNull();

        (await cluster.PutAsync("plain", Service("shop", 81))).Should().BeEmpty();
    }

    [Fact]
    public async Task Source_ThatReadsAFile_IsTakenFromTheOperator()
    {
        await using TenantCluster cluster = await StartAsync();

        (await cluster.PutAsync("operator", "[[nodes]]\nname = 'n'\nfile = '/nodes'")).Should().BeEmpty();

        cluster.State.Sources.Should().ContainSingle().Which.Location.Should().Be("/nodes");
    }

    [Fact]
    public async Task Node_WhileItsServiceStillForwardsToAnOwnPort_IsRefused()
    {
        await using TenantCluster cluster = await StartAsync();
        await cluster.PutAsync("plain", Service("shop", 81, OwnPort) + Node("m", Ordinary));
        cluster.Api.Replica.Apply(new NodeRoutable("m", cluster.State.Nodes["m"].LastChange));
        string changed = Service("shop", 81, "target_port = 80") + Node("m", Ordinary);
        await cluster.PutAsync("plain", changed);

        (await cluster.PutAsync("plain", changed + Node("n", Witness))).Should().ContainSingle().Which.Should().Contain(":5555");
        ServiceChecked passed = new("shop", cluster.State.Services["shop"].CheckChange, [cluster.State.Nodes["m"].Place!.Index]);
        cluster.Api.Replica.Apply(passed).IsOk.Should().BeTrue();
        (await cluster.PutAsync("plain", changed + Node("n", Witness))).Should().BeEmpty();
    }

    [Theory]
    [InlineData("shop")]
    [InlineData("renamed")]
    public async Task Service_ThatCouldKeepAnOwnPort_GetsNoNodeAtAMember(string name)
    {
        await using TenantCluster cluster = await StartAsync();
        string nodes = Node("m", Ordinary) + Node("n", Witness);
        (await cluster.PutAsync("plain", Service("shop", 81, $"{OwnPort}\nnodes = ['m']") + nodes)).Should().BeEmpty();

        (await cluster.PutAsync("plain", Service(name, 81, "target_port = 80") + nodes))
            .Should().ContainSingle().Which.Should().Contain(":5555");
    }

    [Theory]
    [InlineData("plain", "169.254.7.7", "needs allow:local")]
    [InlineData("local", "169.254.7.7", null)]
    [InlineData("operator", "169.254.7.7", null)]
    [InlineData("narrow", "10.98.6.1", "none of the networks of the group's token (10.98.5.0/24, fd00:5::/64)")]
    [InlineData("narrow", "fd00:5::1", null)]
    [InlineData("narrow", Ordinary, null)]
    [InlineData("plain", "192.0.2.1", null)]
    public async Task Node_BeyondTheLimitsOfTheToken_IsRefusedUnlessItHasTheAddress(string token, string address, string? reason)
    {
        await using TenantCluster cluster = await StartAsync();

        string[] rejected = await cluster.PutAsync(token, $$"""{"services":[],"nodes":[{"name":"n","address":"{{address}}"}]}""");

        rejected.Should().HaveCount(reason is null ? 0 : 1).And.NotContain(text => !text.Contains(reason!));
        cluster.State.Nodes.ContainsKey("n").Should().Be(reason is null);
        await cluster.PutAsync("operator", Node("n", address));
        (await cluster.PutAsync(token, Node("n", address, "weight = 5"))).Should().BeEmpty();
    }

    [Theory]
    [InlineData("plain", "127.0.0.1:8125", "needs allow:local")]
    [InlineData("plain", "[::1]:8125", "needs allow:local")]
    [InlineData("plain", "[::ffff:127.0.0.1]:8125", "needs allow:local")]
    [InlineData("plain", "[::ffff:0.0.0.0]:8125", "needs allow:local")]
    [InlineData("plain", "169.254.7.7", "needs allow:local")]
    [InlineData("plain", "fe80::7", "needs allow:local")]
    [InlineData("plain", "224.0.0.251:5353", "needs allow:local")]
    [InlineData("plain", "127.0.0.53:54", "needs allow:local")]
    [InlineData("plain", "[::ffff:10.98.2.102]:9090", "is a port of gale-lb")]
    [InlineData("local", "127.0.0.9:5555", "is a port of gale-lb")]
    [InlineData("local", "[::ffff:0.0.0.0]:5555", "is a port of gale-lb")]
    [InlineData("plain", Bridge + ":5555", "is a port of gale-lb")]
    [InlineData("plain", Ordinary + ":5555", null)]
    [InlineData("strict", "10.98.6.1", "none of the networks")]
    [InlineData("strict", "127.0.0.53", null)]
    [InlineData("strict", Ordinary, null)]
    [InlineData("plain", "10.98.2.102:8600", null)]
    [InlineData("narrow", "127.0.0.1:8600", null)]
    public async Task NameServer_BeyondTheLimitsOfTheToken_IsRefusedUnlessTheGroupHasIt(string token, string server, string? reason)
    {
        await using TenantCluster cluster = await StartAsync();
        await cluster.PutAsync(token, cluster.Source("db", "10.98.5.53"));

        string[] rejected = await cluster.PutAsync(token, cluster.Source("db", server));

        rejected.Should().HaveCount(reason is null ? 0 : 1).And.NotContain(text => !text.Contains(reason!));
        cluster.State.Sources.Single().NameServers.Contains(IPEndPoint.Parse("10.98.5.53:53")).Should().Be(reason is not null);
        (await cluster.PutAsync("operator", cluster.Source("db", server))).Should().BeEmpty();
        (await cluster.PutAsync(token, cluster.Source("other", server))).Should().BeEmpty();
    }

    [Fact]
    public async Task Service_WhoseSourceHasFoundAMember_GetsAnOwnPortOnlyIfTheSourceGoes()
    {
        await using TenantCluster cluster = await StartAsync();
        cluster.Dns.Set("db.example", Witness);
        await cluster.PutAsync("local", Service("shop", 81) + cluster.Source("db"));
        await cluster.FollowAsync();
        string changed = Service("shop", 81, OwnPort);

        (await cluster.PutAsync("local", changed + cluster.Source("db"))).Should().ContainMatch("services.shop.target_port: *");
        (await cluster.PutAsync("plain", changed + cluster.Source("db", "127.0.0.9")))
            .Should().ContainMatch("nodes.db.name_servers: *").And.ContainMatch("services.shop.target_port: *");
        (await cluster.PutAsync("local", changed)).Should().BeEmpty();
    }

    [Fact]
    public async Task Node_BesideAServiceWithTheNameOfAnotherOwners_IsNotComparedWithThatOne()
    {
        await using TenantCluster cluster = await StartAsync();
        await cluster.PutAsync("blog", Service("web", 82, OwnPort), "blog");

        (await cluster.PutAsync("plain", Service("web", 81) + Node("n", Witness)))
            .Should().ContainSingle().Which.Should().StartWith("services.web");

        cluster.State.Nodes.Should().ContainKey("n");
    }

    /// <summary>Otherwise, the work for a request would be the product of its services and all nodes of the cluster.</summary>
    [Fact]
    public async Task Admit_SeveralServices_LooksUpEachOrdinaryNodeOnce()
    {
        await using ApiHarness api = (await ApiHarness.StartAsync()).WithRoutable(3);
        MachineAddresses machines = MachineAddressesTests.Of(api, movesAddresses: false);
        DataPlaneOptions options = new() { MemberId = "m", PublicInterface = "pub", PrivateInterface = "priv" };
        List<IPAddress> asked = [];
        GroupGuard guard = new(
            new SelfPorts(machines, () => []), api.LocalNodes, state => new OwnPorts(state, machines, options, IsOwn),
            api.Sources.MachineServers);
        GroupContent wanted = new() { Settings = SampleOptions.Of(services: Service("a", 81) + Service("b", 82)).ToClusterSettings() };

        GroupContent admitted = await guard.AdmitAsync(wanted, "shop", new GroupScope("shop"), api.State, CancellationToken.None);

        admitted.Settings.Services.Should().HaveCount(2);
        asked.Should().HaveCount(3);

        bool IsOwn(IPAddress address)
        {
            asked.Add(address);
            return false;
        }
    }
}
