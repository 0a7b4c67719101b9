using System.Net;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.Platform;

namespace GaleLb.LoadBalancer.Access;

/// <summary>One refused call or heartbeat of a node.</summary>
/// <param name="Code">The code of its finding.</param>
/// <param name="Cause">It can contain text from the caller.</param>
internal sealed record NodeRefusal(string Code, IPAddress Address, string Cause)
{
    /// <summary>Empty if the node has not sent a valid name.</summary>
    public string Node { get; init; } = "";

    /// <summary>The node's process, if known. The short refusals of successive processes do not add up.</summary>
    public ulong Instance { get; init; }

    /// <summary>How long the refusal may last without a fault, in addition to <see cref="RefusedNodes.ReportAfter"/>.</summary>
    public TimeSpan Grace { get; init; }

    /// <summary>The time until the next heartbeat; zero if the node has no stream.</summary>
    public TimeSpan Interval { get; init; }
}

/// <summary>Makes findings of the nodes that are refused again and again. Thread-safe.</summary>
internal sealed class RefusedNodes(TimeProvider time)
{
    public const int TrackedMax = 1000;
    public const int NamedMax = 10;
    public const int CauseMax = 500;

    /// <summary>A single call is no finding, and neither is a new token that this replica learns of a moment late.</summary>
    public static readonly TimeSpan ReportAfter = TimeSpan.FromSeconds(5);

    /// <summary>A gale-node calls each replica every 3 s, and waits up to 2 s for each dead one.</summary>
    public static readonly TimeSpan EndAfter = TimeSpan.FromSeconds(10);

    /// <summary>Locked by itself.</summary>
    private readonly Dictionary<(IPAddress Address, string Node, ulong Instance), Series> _refused = [];

    public void Add(NodeRefusal refusal)
    {
        if (refusal.Cause.Length > CauseMax)
            refusal = refusal with { Cause = string.Concat(refusal.Cause.AsSpan(0, CauseMax), "…") };
        (IPAddress, string, ulong) key = (refusal.Address, refusal.Node, refusal.Instance);
        long now = time.GetTimestamp();
        lock (_refused)
        {
            Series? known = _refused.GetValueOrDefault(key);
            if (known is not null || _refused.Count < TrackedMax)
                _refused[key] = new Series(refusal, known is null || HasEnded(known) ? now : known.FirstAt, now);
        }
    }

    /// <summary>Names the nodes that have been refused for longest, so that new callers displace none, and counts the others.</summary>
    public List<Finding> Read()
    {
        List<Finding> findings = [];
        foreach (IGrouping<string, NodeRefusal> same in ReadLasting().GroupBy(refusal => refusal.Code))
        {
            findings.AddRange(same.Take(NamedMax).Select(Describe));
            if (same.Count() - NamedMax is > 0 and int further)
                findings.Add(new(same.Key, $"Further nodes are refused: at least {further}"));
        }

        return findings;
    }

    private static Finding Describe(NodeRefusal refusal) =>
        new(refusal.Code, $"The node at {refusal.Address} is refused: {PrintableText.Of(refusal.Cause)}")
        {
            Node = refusal.Node,
            Subject = refusal.Address.ToString(),
        };

    private NodeRefusal[] ReadLasting()
    {
        lock (_refused)
        {
            foreach (((IPAddress, string, ulong) key, Series series) in _refused)
            {
                if (HasEnded(series))
                    _refused.Remove(key);
            }

            return [.. _refused.Values.Where(IsLasting).OrderBy(series => series.FirstAt).Select(series => series.Last)];
        }
    }

    private bool IsLasting(Series series) => time.GetElapsedTime(series.FirstAt, series.LastAt) >= ReportAfter + series.Last.Grace;

    private bool HasEnded(Series series) => time.GetElapsedTime(series.LastAt) >= EndAfter + series.Last.Interval;

    private sealed record Series(NodeRefusal Last, long FirstAt, long LastAt);
}
