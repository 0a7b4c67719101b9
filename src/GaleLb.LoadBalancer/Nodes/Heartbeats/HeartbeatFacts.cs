using GaleLb.Decisions.Health;
using GaleLb.Rpc;
using GaleLb.Rpc.V1;
using GaleLb.State;

namespace GaleLb.LoadBalancer.Nodes.Heartbeats;

/// <summary>
/// Converts the optional facts of a heartbeat, both for the way from a node and for the way from a follower to the leader. CONTRIBUTING.md
/// has the recipe for a new fact.
/// </summary>
internal static class HeartbeatFacts
{
    /// <summary>Returns the heartbeat with the facts of a message. Senders of earlier releases leave some of them out.</summary>
    public static Heartbeat Read(Heartbeat heartbeat, HeartbeatRequest facts, ClusterState state) => heartbeat with
    {
        Load = facts.HasLoad ? facts.Load : null,
        Draining = heartbeat.NotServing.IsEmpty ? [] : [.. heartbeat.NotServing.Intersect(facts.Draining)],
        ChecksIndex = facts.HasChecksIndex ? facts.ChecksIndex : null,
        PassedTrials = facts.Trials is { } trials ? [.. trials.Passed] : null,
        Logins = LoginMessages.Read(facts.Logins, state),
        MayBeOtherRole = facts.HasMayBeOtherRole ? facts.MayBeOtherRole : null,
    };

    /// <summary>
    /// Reads the message of a node, and keeps only the trials of known services. The leader takes the list of a follower as it is.
    /// </summary>
    public static Heartbeat ReadFromNode(Heartbeat heartbeat, HeartbeatRequest request, ClusterState state)
    {
        Heartbeat read = Read(heartbeat, request, state);
        return read.PassedTrials is { IsEmpty: false } passed
            ? read with { PassedTrials = [.. passed.Where(state.Services.ContainsKey).Distinct()] }
            : read;
    }

    /// <summary>Returns a message that has only the facts which <see cref="Read"/> reads.</summary>
    public static HeartbeatRequest Write(Heartbeat heartbeat)
    {
        HeartbeatRequest facts = new()
        {
            Draining = { heartbeat.Draining },
            Trials = heartbeat.PassedTrials is { } passed ? new TrialResults { Passed = { passed } } : null,
            Logins = { heartbeat.Logins.Select(LoginMessages.Write) },
        };
        if (heartbeat.Load is { } load)
            facts.Load = load;
        if (heartbeat.ChecksIndex is { } checksIndex)
            facts.ChecksIndex = checksIndex;
        if (heartbeat.MayBeOtherRole is { } mayBeOtherRole)
            facts.MayBeOtherRole = mayBeOtherRole;
        return facts;
    }
}
