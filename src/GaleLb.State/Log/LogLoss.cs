namespace GaleLb.State.Log;

/// <summary>Whether a member has lost entries that it acknowledged (docs/decisions/0009). The values are part of a file format.</summary>
public enum LogLoss : byte
{
    /// <summary>No entries are lost.</summary>
    None = 0,

    /// <summary>The last write is damaged. It may have been acknowledged, or it may never have finished.</summary>
    Possible = 1,

    /// <summary>Entries are lost.</summary>
    Certain = 2,
}
