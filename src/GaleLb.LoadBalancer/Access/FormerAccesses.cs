using System.Net;
using GaleLb.LoadBalancer.Facts;
using GaleLb.State;

namespace GaleLb.LoadBalancer.Access;

/// <summary>
/// Keeps the accesses open that state version <see cref="StateVersions.SafeDefaults"/> closes, as long as an upgrade to it is unfinished,
/// and remembers which of them were used. Thread-safe.
/// </summary>
internal sealed class FormerAccesses(IStateSource store, CatchUp catchUp)
{
    private const int CallersMax = 3;

    /// <summary>The first callers of each access. Locked by itself.</summary>
    private readonly SortedDictionary<string, List<IPAddress>> _seen = new(StringComparer.Ordinal);
    private volatile Shared _shared = new(ClusterState.Empty, []);

    /// <summary>A replica that has not caught up may have a state from before the upgrade.</summary>
    public bool AreOpen => catchUp.IsDone && store.State is { IsBelowFloor: false, StateVersion: < StateVersions.SafeDefaults };

    /// <summary>Names what is in use, and ends with the upgrade.</summary>
    public IEnumerable<string> Warnings
    {
        get
        {
            if (!AreOpen)
                return [];
            const string Beginning = "when the upgrade is finished,";
            string[] used;
            lock (_seen)
                used = [.. _seen.Select(one => $"{Beginning} {one.Key}; this replica has had such requests from {Join(one.Value)}")];
            return [.. used, .. FindShared().Select(use => $"{Beginning} the token of a group cannot add such a target: {use}; it stays")];
        }
    }

    /// <summary>Returns whether the access is still open, and remembers its use if so.</summary>
    /// <param name="rule">What applies after the upgrade, such as "a backup needs a token".</param>
    public bool Admit(string rule, IPAddress? caller)
    {
        if (!AreOpen)
            return false;
        lock (_seen)
        {
            if (!_seen.TryGetValue(rule, out List<IPAddress>? callers))
                _seen[rule] = callers = [];
            if (caller is not null && callers.Count < CallersMax && !callers.Contains(caller))
                callers.Add(caller);
        }

        return true;
    }

    private static string Join(List<IPAddress> callers) => string.Join(", ", callers);

    private string[] FindShared()
    {
        (ClusterState now, Shared last) = (store.State, _shared);
        if (last.State.Services != now.Services || last.State.Nodes != now.Nodes)
            _shared = last = new(now, [.. now.Groups.Keys.Select(FindInUse).OfType<string>()]);
        return last.Uses;

        // The state lacks the addresses of the replicas. A target there stays too, but is not named.
        string? FindInUse(string group) => new ForeignServers(now, group) { IsOfMember = _ => false }.FindInUse();
    }

    private sealed record Shared(ClusterState State, string[] Uses);
}
