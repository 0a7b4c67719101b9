using System.Collections.Immutable;
using GaleLb.DataPlane.Netlink;

namespace GaleLb.DataPlane.Kernel;

/// <content>The interfaces on which packets arrive.</content>
public sealed partial class KernelDataPlane
{
    private static Link FindLink(NetworkSnapshot network, string name, string side) =>
        network.Find(name) ?? throw new DataPlaneException(
            $"the {side} interface \"{name}\" does not exist; expected one of: "
            + $"{string.Join(", ", network.Links.Select(l => l.Name).Order(StringComparer.Ordinal))}");

    private static ImmutableArray<Link> FindPublicLinks(NetworkSnapshot network, DataPlaneOptions options)
    {
        ImmutableArray<Link> links = [.. options.PublicInterfaces.Select(name => FindLink(network, name, "public"))];
        if (links.FirstOrDefault(link => link.IsHeaderless) is { } headerless)
        {
            throw new DataPlaneException(
                $"the public interface \"{headerless.Name}\" has no Ethernet headers (WireGuard, TUN): only the private one may be such "
                + "an interface");
        }

        return links;
    }
}
