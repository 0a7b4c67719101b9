using GaleLb.State.Log;

namespace GaleLb.Consensus;

/// <summary>The part of <see cref="IReplica"/> that says whether this replica leads, and hands the leadership over.</summary>
public interface ILeadership : IStatusSource
{
    /// <summary>Whether this replica is the leader. Cheaper than <see cref="IStatusSource.Status"/>.</summary>
    bool IsLeading { get; }

    /// <summary>Returns true when another member is the leader, and false after an election timeout.</summary>
    Task<bool> TransferLeadershipAsync(MemberId to, CancellationToken cancellation);
}
