using GaleLb.Rpc.V1;

namespace GaleLb.LoadBalancer.Nodes.Heartbeats;

/// <summary>
/// Carries <see cref="HeartbeatFacts"/> in an observation. The facts that release 0.4.0 knows have fields of their own there, and all
/// others are in the field <c>facts</c>. So a new fact changes nothing here.
/// </summary>
internal static class ObservedFacts
{
    /// <summary>Moves the facts into the observation, which then owns the message.</summary>
    public static void Put(HeartbeatObservation observation, HeartbeatRequest facts)
    {
        if (facts.HasLoad)
            observation.Load = facts.Load;
        if (facts.HasChecksIndex)
            observation.ChecksIndex = facts.ChecksIndex;
        if (facts.HasMayBeOtherRole)
            observation.MayBeOtherRole = facts.MayBeOtherRole;
        observation.RunsTrials = facts.Trials is not null;
        if (facts.Trials is { } trials)
            observation.PassedTrials.Add(trials.Passed);
        observation.Draining.Add(facts.Draining);
        observation.Logins.Add(facts.Logins);

        facts.ClearLoad();
        facts.ClearChecksIndex();
        facts.ClearMayBeOtherRole();
        facts.Trials = null;
        facts.Draining.Clear();
        facts.Logins.Clear();
        observation.Facts = facts.CalculateSize() > 0 ? facts : null;
    }

    /// <summary>Returns all facts of an observation in one message.</summary>
    public static HeartbeatRequest Of(HeartbeatObservation observation)
    {
        HeartbeatRequest facts = observation.Facts?.Clone() ?? new();
        if (observation.HasLoad)
            facts.Load = observation.Load;
        if (observation.HasChecksIndex)
            facts.ChecksIndex = observation.ChecksIndex;
        if (observation.HasMayBeOtherRole)
            facts.MayBeOtherRole = observation.MayBeOtherRole;
        if (observation.RunsTrials)
            facts.Trials = new TrialResults { Passed = { observation.PassedTrials } };
        facts.Draining.Add(observation.Draining);
        facts.Logins.Add(observation.Logins);
        return facts;
    }
}
