using System.Net;
using GaleLb.Decisions.Leases;
using GaleLb.Decisions.Serving;
using GaleLb.LoadBalancer.Addresses;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State.Addresses;

namespace GaleLb.LoadBalancer.Tests.Addresses;

public sealed class NetworkWarningsTests
{
    [Theory]
    [InlineData(true, "192.0.2.0/24", "")]
    [InlineData(true, "10.20.0.0/24", "")]
    [InlineData(false, null, "")]
    [InlineData(true, null, "vlan20 has no subnet, * for 192.0.2.1; to fix it: `ip route add SUBNET dev vlan20`")]
    public async Task Of_SecondInterface_IsNamedIfAnAddressMayNeedIt(bool hasLink, string? subnet, string expected)
    {
        await using HolderSide side = new();
        ReplicaFitness own = FitnessCodec.Read(
            new() { Fitness = FitnessCodec.Write(ReplicaFitness.Unknown with { Networks = Networks(hasLink, subnet) }) });
        FitnessView view = FitnessView.Empty with { Own = own };

        $"[{string.Concat(NetworkWarnings.Of(view, side.Store.State))}]".Should().Match($"[{expected}]");
    }

    internal static PublicNetworks Networks(bool hasLink, string? subnet = "192.0.2.0/24") =>
        new([new("eth1", HasLink: true, []), new("vlan20", hasLink, subnet is null ? [] : [IPNetwork.Parse(subnet)])]);
}
