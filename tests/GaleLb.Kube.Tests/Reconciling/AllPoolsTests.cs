using GaleLb.Api;

namespace GaleLb.Kube.Tests.Reconciling;

public sealed class AllPoolsTests
{
    [Fact]
    public async Task Claims_WithAStar_NameTheDefinedPoolsWithTheNarrowestFirst()
    {
        using ReconcilerFixture fixture = new();
        fixture.Cluster.Options = fixture.Cluster.Options with { Pools = ["*"] };
        fixture.Balancer.Pools = [Pool("b"), Pool("a"), Pool("default"), Pool("z") with { Namespaces = ["n"] }, new() { Name = "removed" }];
        fixture.Restart();

        await fixture.ServeAsync();

        fixture.Balancer.AskedPools.Should().Equal("z", "default", "a", "b");

        static PoolDocument Pool(string name) => new() { Name = name, Addresses = ["203.0.113.0/24"] };
    }
}
