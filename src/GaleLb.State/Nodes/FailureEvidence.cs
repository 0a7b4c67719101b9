namespace GaleLb.State.Nodes;

/// <summary>What shows that a node has failed. It determines which guards keep the node.</summary>
public enum FailureEvidence
{
    /// <summary>Heartbeats or answers are missing, which may be a fault of the balancer.</summary>
    Silence,

    /// <summary>The node is silent, and no replica reaches it. A majority reaches a healthy node of its services in the same way.</summary>
    Unreachable,

    /// <summary>The node reports the failure itself, or a majority of the replicas got a wrong answer or a refusal.</summary>
    Answer,
}
