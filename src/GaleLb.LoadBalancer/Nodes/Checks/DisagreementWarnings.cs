using System.Collections.Immutable;
using GaleLb.Decisions.Health;
using GaleLb.LoadBalancer.FindingModel;

namespace GaleLb.LoadBalancer.Nodes.Checks;

/// <summary>
/// The warnings about replicas whose checks disagree with the cluster. The majority hides such a replica until another one fails. The
/// leader finds them and sends them to the followers, so that every replica has them in its warnings. Thread-safe.
/// </summary>
internal sealed class DisagreementWarnings(TimeProvider time)
{
    private const int WarningsMax = 32;

    /// <summary>Warnings end if no leader repeats them for this time.</summary>
    private static readonly TimeSpan Lifetime = TimeSpan.FromSeconds(15);

    private readonly Lock _gate = new();
    private ImmutableArray<string> _warnings = [];
    private long _takenAt;

    public ImmutableArray<string> Warnings
    {
        get
        {
            lock (_gate)
                return time.GetElapsedTime(_takenAt) < Lifetime ? _warnings : [];
        }
    }

    /// <summary>Returns one warning for each replica and service, however many nodes it concerns.</summary>
    public static ImmutableArray<string> Describe(ImmutableArray<CheckDisagreement> disagreements)
    {
        string[] all = [.. disagreements.GroupBy(d => (d.Replica, d.Service, d.Fails)).Select(group => Sentence([.. group]))];
        return all.Length <= WarningsMax ? [.. all] : [.. all[..WarningsMax], $"There are {all.Length - WarningsMax} more disagreements."];
    }

    public void Take(ImmutableArray<string> warnings)
    {
        lock (_gate)
            (_warnings, _takenAt) = (warnings, time.GetTimestamp());
    }

    private static string Sentence(CheckDisagreement[] group)
    {
        CheckDisagreement first = group[0];
        string nodes = Finding.Some(group.Select(d => d.Node));
        string results = first.Fails ? "fails there, but passes" : "passes there, but fails";
        return $"Replica {first.Replica} disagrees about service {first.Service} on {nodes}: the check {results} for the cluster"
            + $"{(first.Detail.Length > 0 ? $" ({first.Detail})" : "")}. See that the nodes admit all replicas.";
    }
}
