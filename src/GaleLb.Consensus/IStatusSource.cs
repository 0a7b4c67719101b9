namespace GaleLb.Consensus;

/// <summary>The part of <see cref="IReplica"/> for those that only read its role, members and progress.</summary>
public interface IStatusSource
{
    /// <summary>A snapshot of role, term, indexes, membership and progress, at most one event old.</summary>
    ReplicaStatus Status { get; }
}
