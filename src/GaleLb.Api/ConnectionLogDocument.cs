namespace GaleLb.Api;

/// <summary>The newest records of connections that match a query, from the memory of all replicas.</summary>
public sealed record ConnectionLogDocument
{
    public const int RecordsMax = 5000;

    /// <summary>In the order in which the connections have ended.</summary>
    public IReadOnlyList<ConnectionRecordDocument> Records { get; set; } = [];

    /// <summary>The number of older records that match too, but exceed the limit.</summary>
    public long Omitted { get; set; }

    /// <summary>The value of the parameter after with which any replica returns only records that are new since this response.</summary>
    public string Cursor { get; set; } = "";
    public IReadOnlyList<ReplicaRecordsDocument> Replicas { get; set; } = [];

    /// <summary>Says that none of the requested services logs its connections; null if one does.</summary>
    public string? Note { get; set; }
}

/// <summary>A connection or UDP flow that is over, or a refused attempt. Addresses have the form IP:PORT.</summary>
public sealed record ConnectionRecordDocument
{
    public DateTimeOffset Start { get; set; }

    /// <summary>From 48 days on, this is a lower bound: the connection may have begun before the given start.</summary>
    public long DurationMs { get; set; }
    public string Protocol { get; set; } = "";
    public string Client { get; set; } = "";

    /// <summary>Null if the replica no longer knows the name.</summary>
    public string? Service { get; set; }
    public string ServiceAddress { get; set; } = "";

    /// <summary>Null if no node was chosen, or the replica no longer knows its name.</summary>
    public string? Node { get; set; }
    public string? NodeAddress { get; set; }

    /// <summary>The source that the node saw; null if no node was chosen.</summary>
    public string? Source { get; set; }

    /// <summary>How it has ended, such as client_closed, idle_timeout or refused.</summary>
    public string End { get; set; } = "";

    /// <summary>Why GaleLB has ended or refused it, such as node_failed; otherwise null.</summary>
    public string? Reason { get; set; }

    /// <summary>The address of the replica that has the record.</summary>
    public string Replica { get; set; } = "";
}

/// <summary>How complete the records of one replica are.</summary>
public sealed record ReplicaRecordsDocument
{
    public string Id { get; set; } = "";
    public string Address { get; set; } = "";

    /// <summary>Why it gave no answer; null if it did.</summary>
    public string? Missing { get; set; }

    /// <summary>The time from which it has records in memory; null if it gave no answer.</summary>
    public DateTimeOffset? Since { get; set; }

    /// <summary>The records of all services that its kernel has lost, since the packet programs were first attached.</summary>
    public long Lost { get; set; }

    /// <summary>The records of all services that have left its memory unseen since the cursor.</summary>
    public long Expired { get; set; }
}
