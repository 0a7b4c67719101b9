namespace GaleLb.Decisions.Health;

/// <summary>What only the leader knows of a node's process, for the answer to its heartbeats.</summary>
/// <param name="Passes">Passed checks in a row.</param>
/// <param name="Refusal">Why its heartbeats are not accepted; null if they are.</param>
/// <param name="Notice">Something that its operator should know; null for nothing.</param>
public readonly record struct HeartbeatVerdict(int Passes, string? Refusal = null, string? Notice = null);
