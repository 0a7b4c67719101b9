using System.Net;
using GaleLb.Rpc.V1;
using GaleLb.State.Addresses;

namespace GaleLb.LoadBalancer.Addresses;

/// <summary>The public interfaces of a replica in its lease requests and its introduction.</summary>
internal static class NetworksCodec
{
    public static IEnumerable<PublicLink> Write(PublicNetworks? networks) => networks is null ? [] : networks.Interfaces.Select(
        network => new PublicLink
        {
            Name = network.Interface,
            HasLink = network.HasLink,
            Subnets = { network.Subnets.Select(subnet => subnet.ToString()) },
        });

    /// <summary>Returns null if there are none. A subnet that cannot be read contains no address.</summary>
    public static PublicNetworks? Read(IReadOnlyCollection<PublicLink> links) => links.Count == 0
        ? null
        : new([.. links.Select(link => new PublicNetwork(link.Name, link.HasLink, [.. link.Subnets.SelectMany(ReadSubnet)]))]);

    private static IPNetwork[] ReadSubnet(string text) => IPNetwork.TryParse(text, out IPNetwork subnet) ? [subnet] : [];
}
