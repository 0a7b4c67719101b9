using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Runtime;

namespace GaleLb.LoadBalancer.Findings;

/// <summary>Names the kinds of work with which this replica stays behind.</summary>
internal sealed class OverloadFindings(IReadOnlyList<WorkThread> threads)
{
    private static readonly TimeSpan DelayMax = TimeSpan.FromSeconds(1);

    public IEnumerable<Finding> Read() => threads.Where(thread => thread.Delay.Longest >= DelayMax).Select(Describe);

    private static Finding Describe(WorkThread thread) =>
        new(FindingCode.Overloaded, $"this work is more than a second behind; {RemedyFor(thread.Name)}give the replica more processor time")
        {
            Subject = thread.Name,
        };

    private static string RemedyFor(string work) => work switch
    {
        "checks" => "failed nodes leave later; lengthen the intervals, let services share the port of their check, or ",
        "nodes" => "failed nodes leave later; lengthen checks_timeout, or ",
        "tables" => "changes take effect later; let services share their lists of nodes, or ",
        ['a', 'p', 'i', ..] => "send fewer requests, spread them over the replicas, or ",
        _ => "",
    };
}
