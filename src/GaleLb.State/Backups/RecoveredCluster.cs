using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Log;
using GaleLb.State.Rules;
using GaleLb.State.Settings;

namespace GaleLb.State.Backups;

/// <summary>
/// The first state and the first members of a cluster that continues the state of a lost one. They are written as a snapshot, not as log
/// entries, and keep the state version: the release that could read the lost cluster can read this one.
/// </summary>
public static class RecoveredCluster
{
    /// <summary>Returns the state at the next index, with an id by which the members of the lost cluster are refused.</summary>
    /// <param name="now">The replicated time, if it is later than that of the state.</param>
    /// <param name="cause">Where the state comes from, for the event.</param>
    public static ClusterState Continue(ClusterState last, ClusterId id, LogTime now, long wallTimeMs, string cause)
    {
        CommandEnvelope times = new(new UnstageSettings()) { LogTime = now, WallTimeMs = wallTimeMs, Origin = "recovery" };
        // The lost replicas may have spent a token for joining.
        Transition transition = new(JoinRules.WithoutJoins(last) with { ClusterId = id }, last.AppliedIndex.Next(), times);
        transition.Record(EventKind.ClusterFounded, id.ToString(), cause);
        return transition.State;
    }

    /// <summary>Returns the state for other replicas: with the settings of their file, and without holders of addresses.</summary>
    public static ClusterState ForFile(ClusterState state, ClusterSettings file) => state with
    {
        Baseline = file,
        Staged = null,
        NodeHealth = file.NodeHealth,
        SettingsLastChange = state.AppliedIndex,
        MemberFiles = state.MemberFiles.Clear(),
        MemberFilesLastChange = LogIndex.Zero,
        EditHistory = EditHistory.Empty,
        Addresses = state.Addresses.Clear(),
        DrainedMembers = [],
    };

    /// <summary>
    /// Returns one voter, and a placeholder for each other address. The placeholders are observers, so that they do not count in the
    /// quorum. An empty replica at such an address joins by itself, and becomes a voter.
    /// </summary>
    public static Membership Members(MemberId self, string ownAddress, IEnumerable<string> addresses, Func<MemberId> newId)
    {
        IEnumerable<string> others = addresses.Where(address => address != ownAddress).Distinct(StringComparer.Ordinal);
        return new(
            others.Select(address => new Member(newId(), address, MemberRole.Observer, Vacant: true))
                .Append(new Member(self, ownAddress, MemberRole.Voter)));
    }
}
