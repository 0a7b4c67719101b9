using GaleLb.Consensus;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Peers;

/// <summary>What an introduction says about the log of its sender.</summary>
internal static class IntroducedLog
{
    public static LogEnd End(this Introduction theirs) => new(new LogIndex(theirs.LastIndex), new Term(theirs.LastTerm));

    public static LogMark Committed(this Introduction theirs) =>
        new(new LogIndex(theirs.CommittedIndex), new Term(theirs.CommittedTerm), theirs.CommittedDigest);

    /// <summary>Whether the sender's log is newer than this replica's, or it has applied more entries than this log has.</summary>
    public static bool IsAheadOf(this Introduction theirs, ReplicaStatus own) =>
        theirs.End().IsNewerThan(own.End) || theirs.AppliedIndex > own.LastIndex.Value;

    public static bool HasMember(this Introduction theirs, MemberId id) => theirs.Members.Any(member => member.MemberId == id.Value);

    /// <summary>Whether the sender may know changes of this replica's cluster that this replica has missed.</summary>
    public static bool KnowsMoreThan(this Introduction theirs, ReplicaStatus own) => theirs.IsAheadOf(own) && theirs.HasMember(own.Self);

    /// <summary>The sender's cluster, also if it has not applied its log yet; zero if it is unknown.</summary>
    public static ulong NamedCluster(this Introduction theirs) => theirs.ClusterId != 0 ? theirs.ClusterId : theirs.LoggedClusterId;
}
