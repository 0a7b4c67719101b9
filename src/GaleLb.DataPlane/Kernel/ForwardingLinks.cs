using System.Collections.Immutable;
using GaleLb.DataPlane.Netlink;

namespace GaleLb.DataPlane.Kernel;

/// <summary>Names the interfaces on which packets arrive, as they were at the start.</summary>
/// <param name="Public">In the order of the options.</param>
internal sealed record ForwardingLinks(ImmutableArray<Link> Public, Link Private)
{
    /// <summary>Why this replica cannot forward in L2 mode; null if it can.</summary>
    public string? L2Obstacle => Private.IsHeaderless
        ? $"forwarding \"l2\" addresses a node by its MAC, and the private interface {Private.Name} has no Ethernet headers "
        + "(WireGuard, TUN); \"l4\" and \"l3\" work there"
        : null;

    /// <summary>Finds the interfaces that the options name.</summary>
    /// <exception cref="DataPlaneException">An interface is missing, or cannot do its job.</exception>
    public static ForwardingLinks Find(NetworkSnapshot network, DataPlaneOptions options)
    {
        ForwardingLinks links = new(FindPublicLinks(network, options), FindLink(network, options.PrivateInterface, "private"));
        if (links.L2Obstacle is { } l2 && !options.L2Services.IsEmpty)
            throw new DataPlaneException($"service {string.Join(", ", options.L2Services)}: {l2}");
        return links;
    }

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
