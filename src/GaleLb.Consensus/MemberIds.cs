using System.Buffers.Binary;
using DotNext.Net.Cluster;
using GaleLb.State.Log;

namespace GaleLb.Consensus;

/// <summary>
/// Converts member ids. DotNext would derive an id from the member's address, so that a replica with a new disk could vote twice in a term.
/// GaleLB uses the id of the data directory.
/// </summary>
internal static class MemberIds
{
    public static ClusterMemberId ToClusterId(this MemberId id)
    {
        Span<byte> bytes = stackalloc byte[ClusterMemberId.Size];
        bytes.Clear();
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, id.Value);
        return new ClusterMemberId(bytes);
    }

    public static MemberId ToMemberId(this in ClusterMemberId id)
    {
        Span<byte> bytes = stackalloc byte[ClusterMemberId.Size];
        id.Format(bytes);
        return new MemberId(BinaryPrimitives.ReadUInt64LittleEndian(bytes));
    }
}
