namespace GaleLb.LoadBalancer.FindingModel;

/// <summary>The values are part of the protocol between replicas.</summary>
internal enum Severity
{
    /// <summary>It may be meant that way.</summary>
    Note = 1,

    /// <summary>Clients are served, but an operator should act.</summary>
    Risk = 2,

    /// <summary>Some clients fail.</summary>
    Outage = 3,
}

internal enum FindingScope
{
    /// <summary>It is about the replica that reports it.</summary>
    Replica,

    /// <summary>It is about the cluster, and any replica can notice it.</summary>
    Cluster,

    /// <summary>It is about the cluster, and the leader knows best. A replica shows its own view only without that of a leader.</summary>
    Leader,
}

/// <summary>What all findings with one code share.</summary>
/// <param name="Meaning">A row of docs/reference/findings.md.</param>
internal sealed record FindingKind(string Code, Severity Severity, FindingScope Scope, string Meaning)
{
    /// <summary>How long it must last, because starts and changes take several steps.</summary>
    public TimeSpan After { get; init; }

    /// <summary>Follows the message; empty if the messages have their own remedies.</summary>
    public string Remedy { get; init; } = "";

    /// <inheritdoc cref="Finding.IsBeyondChecks"/>
    public bool IsBeyondChecks { get; init; }
}
