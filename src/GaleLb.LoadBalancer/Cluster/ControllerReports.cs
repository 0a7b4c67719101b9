using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.Peers;
using GaleLb.Rpc.V1;
using GaleLb.State.Settings;

namespace GaleLb.LoadBalancer.Cluster;

/// <summary>
/// Keeps in memory whether the controllers of groups work. Introductions carry the reports that a replica has received itself, and all
/// groups that it knows to have a controller, so that this knowledge survives a rolling restart. Thread-safe.
/// </summary>
internal sealed class ControllerReports(IStateSource store, PeerNetwork network, TimeProvider time)
{
    /// <summary>gale-kube reports every 2 s.</summary>
    public static readonly TimeSpan Lifetime = TimeSpan.FromSeconds(6);

    private readonly Lock _lock = new();
    private readonly Dictionary<string, Entry> _groups = new(StringComparer.Ordinal);

    /// <param name="problem">Null if the instance follows its source.</param>
    /// <param name="nodes">They count only without a problem, because the instance's knowledge is old otherwise.</param>
    public void Add(GroupRecord group, string? problem, Dictionary<string, string>? nodes)
    {
        lock (_lock)
        {
            Entry entry = _groups.GetValueOrDefault(group.Name) with { Index = group.LastChange.Value };
            _groups[group.Name] = problem is null
                ? entry with { FollowedAt = time.GetTimestamp(), Nodes = nodes }
                : entry with { FailedAt = time.GetTimestamp(), Problem = problem };
        }
    }

    /// <summary>Returns the part of this replica's introduction.</summary>
    public Controllers Share()
    {
        lock (_lock)
            return new Controllers { Groups = { _groups.ToDictionary(group => group.Key, group => Describe(group.Value)) } };
    }

    /// <summary>Combines the reports of all replicas; null if the group has no known controller.</summary>
    public ControllerReport? Of(GroupRecord group)
    {
        lock (_lock)
            return Combine(group, Others());
    }

    /// <summary>Returns <see cref="Of"/> for all groups with a controller, and forgets the others. Called every second.</summary>
    public Dictionary<string, ControllerReport> Survey()
    {
        Introduction[] others = Others();
        Dictionary<string, ControllerReport> found = new(StringComparer.Ordinal);
        lock (_lock)
        {
            foreach (GroupRecord group in store.State.Groups.Values)
            {
                if (Combine(group, others) is not { } report)
                    continue;
                found[group.Name] = report;
                _groups[group.Name] = _groups.GetValueOrDefault(group.Name) with { Index = report.GroupIndex };
            }

            foreach (string gone in _groups.Keys.Where(name => !found.ContainsKey(name)).ToArray())
                _groups.Remove(gone);
        }

        return found;
    }

    private ControllerReport? Combine(GroupRecord group, Introduction[] others)
    {
        List<ControllerReport> reports =
            [.. others.Select(o => o.Controllers?.Groups.GetValueOrDefault(group.Name)).OfType<ControllerReport>()];
        if (_groups.TryGetValue(group.Name, out Entry own))
            reports.Add(Describe(own));
        ControllerReport all = new()
        {
            Follows = reports.Exists(report => report.Follows),
            Problem = reports.Select(report => report.Problem).Max(StringComparer.Ordinal) ?? "",
            GroupIndex = group.LastChange.Value,
        };
        foreach ((string node, string word) in reports.SelectMany(report => report.Nodes))
            all.Nodes[node] = word;
        // A group that changes while no instance reports has got another owner.
        bool isReported = all.Follows || all.Problem.Length > 0;
        return isReported || reports.Exists(report => report.GroupIndex >= all.GroupIndex) ? all : null;
    }

    private Introduction[] Others() =>
    [
        .. network.Directory.All.Where(network.IsAvailable).Select(peer => peer.Introduction).OfType<Introduction>(),
    ];

    private ControllerReport Describe(Entry entry)
    {
        ControllerReport report = new()
        {
            Follows = IsRecent(entry.FollowedAt),
            Problem = IsRecent(entry.FailedAt) ? entry.Problem : "",
            GroupIndex = entry.Index,
        };
        if (report.Follows && entry.Nodes is { } nodes)
            report.Nodes.Add(nodes);
        return report;
    }

    private bool IsRecent(long? timestamp) => timestamp is { } at && time.GetElapsedTime(at) < Lifetime;

    /// <summary>Several instances may report to one replica, so a failure does not replace a success.</summary>
    private readonly record struct Entry(ulong Index, long? FollowedAt, long? FailedAt, string? Problem, Dictionary<string, string>? Nodes);
}
