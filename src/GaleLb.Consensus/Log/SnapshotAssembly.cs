using GaleLb.Consensus.Wire;
using GaleLb.State.Log;

namespace GaleLb.Consensus.Log;

/// <summary>
/// Assembles a snapshot from chunks that arrive in order. Chunks of different senders are not combined, because their bytes can differ.
/// </summary>
internal sealed class SnapshotAssembly(MemberId from, SnapshotMetadata metadata, long totalBytes)
{
    private readonly byte[] _bytes = new byte[totalBytes];

    public SnapshotMetadata Metadata { get; } = metadata;
    public long Received { get; private set; }
    public bool IsComplete => Received == totalBytes;

    public bool IsOf(SnapshotChunk chunk)
    {
        bool endsAtSameEntry = chunk.Metadata.Index == Metadata.Index && chunk.Metadata.Term == Metadata.Term;
        return chunk.From == from && chunk.TotalBytes == totalBytes && endsAtSameEntry;
    }

    /// <summary>Adds a chunk if it starts at the end of the received part. Others are repeated or arrived too early.</summary>
    public void Add(SnapshotChunk chunk)
    {
        if (chunk.Offset != Received)
            return;
        chunk.Bytes.Span.CopyTo(_bytes.AsSpan((int)Received));
        Received += chunk.Bytes.Length;
    }

    public Snapshot Complete() => new(Metadata, _bytes);
}
