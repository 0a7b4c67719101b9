using System.Net;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;

namespace GaleLb.State.Tests.Nodes;

public sealed class NodeDefinitionTests
{
    private static readonly NodeDefinition Node = new("db", IPAddress.Parse("10.0.0.1"), 0, 100, []);

    [Theory]
    [InlineData("::", "address")]
    [InlineData("ff02::1", "address")]
    [InlineData("255.255.255.255", "address")]
    [InlineData("239.0.0.1", "address")]
    [InlineData("240.0.0.1", null)]
    [InlineData("e000::1", null)]
    public void Check_AnyAddress_AcceptsOnlyThatOfOneHost(string address, string? field) =>
        ((Node with { Address = IPAddress.Parse(address) }).Check()?.Field).Should().Be(field);

    [Fact]
    public void Check_TooManyServices_NamesTheLimit() =>
        (Node with { Services = [.. Enumerable.Range(0, 513).Select(i => $"s{i:d3}")] }).Check()
            .Should().Be(("services", "at most 512 services may be named, not 513"));

    [Theory]
    [InlineData(5, "direct", true)]
    [InlineData(0, "direct", false)]
    [InlineData(5, "later", false)]
    [InlineData(5, null, false)]
    public void FindLimitObstacle_OnlyDirectReturn_RefusesALimitForThatServiceAlone(uint limit, string? service, bool isRefused)
    {
        NodeDefinition node = Node with { MaxConnections = limit, Services = service is null ? [] : [service] };

        string? obstacle = node.FindLimitObstacle([Cluster.Service("direct", 80, "192.0.2.1") with { Forwarding = ForwardingMode.L3 }]);

        (obstacle is not null).Should().Be(isRefused);
    }

    [Fact]
    public void Equals_OneFieldDiffers_IsFalse()
    {
        NodeDefinition?[] others =
        [
            null, Node with { Name = "mx" }, Node with { Address = IPAddress.Loopback }, Node with { Port = 1 }, Node with { Weight = 1 },
            Node with { MaxConnections = 1 }, Node with { Services = ["web"] },
        ];

        others.Where(other => Node.Equals(other)).Should().BeEmpty();
    }

    [Fact]
    public void Check_SecondAddressOfNoHost_IsRefused() =>
        ((Node with { SecondAddress = IPAddress.IPv6Any }).Check()?.Field).Should().Be(SecondReport.Field);

    [Fact]
    public void Describe_AddressWithAZone_EqualsTheStoredOne() =>
        (Node with { Address = IPAddress.Parse("fe80::1%3") }).Describe(instance: 1).Address.Should().Be(IPAddress.Parse("fe80::1"));
}
