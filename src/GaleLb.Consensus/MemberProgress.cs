using GaleLb.State.Log;

namespace GaleLb.Consensus;

public enum RaftRole : byte
{
    Follower,
    PreCandidate,
    Candidate,
    Leader,
}

/// <summary>A leader's view of one member, or a member's view of itself, for status output.</summary>
public sealed record MemberProgress(MemberId Id, LogIndex Match, LogIndex Next, bool RecentlyActive, bool Snapshotting)
{
    public Handicaps Handicaps { get; init; }
}
