namespace GaleLb.State.Commands;

/// <summary>
/// Limits the size of log entries. An entry is never split, and one that does not fit into a message to the other replicas would stop the
/// log for good.
/// </summary>
public static class EntrySize
{
    /// <summary>The definitions of one owner, and the file of a replica beside them.</summary>
    public const int BytesMax = (int)StateSize.OwnerBytesMax + (2 << 20);

    /// <summary>The limit of entries before state version <see cref="StateVersions.SizeLimits"/>.</summary>
    public const int FormerBytesMax = 6 << 20;

    /// <summary>Returns why a command does not fit into an entry; null if it does.</summary>
    public static string? FindExcess(Command command)
    {
        int bytes = CommandCodec.EncodeBody(command).Length;
        return bytes > BytesMax
            ? $"the change takes {bytes} bytes in the log; expected at most {BytesMax}. The operator and each group can have "
                + $"{StateSize.OwnerBytesMax >> 20} MiB of definitions; move some to another group"
            : null;
    }
}
