using System.Buffers.Binary;
using System.Text;
using GaleLb.DataPlane.Native;
using static GaleLb.DataPlane.Netlink.NetlinkAttributes;

namespace GaleLb.DataPlane.Netlink;

/// <summary>A TC filter with a program. Unlike the name of the program, that of the filter can be read without CAP_SYS_ADMIN.</summary>
internal sealed record BpfFilter(uint Priority, string Name)
{
    private const int HeadSize = 20, Kind = 1, Options = 2, BpfName = 7; // struct tcmsg, TCA_KIND, TCA_OPTIONS, TCA_BPF_NAME

    public bool IsOfGaleLb => Name.StartsWith("gale_", StringComparison.Ordinal);

    public static List<BpfFilter> Read(TcHook hook, NetlinkSocket netlink)
    {
        List<BpfFilter> filters = [];
        uint parent = hook.Point == TcAttachPoint.Ingress ? NetlinkRequests.ClsactIngress : NetlinkRequests.ClsactEgress;
        netlink.Request(
            NetlinkRequests.DumpFilters(hook.Ifindex, parent),
            (in NetlinkMessage m) =>
            {
                bool isBpf = m.Type == NetlinkType.NewFilter && Find(m.Payload[HeadSize..], Kind).StartsWith("bpf"u8);
                if (isBpf && Find(Find(m.Payload[HeadSize..], Options), BpfName) is [.. var name, 0])
                    filters.Add(new BpfFilter(BinaryPrimitives.ReadUInt16LittleEndian(m.Payload[18..]), Encoding.UTF8.GetString(name)));
            },
            $"list the filters of interface {hook.Ifindex}");
        return filters;
    }
}
