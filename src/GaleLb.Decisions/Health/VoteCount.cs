using GaleLb.State;

namespace GaleLb.Decisions.Health;

/// <summary>What a count of the votes about a static node depends on, besides these votes.</summary>
/// <param name="ChecksIndex">The result of <see cref="ClusterState.FindChecksIndex"/>.</param>
/// <param name="Quorum">The number of replicas whose results are needed.</param>
/// <param name="Since">Earlier results do not count: their replica may be lost.</param>
internal readonly record struct VoteCount(
    ClusterState State, ulong ChecksIndex, int Quorum, TimeSpan Since, TimeSpan Now, MajorityNodes MajorityNodes);
