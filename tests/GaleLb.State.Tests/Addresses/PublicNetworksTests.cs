using System.Net;
using GaleLb.Decisions.Leases;
using GaleLb.State.Addresses;
using GaleLb.State.Log;

namespace GaleLb.State.Tests.Addresses;

public sealed class PublicNetworksTests
{
    [Theory]
    [InlineData("10.0.1.1", "first")]
    [InlineData("10.0.20.1", "lost")]
    [InlineData("fd20::1", "second")]
    [InlineData("192.0.2.1", "first")]
    public void InterfaceOf_Address_IsTheSmallestSubnetThenOneWithALinkThenTheFirst(string address, string expected)
    {
        PublicNetworks networks = new(
        [
            Network("first", "10.0.0.0/8"), Network("lost", "10.0.20.0/24", "fd20::/64") with { HasLink = false },
            Network("second", "fd20::/64"), Network("third", "fd20::/64"),
        ]);

        networks.InterfaceOf(IPAddress.Parse(address)).Interface.Should().Be(expected);
    }

    /// <summary>The first replica has two interfaces, the second and third have one, and the fourth reports none.</summary>
    [Theory]
    [InlineData("10.0.10.1", new[] { 1, 4 })]
    [InlineData("10.0.20.1", new[] { 1, 2 })]
    [InlineData("10.0.30.1", new[] { 1, 2, 3, 4 })]
    public void Serves_Address_IsBoundOnlyByAReplicaWithSeveralInterfaces(string address, int[] expected)
    {
        ClusterNetworks networks = ClusterNetworks.None.With(
        [
            new(new MemberId(1), new([Network("a", "10.0.10.0/24"), Network("b", "10.0.20.0/24")])),
            new(new MemberId(2), new([Network("a", "10.0.20.0/24")])), new(new MemberId(3), new([Network("a", "10.0.30.0/24")])),
        ]);

        Enumerable.Range(1, 4).Where(n => networks.Serves(new MemberId((ulong)n), IPAddress.Parse(address))).Should().Equal(expected);
    }

    [Fact]
    public void InterfaceOf_ReplicaThatReportsNone_IsNull() =>
        ClusterNetworks.None.InterfaceOf(new MemberId(1), IPAddress.Parse("10.0.0.1")).Should().BeNull();

    internal static PublicNetwork Network(string name, params string[] subnets) =>
        new(name, HasLink: true, [.. subnets.Select(subnet => IPNetwork.Parse(subnet))]);
}
