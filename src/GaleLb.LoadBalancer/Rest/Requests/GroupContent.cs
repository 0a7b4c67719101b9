using GaleLb.Api;
using GaleLb.State.Settings;

namespace GaleLb.LoadBalancer.Rest.Requests;

/// <summary>What a request wants a group to have.</summary>
internal sealed class GroupContent
{
    public ClusterSettings Settings { get; set; } = new(new NodeHealthSettings(), []);

    public IReadOnlyList<string> Warnings { get; set; } = [];

    public List<RejectionDocument> Rejected { get; private init; } = [];

    /// <summary>The services and nodes that were rejected, as "services.web". They stay as they are.</summary>
    public HashSet<string> Kept { get; private init; } = new(StringComparer.Ordinal);

    /// <param name="path">The service or node, as in <see cref="Kept"/>.</param>
    public void Reject(string path, Problem problem)
    {
        Problem located = problem.Document.Field?.StartsWith(path, StringComparison.Ordinal) == true ? problem : problem.At(path);
        Rejected.Add(new RejectionDocument { Field = located.Document.Field!, Detail = located.Message, Code = problem.Code });
        Kept.Add(path);
    }

    public GroupContent Copy() => new() { Settings = Settings, Warnings = Warnings, Rejected = [.. Rejected], Kept = [.. Kept] };
}
