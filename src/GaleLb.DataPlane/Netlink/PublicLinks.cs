using System.Collections.Immutable;
using GaleLb.DataPlane.Native;

namespace GaleLb.DataPlane.Netlink;

/// <summary>Rules for the list of public interfaces.</summary>
internal static class PublicLinks
{
    /// <summary>Returns the one that the programs use where any will do.</summary>
    public static Link FirstWorking(ImmutableArray<Link> links) =>
        links.FirstOrDefault(link => link.HasCarrier) ?? links.FirstOrDefault(link => link.IsUp) ?? links[0];

    /// <summary>
    /// Leaves out deleted interfaces, unless none would be left. It asks the kernel, which reports the loss of the filters before that of
    /// the interface.
    /// </summary>
    public static ImmutableArray<Link> WithoutDeleted(ImmutableArray<Link> links) =>
        links.Length > 1 && links.RemoveAll(IsDeleted) is [_, ..] present ? present : links;

    private static unsafe bool IsDeleted(Link link)
    {
        const int NameSize = 16; // IF_NAMESIZE
        byte* name = stackalloc byte[NameSize];
        return LibC.if_indextoname((uint)link.Ifindex, name) is null;
    }
}
