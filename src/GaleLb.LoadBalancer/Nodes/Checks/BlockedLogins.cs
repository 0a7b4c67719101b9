using System.Collections.Concurrent;
using GaleLb.Decisions.Health;
using GaleLb.LoadBalancer.Local;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Nodes.Checks;

/// <summary>The databases that turn checks away, by this replica's checks and the heartbeats that it receives. Thread-safe.</summary>
internal sealed class BlockedLogins(StateStore store, TimeProvider time)
{
    /// <summary>A full server lets a check in now and then. That does not end the problem.</summary>
    private static readonly TimeSpan Linger = TimeSpan.FromSeconds(10);

    private readonly ConcurrentDictionary<(string Node, string Service), (LoginResult Login, bool IsCheck, long At)> _latest = new();

    public void Take(Heartbeat heartbeat)
    {
        foreach (LoginResult login in heartbeat.Logins)
        {
            if (login.IsBlocked && store.State.Nodes.ContainsKey(heartbeat.Node))
                _latest[(heartbeat.Node, login.Service)] = (login, heartbeat.IsCheck, time.GetTimestamp());
        }
    }

    /// <summary>Returns the present ones. IsCheck says whether this replica has run the check itself.</summary>
    public IEnumerable<(string Node, LoginResult Login, bool IsCheck)> Read()
    {
        TimeSpan validity = Linger + TimeSpan.FromMilliseconds(store.State.NodeHealth.HeartbeatIntervalMs);
        foreach (KeyValuePair<(string Node, string Service), (LoginResult Login, bool IsCheck, long At)> item in _latest)
        {
            if (time.GetElapsedTime(item.Value.At) > validity)
                _latest.TryRemove(item);
            else
                yield return (item.Key.Node, item.Value.Login, item.Value.IsCheck);
        }
    }
}
