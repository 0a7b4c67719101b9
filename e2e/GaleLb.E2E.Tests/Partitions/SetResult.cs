using System.Text.Json.Serialization;

namespace GaleLb.E2E.Tests.Partitions;

/// <summary>The kinds of failures, which the summary counts separately.</summary>
internal enum Breach
{
    /// <summary>A request failed after the promised time, although a balancer could serve.</summary>
    Unserved,

    /// <summary>A replica says that clients are served, while they have failed for the promised time.</summary>
    HealthSaysServed,

    /// <summary>A replica says that clients fail, although it reaches a holder that serves them.</summary>
    HealthSaysFailing,

    /// <summary>The leader or an address moved after the promised time, although clients were served.</summary>
    MovedAgain,

    /// <summary>An address moved, although the links of all balancers have the same fault.</summary>
    MovedInVain,

    /// <summary>The cluster did not reach its first state before or after the set, or it could not be watched.</summary>
    Error,
}

/// <summary>A failure of a set.</summary>
internal sealed record Problem(Breach Kind, string Text);

/// <summary>The verdict on one set, as results.json has it.</summary>
/// <param name="Seen">Null if an error came first.</param>
internal sealed record SetResult([property: JsonIgnore] FaultSet Faults, Observation? Seen, IReadOnlyList<Problem> Problems)
{
    [JsonPropertyOrder(-1)]
    public string Variant => Faults.Variant.Name;

    [JsonPropertyOrder(-1)]
    public string Set => Faults.Name;

    public bool CanServe => Faults.CanServe;

    /// <summary>The seconds until the last failed request began; null if clients still failed at the end.</summary>
    public double? ServedAfter => Seen is { AreClientsServed: true } ? Seen.LastFailure : null;

    public int? Leader => Seen?.Moves[^1].To.Leader;

    /// <summary>The sets that the same cluster has had before.</summary>
    public IReadOnlyList<string> After { get; init; } = [];

    /// <summary>The directory with the logs of a failed set.</summary>
    public string? Kept { get; init; }

    public static SetResult Of(FaultSet set, Observation seen) => new(set, seen, [.. FindProblems(set, seen)]);

    public override string ToString()
    {
        var facts = Seen is null ? "not watched" :
            $"{(ServedAfter is { } time ? $"served after {time:0.0} s" : CanServe ? "not served" : "not served, and nobody could")}; "
            + $"{Seen.Failures.Count} of {Seen.Requests} failed in {Seen.Seconds:0} s; {Seen.Moves[^1].To}; "
            + $"health: {string.Join(" | ", Seen.Health)}";
        return $"{(Problems is [] ? "ok    " : "FAILED")} {Faults}: {facts}"
            + string.Concat(Problems.Select(problem => $"\n           {problem.Kind}: {problem.Text}"))
            + (Kept is null ? "" : $"\n           kept in {Kept}");
    }

    private static IEnumerable<Problem> FindProblems(FaultSet set, Observation seen)
    {
        var late = seen.Moves.Where(move => move.At > Observation.Promised).ToList();
        if (set.CanServe && seen.LastFailure >= Observation.Promised)
        {
            yield return new(Breach.Unserved, $"requests failed from {seen.Failures[0]:0.0} s to {seen.LastFailure:0.0} s");
        }
        else if (set.CanServe && late is not [])
        {
            yield return new(Breach.MovedAgain, string.Join("; ", late.Select(move => $"at {move.At:0} s: {move.To}")));
        }

        var first = seen.Moves[0].To.Holders.SelectMany(holders => holders);
        if (set.IsShared && seen.Moves.FirstOrDefault(move => !move.To.Holders.SelectMany(all => all).SequenceEqual(first)) is { } vain)
        {
            yield return new(Breach.MovedInVain, $"at {vain.At:0} s: {vain.To}");
        }

        foreach (var health in seen.Health)
        {
            if (seen.HasLongOutage && health.SaysServed)
            {
                yield return new(Breach.HealthSaysServed, $"replica {health.Replica}: {health.Summary}");
            }

            if (seen.AreClientsServed && health.IsFalseAlarm(set, seen.Moves[^1].To))
            {
                yield return new(Breach.HealthSaysFailing, $"replica {health.Replica}: {string.Join(", ", health.Critical)}");
            }
        }
    }
}
