namespace GaleLb.LoadBalancer.Findings;

/// <summary>A reason why clients fail, or would fail, although the checks pass. All but the message identifies it.</summary>
/// <param name="Code">One of <see cref="FindingCode"/>.</param>
/// <param name="Message">What was seen, the likely cause and the remedy. It does not repeat service, node and replica.</param>
internal sealed record Finding(string Code, string Message)
{
    /// <summary>Empty if the finding is not about one service.</summary>
    public string Service { get; init; } = "";

    /// <summary>Empty if the finding is not about one node.</summary>
    public string Node { get; init; } = "";

    /// <summary>The address, group or kind of work that the finding is about; empty for none.</summary>
    public string Subject { get; init; } = "";

    /// <summary>Whether it holds for the whole cluster, whichever replicas report it.</summary>
    public bool IsOfCluster { get; init; }

    /// <summary>Whether only a probe shows it. It does not apply while any replica reports <see cref="PathState.Refuted"/>.</summary>
    public bool IsOfProbe { get; init; }
}
