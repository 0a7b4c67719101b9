using GaleLb.LoadBalancer.Tests.Support;

namespace GaleLb.LoadBalancer.Tests.Rest.Guards;

public sealed class GroupHostTests
{
    private const string Host = "[[nodes]]\nname = 'db'\nhost = 'db1'\n";

    [Fact]
    public async Task Put_Host_IsOnlyForTheOperator()
    {
        await using TenantCluster cluster = await TenantCluster.StartAsync();

        (await cluster.SendAsync("local", "PUT", "groups/shop", Host)).Being(422)["field"].Should().Be("nodes.db.host");

        cluster.State.Sources.Should().BeEmpty();
        (await cluster.PutAsync("operator", Host)).Should().BeEmpty();
        cluster.State.Sources.Should().ContainSingle(source => source.IsHost);
    }
}
