using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.State;
using GaleLb.State.Events;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Cluster;

/// <summary>
/// Knows whether an operator holds the cluster at its state version. The state has the hold only as an event. Events expire, so each
/// replica also keeps the hold in a file and reports it to the others.
/// </summary>
internal sealed class StateVersionKeeper(
    StateStore store, PeerDirectory peers, PeerHandshake handshake, TimeProvider time, ILogger<StateVersionKeeper> log)
    : PeriodicWork(TimeSpan.FromMilliseconds(500), time, log)
{
    private readonly Lock _gate = new();
    private StateVersionHold _known;
    private LogIndex _searched;
    private string? _directory;
    private StateVersionHold _saved;
    private string? _failure;

    /// <summary>The latest decision in this replica's file, in its log, and in the introductions of the others.</summary>
    public StateVersionHold Current
    {
        get
        {
            lock (_gate)
            {
                ClusterState state = store.State;
                foreach (StateEvent recorded in state.EventsAfter(_searched))
                    _known = StateVersionHold.Later(_known, StateVersionHold.Of(recorded));
                _searched = state.AppliedIndex;
                foreach (PeerRecord peer in peers.All)
                {
                    if (peer.Introduction is { } theirs && IsOfThisCluster(peer, theirs.ClusterId, state))
                        _known = StateVersionHold.Later(_known, StateVersionHold.Of(theirs));
                }

                return _known;
            }
        }
    }

    /// <summary>Says why the cluster does not have the newest state version, and which features wait for it.</summary>
    public IEnumerable<string> Warnings
    {
        get
        {
            ClusterState state = store.State;
            if (!state.IsBootstrapped)
                return [];
            bool isBehind = state.StateVersion < store.VersionMax;
            string waiting = isBehind && string.Join("; ", StateVersions.FeaturesAfter(state.StateVersion)) is [_, ..] features
                ? $". These features wait for version {store.VersionMax}: {features}"
                : "";
            if (Current.IsHeld)
                return [$"the cluster is pinned at state version {state.StateVersion} until `galectl cluster release`{waiting}"];
            string[] older =
            [
                .. peers.All.Where(p => p is { Refusal: null, Introduction: { } theirs } && theirs.StateVersionMax < store.VersionMax)
                    .Select(p => p.Address),
            ];
            if (older.Length == 0 || !isBehind)
                return [];
            return
            [
                $"the cluster leaves state version {state.StateVersion} as soon as {string.Join(" and ", older)} "
                + $"{(older.Length == 1 ? "is" : "are")} upgraded; to keep the way back: `galectl cluster hold`{waiting}",
            ];
        }
    }

    /// <summary>Reads the file, and keeps it up to date from now on. Called before this replica introduces itself.</summary>
    /// <param name="last">The last index of this replica's log.</param>
    public void Load(string directory, LogIndex last)
    {
        _known = StateVersionHold.Read(directory, last);
        _directory = directory;
        if (File.Exists(Path.Combine(directory, StateVersionHold.FileName)))
            Save(directory, _known);
    }

    protected override ValueTask RoundAsync(CancellationToken stop)
    {
        // A pin in the file would stop the next start, although the leader is about to raise this state.
        if (store.State.IsBelowFloor)
            return ValueTask.CompletedTask;
        if (_directory is not null && Current is var current && current != _saved)
            Save(_directory, current);
        return ValueTask.CompletedTask;
    }

    /// <summary>A replica has no cluster id until it has applied its log. Then it counts unless it is refused.</summary>
    private bool IsOfThisCluster(PeerRecord peer, ulong theirs, ClusterState state)
    {
        if (!state.IsBootstrapped || handshake.IsOfAnotherCluster(peer.Introduction!))
            return false;
        return theirs != 0 || peer.Refusal is null;
    }

    private void Save(string directory, StateVersionHold hold)
    {
        try
        {
            hold.Write(directory);
            (_saved, _failure) = (hold, null);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            if (_failure != error.Message)
                Log.LogError("The pin of the state version cannot be saved; retrying: {Reason}", error.Message);
            _failure = error.Message;
        }
    }
}
