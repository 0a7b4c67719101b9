using DotNext.Net.Cluster;
using GaleLb.Consensus.Wire;
using GaleLb.State.Log;

namespace GaleLb.Consensus;

/// <content>Sends a snapshot to a member that lacks compacted entries.</content>
internal sealed partial class ClusterPeer
{
    public bool IsReceivingSnapshot { get; private set; }

    /// <summary>A single entry can be too large for a slow link, but a snapshot that covers it goes in chunks.</summary>
    private bool PrefersSnapshot(LogIndex previous) => _appendSize.HasLoss && _replica.Log.Snapshot?.Metadata.Index > previous;

    /// <summary>
    /// Sends a snapshot. The member repeats the offset at the end until it has installed the snapshot. Returns the latest term that the
    /// member knows; if it is not that of this leadership, the snapshot is not installed.
    /// </summary>
    private async Task<Term> SendSnapshotAsync(Term leading, Snapshot snapshot, CancellationToken token)
    {
        IsReceivingSnapshot = true;
        try
        {
            ChunkPace pace = new(_replica.Limits.SnapshotChunkBytes, _replica.RequestTimeout / 4);
            long total = snapshot.State.Length;
            for (long offset = 0; offset <= total;)
            {
                ReadOnlyMemory<byte> bytes = snapshot.State.Slice((int)offset, (int)Math.Min(pace.Bytes, total - offset));
                SnapshotChunk chunk = new(_replica.Self, Member.Id, leading, snapshot.Metadata, offset, total, bytes);
                if (!bytes.IsEmpty && offset + bytes.Length == total)
                    chunk = chunk with { EarlierDigests = snapshot.EarlierDigests };
                long sentAt = _replica.Now;
                SnapshotChunkResponse answer = await SendChunkAsync(chunk, token).ConfigureAwait(false);
                if (answer.Term > leading)
                    return answer.Term;
                pace.Record(TimeSpan.FromMilliseconds(_replica.Now - sentAt));
                offset = answer.NextOffset;
            }

            return leading;
        }
        finally
        {
            IsReceivingSnapshot = false;
        }
    }

    /// <summary>Sends a chunk once, and waits for as long as the member answers heartbeats.</summary>
    private async Task<SnapshotChunkResponse> SendChunkAsync(SnapshotChunk chunk, CancellationToken token)
    {
        // An empty chunk follows the real one in the same stream. Its answer says whether that has arrived or was lost.
        SnapshotChunk empty = new(chunk.From, chunk.To, chunk.Term, chunk.Metadata, chunk.Offset, chunk.TotalBytes, default);
        for (SnapshotChunk request = chunk; ; request = empty)
        {
            long sentAt = _replica.Now;
            try
            {
                return await CallAsync<SnapshotChunkResponse>(request, _replica.RequestTimeout, token, isBulk: true).ConfigureAwait(false);
            }
            catch (MemberUnavailableException e) when (IsOnlyLate(e, sentAt))
            {
                // The link is slow, or a message was lost.
            }
        }
    }
}
