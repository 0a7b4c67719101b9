namespace GaleLb.Configuration.Options;

public enum RecordOutput : byte
{
    /// <summary>The journal if standard output leads there, otherwise standard output.</summary>
    Auto = 0,
    Journal = 1,

    /// <summary>Standard output has only records. The replica's messages go to standard error.</summary>
    StandardOutput = 2,
    None = 3,
}

public enum RecordFormat : byte
{
    Text = 0,
    Json = 1,
}

/// <summary>What this replica does with the records of connections: the section [connection_log].</summary>
public sealed record ConnectionLogOptions
{
    public RecordOutput Output { get; init; }

    public RecordFormat Format { get; init; }

    /// <summary>How many records stay in memory, for queries and while the output is blocked.</summary>
    public int RecentRecords { get; init; } = 100_000;
}
