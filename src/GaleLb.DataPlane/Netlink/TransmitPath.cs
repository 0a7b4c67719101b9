using GaleLb.DataPlane.Layout;

namespace GaleLb.DataPlane.Netlink;

/// <summary>
/// The device and VLAN tags with which the packet programs send frames of an interface. The programs write one 802.1Q tag,
/// optionally after an 802.1ad tag. Frames with other tags are redirected to the VLAN device, where the kernel adds them.
/// </summary>
/// <param name="Tags">The outermost tag is the first.</param>
internal readonly record struct TransmitPath(Link Device, byte TagCount, VlanTags2 Tags)
{
    /// <param name="find">Finds an interface by its index; returns null if there is none.</param>
    public static TransmitPath Of(Link link, Func<int, Link?> find)
    {
        TransmitPath itself = new(link, 0, default);
        if (link.VlanId == 0 || link.IsServiceVlan || find(link.Parent) is not { } parent)
            return itself;
        Be16 tag = new(link.VlanId);
        if (parent.VlanId == 0)
            return new TransmitPath(parent, 1, new VlanTags2(tag, default));
        return parent.IsServiceVlan && find(parent.Parent) is { VlanId: 0 } trunk
            ? new TransmitPath(trunk, 2, new VlanTags2(new Be16(parent.VlanId), tag))
            : itself;
    }
}
