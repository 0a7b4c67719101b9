using System.Collections.Immutable;
using System.IO.Compression;
using GaleLb.State.Snapshots;

namespace GaleLb.State.Commands;

/// <summary>Replaces the services, nodes, pools, bans, blocks and hash seed of the cluster with those of a backup.</summary>
/// <param name="Deflated">A snapshot of the state, compressed with Deflate. An entry is never split, and messages have a limit.</param>
/// <param name="Force">Also restores into a cluster that is in use.</param>
public sealed record RestoreState(ImmutableArray<byte> Deflated, bool Force) : Command(CommandKind.RestoreState)
{
    /// <summary>Of the snapshot before it is compressed, and of the file that a replica accepts for it.</summary>
    public const int InflatedBytesMax = 256 << 20;

    /// <summary>What operators do with a backup that does not fit into an entry.</summary>
    public const string TooLarge =
        "the state is too large for one log entry, so it cannot be restored into a running cluster; stop the replicas and use "
        + "`gale-lb --config FILE --restore BACKUP`";

    /// <summary>
    /// All members, if the restore changes the baseline (<see cref="Backups.FileAddresses.BaselineAfter"/>); otherwise null. Their files
    /// stay acceptable for them.
    /// </summary>
    public ImmutableArray<MemberDigest>? Members { get; init; }

    public override CommandKind Kind => Members is null ? CommandKind.RestoreState : CommandKind.RestoreMovedState;

    internal override Command WithoutCircumstances() => this with { Members = null };

    public static int DeflatedBytesMaxIn(uint stateVersion) =>
        stateVersion < StateVersions.SizeLimits ? EntrySize.FormerBytesMax : (int)StateSize.OwnerBytesMax;

    /// <summary>Whether a running cluster with a state version can restore a backup whose file has <paramref name="fileBytes"/>.</summary>
    public static bool Fits(ClusterState saved, int fileBytes, uint stateVersion)
    {
        int deflatedMax = DeflatedBytesMaxIn(stateVersion);
        return fileBytes <= InflatedBytesMax && (fileBytes < deflatedMax / 2 || Of(saved, force: false).Deflated.Length <= deflatedMax);
    }

    /// <summary>Leaves out the history of the state, which is about the log of another cluster.</summary>
    public static RestoreState Of(ClusterState saved, bool force)
    {
        using MemoryStream deflated = new();
        using (DeflateStream deflating = new(deflated, CompressionLevel.Optimal, leaveOpen: true))
            deflating.Write(StateSnapshotCodec.Encode(saved with { Events = [], AnswerKeys = [] }));
        return new RestoreState([.. deflated.ToArray()], force);
    }

    /// <exception cref="InvalidDataException">The command does not contain a state.</exception>
    /// <exception cref="UnsupportedStateVersionException">The state has a later version than this program supports.</exception>
    internal ClusterState Read()
    {
        using DeflateStream inflating = new(new MemoryStream([.. Deflated]), CompressionMode.Decompress);
        using MemoryStream snapshot = new();
        byte[] part = new byte[1 << 16];
        for (int length; (length = inflating.Read(part)) > 0;)
        {
            if (snapshot.Length + length > InflatedBytesMax)
                throw new InvalidDataException($"a state of at most {InflatedBytesMax} bytes expected");
            snapshot.Write(part, 0, length);
        }

        return StateSnapshotCodec.Decode(snapshot.GetBuffer().AsSpan(0, (int)snapshot.Length));
    }
}
