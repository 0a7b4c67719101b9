using GaleLb.Consensus;
using GaleLb.State;
using GaleLb.State.History;
using GaleLb.State.Log;
using GaleLb.State.Snapshots;

namespace GaleLb.LoadBalancer.Local;

/// <summary>
/// The replicated state machine: the consensus engine applies entries to it, and the rest of the program reads its state.
/// </summary>
/// <param name="clock">Follows the times in the log.</param>
/// <param name="versionMax">The highest state version that this replica supports and advertises.</param>
internal sealed class ClusterMachine(LogClock clock, uint versionMax = ClusterState.StateVersionMax) : IReplicatedStateMachine
{
    /// <summary>
    /// If set, a replica behaves like an older release that supports state versions up to this one. Tests use it to rehearse upgrades.
    /// </summary>
    public const string RehearsalVariable = "GALE_STATE_VERSION_MAX";

    private readonly ClusterStateMachine _machine = new(versionMax) { Prepare = ListedSettings.Prepare };
    private volatile StateHistory _history = StateHistory.Empty;
    private Action _changed = static () => { };

    /// <summary>The state after the last applied entry. Immutable; safe on any thread.</summary>
    public ClusterState State => _machine.Current;

    public uint VersionMax => versionMax;

    /// <summary>This program supports a higher version than it may use (GALE_STATE_VERSION_MAX).</summary>
    public bool IsRehearsal => versionMax < ClusterState.StateVersionMax;

    public LogIndex AppliedIndex => _machine.AppliedIndex;

    public LogClock Clock => clock;

    /// <summary>The current replicated time in milliseconds, also between entries.</summary>
    public long LogTimeMs => clock.NowMs;

    /// <summary>The newest states by index. It begins with the log that is replayed at the start of this process.</summary>
    /// <remarks>It has each <see cref="State"/> that the caller has seen, although the applying thread adds that a moment later.</remarks>
    public StateHistory History
    {
        get
        {
            ClusterState state = State;
            StateHistory history = _history;
            return state.AppliedIndex > history.Newest ? history.With(state) : history;
        }
    }

    /// <summary>
    /// Registers a callback for each applied entry and each restore. It runs on the consensus thread and must not block. Call this
    /// before the engine starts.
    /// </summary>
    public void WhenChanged(Action follower) => _changed += follower;

    public ReadOnlyMemory<byte> Apply(Entry entry)
    {
        try
        {
            ReadOnlyMemory<byte> answer = _machine.Apply(entry.Index, entry.Term, entry.Kind, entry.Payload);
            Published();
            return answer;
        }
        catch (UnsupportedStateVersionException error)
        {
            throw Unfit(error);
        }
    }

    public IStateCapture Capture() => new StateCapture(_machine.Capture());

    public void Restore(SnapshotMetadata metadata, ReadOnlyMemory<byte> state)
    {
        try
        {
            _machine.Restore(metadata.Index, state.Span);
        }
        catch (UnsupportedStateVersionException error)
        {
            throw Unfit(error);
        }

        Published();
    }

    /// <summary>If only GALE_STATE_VERSION_MAX blocks this version, says so instead of asking for an upgrade.</summary>
    private UnfitMachineException Unfit(UnsupportedStateVersionException error) => new(
        error.Version > ClusterState.StateVersionMax
            ? error.Message
            : $"The cluster's state has version {error.Version}, but {RehearsalVariable} limits this replica to version "
            + $"{versionMax}. Unset it.",
        error);

    private void Published()
    {
        ClusterState state = State;
        _history = _history.With(state);
        clock.Reach(state.LogTime.Milliseconds);
        _changed();
    }

    private sealed class StateCapture(ClusterState state) : IStateCapture
    {
        public ReadOnlyMemory<byte> Encode() => StateSnapshotCodec.Encode(state);
    }
}
