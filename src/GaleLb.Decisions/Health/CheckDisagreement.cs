namespace GaleLb.Decisions.Health;

/// <summary>The check of a service on a node has had another result on one replica than in the cluster for a while.</summary>
/// <param name="Replica">The address of the replica.</param>
/// <param name="Fails">Whether the check fails on this replica; otherwise it passes there.</param>
/// <param name="Detail">What the failing checks found when the disagreement began.</param>
public sealed record CheckDisagreement(string Replica, string Service, string Node, bool Fails, string Detail);
