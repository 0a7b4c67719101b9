using System.Buffers.Binary;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Netlink;
using GaleLb.DataPlane.Pins;

namespace GaleLb.DataPlane.Programs;

/// <summary>
/// The clsact qdisc that holds the TC filters of an interface. Adding or removing it interrupts transmission for a moment and
/// loses packets. So the first start adds it in every mode, and it stays until all programs are removed.
/// </summary>
internal static class ClsactQdisc
{
    /// <summary>The prefix of the mark for a qdisc that gale-lb created and must remove. The index of the interface follows.</summary>
    private const string MarkPrefix = "made-clsact-";

    /// <summary>Adds the qdisc if there is none.</summary>
    public static void Make(PinDirectory pins, Link device, Rollback? rollback = null)
    {
        TcHook hook = new(device.Ifindex, TcAttachPoint.Ingress);
        if (!hook.Create())
            return;
        string mark = MarkPrefix + device.Ifindex;
        pins.SetMark(mark);
        rollback?.OnFailure(() =>
        {
            hook.DestroyQdisc();
            pins.ClearMark(mark);
        });
    }

    /// <summary>Removes the qdiscs that gale-lb created, unless somebody else uses them.</summary>
    public static void Remove(PinDirectory pins, NetworkSnapshot network, NetlinkSocket netlink)
    {
        foreach (Link device in network.Links)
        {
            string mark = MarkPrefix + device.Ifindex;
            if (!pins.HasMark(mark) || HasFilters(device, netlink))
                continue;
            new TcHook(device.Ifindex, TcAttachPoint.Ingress).DestroyQdisc();
            pins.ClearMark(mark);
        }
    }

    /// <summary>False if the qdisc ingress is in the place of clsact. The kernel would run a filter for egress at the ingress.</summary>
    public static bool HasEgress(Link device, NetlinkSocket netlink)
    {
        const int HeadSize = 20, Kind = 1; // struct tcmsg, TCA_KIND
        bool isClsact = false;
        netlink.Request(
            NetlinkRequests.DumpQdiscs(),
            (in NetlinkMessage m) =>
            {
                if (m.Payload.Length < HeadSize || BinaryPrimitives.ReadInt32LittleEndian(m.Payload[4..]) != device.Ifindex)
                    return;
                NetlinkAttributes attributes = new(m.Payload[HeadSize..]);
                while (attributes.MoveNext())
                    isClsact |= attributes.Type == Kind && attributes.Value.StartsWith("clsact"u8);
            },
            "list the qdiscs");
        return isClsact;
    }

    private static bool HasFilters(Link device, NetlinkSocket netlink)
    {
        int count = 0;
        foreach (uint parent in new[] { NetlinkRequests.ClsactIngress, NetlinkRequests.ClsactEgress })
        {
            netlink.Request(
                NetlinkRequests.DumpFilters(device.Ifindex, parent),
                (in NetlinkMessage m) => count += m.Type == NetlinkType.NewFilter ? 1 : 0,
                $"list the filters of {device.Name}");
        }

        return count > 0;
    }
}
