using System.Net;
using GaleLb.State;

namespace GaleLb.LoadBalancer.Paths;

/// <summary>
/// Knows since when this replica holds or announces each address. A repaired replica gets an address back when one node answers, while
/// the other paths still wait for their next probes. Their failures then say nothing about clients. Not thread-safe.
/// </summary>
internal sealed class AddressArrivals
{
    /// <summary>A link that has just come up cannot resolve IPv6 neighbours until duplicate address detection is over.</summary>
    private static readonly TimeSpan SettlingTime = TimeSpan.FromSeconds(3);

    /// <summary>Null if addresses do not move.</summary>
    private Dictionary<IPAddress, TimeSpan>? _since;

    public void Follow(IEnumerable<IPAddress> held, TimeSpan now) =>
        _since = held.Distinct().ToDictionary(address => address, address => _since?.GetValueOrDefault(address, now) ?? now);

    /// <summary>Returns the broken paths that have had no probe since their service came here, or since it has settled.</summary>
    public IEnumerable<ClientPath> FindUnprobed(PathRound round) =>
        from path in round.Table.Unusual
        where path.Value.Health == PathHealth.Broken
        let arrival = ArrivalOf(path.Key, round.State)
        let settled = arrival + SettlingTime
        where path.Value.ProbedAt < (round.Now < settled ? arrival : settled)
        select path.Key;

    /// <summary>Whether the path's service had settled here when probes showed its outcome, and has stayed.</summary>
    public bool IsCurrent(ClientPath path, PathRound round) => round.Table[path].OutcomeAt >= ArrivalOf(path, round.State) + SettlingTime;

    /// <summary>Returns null while the service has no address here.</summary>
    private TimeSpan? ArrivalOf(ClientPath path, ClusterState state)
    {
        var addresses = state.Services[path.Service].Definition.Addresses;
        if (_since is not { } since || addresses.IsEmpty)
            return TimeSpan.Zero;
        return addresses.Where(since.ContainsKey).Min(address => (TimeSpan?)since[address]);
    }
}
