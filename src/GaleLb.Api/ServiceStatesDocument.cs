namespace GaleLb.Api;

/// <summary>The state of every service, the worst first.</summary>
[MayLack(nameof(TableDigest))]
public sealed record ServiceStatesDocument : AnswerDocument
{
    public IReadOnlyList<ServiceSummaryDocument> Services { get; set; } = [];

    /// <summary>The nodes that are down only because they are not the primary.</summary>
    public IReadOnlyList<string> Standbys { get; set; } = [];
}

public sealed record ServiceSummaryDocument
{
    public string Name { get; set; } = "";

    /// <summary>
    /// The first that applies. down: no node gets connections, or no replica answers for its addresses. failing: it has a finding, also
    /// one about an address. degraded: a node has failed, or backup nodes are in use. draining: a node is drained. checking: the first
    /// results of checks are awaited.
    /// </summary>
    [OneOf("down", "failing", "degraded", "draining", "checking", "healthy")]
    public string State { get; set; } = "";

    /// <summary>The number of its nodes, with those that it lists and that do not exist.</summary>
    public int Nodes { get; set; }

    /// <summary>The nodes that get new connections and have not failed.</summary>
    public int Active { get; set; }

    /// <summary>The nodes that are not needed now, or that have another role than the check asks for.</summary>
    public int Standby { get; set; }
    public int Failed { get; set; }
    public int Draining { get; set; }

    /// <summary>The number of the status's findings that are about this service.</summary>
    public int Findings { get; set; }

    /// <summary>The number of its addresses for which no replica within reach answers.</summary>
    public int UnservedAddresses { get; set; }
}
