using GaleLb.DataPlane;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Netlink;
using GaleLb.Decisions.Serving;
using GaleLb.LoadBalancer.Runtime;

namespace GaleLb.LoadBalancer.Addresses;

/// <summary>
/// Watches whether the local routing daemon has a session. Without one, no router knows of the addresses on lo, so this replica serves no
/// clients.
/// </summary>
internal sealed class BgpSessionMonitor(IServiceAddresses dataPlane, TimeProvider time, ILogger<BgpSessionMonitor> log)
    : PeriodicWork(TimeSpan.FromSeconds(1), time, log)
{
    /// <summary>After the last new connection, the daemon has so many rounds to send its routes, and to open further sessions.</summary>
    private const int SettlingRounds = 2;

    private int _connections, _steadyRounds;
    private bool _hasSeenDaemon, _hasWarned;
    private volatile BgpSession _session;

    public BgpSession Session => _session;

    protected override ValueTask RoundAsync(CancellationToken stop)
    {
        try
        {
            Follow(dataPlane.ReadBgpSockets());
        }
        catch (BpfException error)
        {
            if (!_hasWarned)
                Log.LogWarning("Drains of other replicas cannot wait for the BGP sessions of this one: {Error}", error.Message);
            (_hasWarned, _session) = (true, BgpSession.Unread);
        }

        return ValueTask.CompletedTask;
    }

    private void Follow(BgpSockets sockets)
    {
        _hasSeenDaemon |= sockets.Listens || sockets.Connections > 0;
        _steadyRounds = sockets.Connections > _connections ? 0 : Math.Min(SettlingRounds, _steadyRounds + 1);
        _connections = sockets.Connections;
        BgpSession next = sockets switch
        {
            { Connections: > 0 } => _session == BgpSession.Unread || _steadyRounds == SettlingRounds ? BgpSession.Established : _session,
            { HasMarkedConnection: true } => BgpSession.Possible,
            _ => _hasSeenDaemon ? BgpSession.Missing : BgpSession.NoDaemon,
        };
        if (next != _session && next == BgpSession.Missing)
            Log.LogInformation("The routing daemon has no BGP session");
        else if (next == BgpSession.Established && _session is not (BgpSession.Established or BgpSession.Unread))
            Log.LogInformation("The routing daemon has a BGP session");
        _session = next;
    }
}
