using System.Text;
using GaleLb.Configuration.Options;
using GaleLb.Configuration.Writing;

namespace GaleLb.Configuration.Tests;

public sealed class PoolSectionsTests
{
    private const string Own = """
        [private_interface]
        net_interface_private = "priv"
        [public_interface]
        net_interface_public = "pub"
        [load_balancer_quorum]
        addresses = [{ ip = "10.0.1.1", port = 9090 }]
        [data_plane]
        source_addresses = ["10.0.2.1"]
        [[nodes]]
        name = "db"
        ip = "10.0.3.1"
        [[pools]]
        name = "first"
        addresses = ["192.0.2.0/24"]
        [[pools]]

        """;

    [Theory]
    [InlineData("name = 'b'", "f:15:*: pools[1].addresses: is missing; expected a list of addresses, ranges and prefixes*")]
    [InlineData("name = 'b'\naddresses = []", "f:17:13: pools[1].addresses: *is empty*")]
    [InlineData("name = 'a,b'\naddresses = ['10.9.0.1']", "f:16:8: pools[1].name: \"a,b\" is not one*")]
    [InlineData("name = 'first'\naddresses = ['10.9.0.1']", "f:16:8: pools[1].name: *already the name of the pool on line 13*")]
    [InlineData("name = 'b'\naddresses = ['10.9.0.1-50']", "f:17:14: pools[1].addresses[0]: \"10.9.0.1-50\" is not one; expected an*")]
    [InlineData("name = 'b'\naddresses = ['10.9.0.1/24']", "*addresses[0]: \"10.9.0.1/24\" has bits set beyond its prefix length*")]
    [InlineData("name = 'b'\naddresses = ['10.9.0.1', '192.0.2.9']", "f:17:26: *[1]: 192.0.2.9 overlaps 192.0.2.0/24 of pool 'first'*")]
    [InlineData("name = 'b'\naddresses = ['10.9.0.9', '10.9.0.0/24']", "*[1]: 10.9.0.0/24 overlaps 10.9.0.9 of pool 'b'*")]
    [InlineData("name = 'b'\naddresses = ['10.0.1.0/24']", "*[0]: 10.0.1.1 is a replica's own address (load_balancer_quorum.addresses)*")]
    [InlineData("name = 'b'\naddresses = ['10.0.2.0/24']", "*[0]: 10.0.2.1 is a source address (data_plane.source_addresses)*")]
    [InlineData("name = 'b'\naddresses = ['10.9.0.1']\nnamespaces = ['team-*']", "f:18:15: pools[1].namespaces[0]: *expected a namespace*")]
    [InlineData("name = 'b'\naddresses = ['10.9.0.1']\nauto_assign = 'no'", "f:18:15: pools[1].auto_assign: *true or false*")]
    public void Read_AWrongPool_GivesOneError(string pool, string error) =>
        Read(pool).Errors.Should().ContainSingle().Which.ToString().Should().Match(error);

    [Fact]
    public void Read_TooManyNamespaces_GivesOneError() =>
        Read($"name = 'b'\naddresses = ['10.9.0.1']\nnamespaces = ['{string.Join("', '", Enumerable.Range(0, 257))}']").Errors.Should()
            .ContainSingle().Which.Detail.Should().Be("has 257 items; expected at most 256");

    [Fact]
    public void Read_APoolWithANode_IsValidWithAWarning()
    {
        ConfigurationResult<LoadBalancerOptions> file = Read("name = 'b'\naddresses = ['10.0.3.1 - 10.0.3.9']");

        file.Options!.Pools.Select(pool => $"{pool.Name} {pool.Ranges.Single()}").Should()
            .Equal("first 192.0.2.0/24", "b 10.0.3.1-10.0.3.9");
        file.Warnings.Should().ContainSingle(warning => warning.Key == "pools[1].addresses[0]").Which.Detail.Should()
            .StartWith("10.0.3.1 is the address of node \"db\", so it is never assigned");
    }

    [Fact]
    public void Export_Pools_HasOnlyTheKeysThatAreSet()
    {
        const string keys = "name = 'b'\naddresses = ['10.9.0.1-10.9.0.3', '2001:db8::1']\nauto_assign = false\nnamespaces = ['y', 'x']";

        Read(keys).Options!.Pools.SelectMany(pool => SettingsEntries.Of(pool).Keys).Select(key => $"{key.Key} = {key.Value}").Should()
            .Equal(
                """addresses = ["192.0.2.0/24"]""", """addresses = ["10.9.0.1-10.9.0.3", "2001:db8::1"]""", "auto_assign = false",
                """namespaces = ["y", "x"]""");
    }

    private static ConfigurationResult<LoadBalancerOptions> Read(string pool) =>
        ConfigurationFile.ReadLoadBalancer("f", Encoding.UTF8.GetBytes(Own + pool));
}
