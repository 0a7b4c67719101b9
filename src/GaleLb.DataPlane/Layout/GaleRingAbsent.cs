using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Layout;

public partial struct GaleRingAbsent
{
    public static GaleRingAbsent Of(ReadOnlySpan<NodeIndex> ring)
    {
        GaleRingAbsent absent = default;
        Span<ulong> words = absent.Nodes;
        words.Fill(ulong.MaxValue);
        foreach (NodeIndex node in ring)
            words[node.Value >> 6] &= ~(1ul << (node.Value & 63));
        return absent;
    }
}
