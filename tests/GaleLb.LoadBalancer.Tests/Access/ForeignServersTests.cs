using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Commands;
using static GaleLb.LoadBalancer.Tests.Support.TenantCluster;

namespace GaleLb.LoadBalancer.Tests.Access;

/// <summary>The group blog has a server at 10.98.5.1:9000, and its service at 10.98.9.1:80.</summary>
public sealed class ForeignServersTests
{
    private const string Server = "10.98.5.1", Own = "addresses = ['10.98.9.2']\n";

    [Theory]
    [InlineData(Server, "[81, 9000]", 1)]
    [InlineData(Server, "[81, 9001]", 0)]
    [InlineData("10.98.9.1", "[81, 80]", 1)]
    [InlineData(Second, "[81, 5555]", 1)]
    public async Task Node_OfAListOfPorts_IsRejectedForAnyOfThem(string address, string ports, int rejections)
    {
        await using TenantCluster cluster = await StartWithBlogAsync();

        string shop = $"[[services]]\nname = 'shop'\nport = {ports}\n{Own}";

        (await cluster.PutAsync("local", shop + Node("shop-1", address))).Should().HaveCount(rejections);
    }

    [Theory]
    [InlineData(Server, "target_port = 9000", "", true)]
    [InlineData(Server, "", "port = 9000", true)]
    [InlineData(Server, "check = { type = 'http', port = 9000 }", "", true)]
    [InlineData("10.98.9.1", "", "", true)]
    [InlineData(Server, "target_port = 9001", "", false)]
    [InlineData(Server, "target_port = 9000\nprotocol = 'udp'", "", false)]
    [InlineData(Server, "check = { type = 'tcp', port = 9000 }", "", false)]
    [InlineData("10.98.5.2", "target_port = 9000", "", false)]
    public async Task Node_AtTheServerOfAnotherOwner_IsRejected(string address, string ofService, string ofNode, bool isRejected)
    {
        await using TenantCluster cluster = await StartWithBlogAsync();

        string[] rejected = await cluster.PutAsync("plain", Service("shop", 80, Own + ofService) + Node("shop-1", address, ofNode));

        rejected.Should().HaveCount(isRejected ? 1 : 0).And.NotContain(text => !text.Contains("belongs to service 'blog'"));
        cluster.State.Nodes.ContainsKey("shop-1").Should().Be(!isRejected);
    }

    [Fact]
    public async Task Node_AtAPortWhereTheOwnerUsesOnlyOtherNodes_IsAccepted()
    {
        await using TenantCluster cluster = await StartAsync();
        string blog = Service("blog", 80, "addresses = ['10.98.9.1']\ntarget_port = 9000\nnodes = ['blog-1']") + Node("blog-1", Server)
            + Service("wiki", 81, "addresses = ['10.98.9.1']\ntarget_port = 9001\nnodes = ['wiki-1']") + Node("wiki-1", "10.98.5.2");
        (await cluster.PutAsync("blog", blog, "blog")).Should().BeEmpty();

        (await cluster.PutAsync("plain", Shop(9001))).Should().BeEmpty();
    }

    [Theory]
    [InlineData(8080, 1)]
    [InlineData(8081, 0)]
    public async Task Node_AtAReplica_IsRejectedAtThePortOfAServiceWithoutAddresses(int port, int rejections)
    {
        await using TenantCluster cluster = await StartAsync();

        string[] rejected = await cluster.PutAsync("local", Service("shop", 80, $"{Own}target_port = {port}") + Node("shop-1", Second));

        rejected.Should().HaveCount(rejections).And.NotContain(text => !text.Contains("belongs to service 'default'"));
    }

    [Fact]
    public async Task Service_MovedToThePortOfANeighbour_KeepsItsPort()
    {
        await using TenantCluster cluster = await StartWithBlogAsync();
        (await cluster.PutAsync("plain", Shop(9001))).Should().BeEmpty();

        (await cluster.PutAsync("plain", Shop(9000))).Should().ContainSingle().Which.Should().StartWith("services.shop.target_port");

        cluster.State.FindService("shop")!.Definition.TargetPort.Should().Be(9001);
    }

    [Fact]
    public async Task DirectService_OnTheSameNodeAndPort_IsAccepted()
    {
        await using TenantCluster cluster = await StartWithBlogAsync();

        (await cluster.PutAsync("plain", Service("shop", 9000, Own + "forwarding = 'l3'") + Node("shop-1", Server))).Should().BeEmpty();
    }

    [Fact]
    public async Task NodeFromDns_AtTheServerOfAnotherOwner_IsLeftOut()
    {
        await using TenantCluster cluster = await StartWithBlogAsync();
        cluster.Dns.Set("web.example", Server, "10.98.5.2");
        (await cluster.PutAsync("local", Service("shop", 9000, Own) + cluster.Source("web"))).Should().BeEmpty();

        await cluster.FollowAsync();

        cluster.State.Nodes.Values.Where(node => node.Group == "shop").Select(node => $"{node.Place!.Address}").Should().Equal("10.98.5.2");
    }

    [Fact]
    public async Task Target_FromBeforeTheUpgrade_IsNamedAndStays()
    {
        await using TenantCluster cluster = await StartWithBlogAsync(StateVersions.SafeDefaults - 1);
        cluster.Api.Facts.CatchUp.Publish(cluster.Api.Store.AppliedIndex);
        (await cluster.PutAsync("plain", Shop(9000))).Should().BeEmpty();
        (await cluster.SendAsync("operator", "GET", "status"))["warnings"].Should().Contain("'shop-1' at 10.98.5.1:9000");

        cluster.Api.Replica.Apply(new RaiseStateVersion(StateVersions.SafeDefaults));

        (await cluster.PutAsync("plain", Shop(9000, "hash = 'source'", "weight = 5"))).Should().BeEmpty();
        cluster.State.FindNode("shop-1")!.Weight.Should().Be(5);
    }

    private static string Shop(int target, string ofService = "", string ofNode = "") =>
        Service("shop", 80, $"{Own}target_port = {target}\n{ofService}") + Node("shop-1", Server, ofNode);

    private static async Task<TenantCluster> StartWithBlogAsync(uint version = ClusterState.StateVersionMax)
    {
        TenantCluster cluster = await StartAsync(version);
        string blog = Service("blog", 80, "addresses = ['10.98.9.1']\ntarget_port = 9000") + Node("blog-1", Server);
        (await cluster.PutAsync("blog", blog, "blog")).Should().BeEmpty();
        return cluster;
    }
}
