using GaleLb.State;
using GaleLb.State.Nodes;

namespace GaleLb.Decisions.Health;

/// <summary>The state that a node gets in answer to a heartbeat. The values are those of the protocol.</summary>
public enum AnsweredState : byte
{
    Probing = 1,
    Routable = 2,
    Draining = 3,
    Blacklisted = 4,
    Down = 5,
    Refused = 6,
}

/// <summary>The answer to a heartbeat. <paramref name="Reason"/> is empty unless there is something to tell a person.</summary>
public sealed record HeartbeatAnswer(AnsweredState State, int Passes, int Fails, long BlacklistedMsLeft, string Reason)
{
    /// <summary>The answer by the replicated state and the leader's <paramref name="verdict"/>, on any replica.</summary>
    /// <param name="logTimeNow">The state's log time plus the time since it was applied.</param>
    public static HeartbeatAnswer Of(ClusterState state, LogTime logTimeNow, string node, HeartbeatVerdict verdict)
    {
        if (verdict.Refusal is { } refusal)
            return new HeartbeatAnswer(AnsweredState.Refused, 0, 0, 0, refusal);
        string reason = verdict.Notice ?? "";
        if (state.FindNode(node) is not { } record)
            return new HeartbeatAnswer(AnsweredState.Probing, verdict.Passes, 0, 0, reason);
        long left = 0;
        if (record.Phase == NodePhase.Blacklisted && state.Blacklist.TryGetValue(node, out BlacklistEntry? entry))
        {
            left = Math.Max(1, entry.Until.Since(logTimeNow));
            reason = entry.Reason;
        }

        return new HeartbeatAnswer((AnsweredState)record.State, verdict.Passes, record.Fails, left, reason);
    }
}
