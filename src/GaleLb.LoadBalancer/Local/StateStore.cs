using System.Collections.Immutable;
using GaleLb.Consensus;
using GaleLb.Decisions.History;
using GaleLb.LoadBalancer.Facts;
using GaleLb.State;
using GaleLb.State.Log;
using GaleLb.State.Settings;
using GaleLb.State.Snapshots;

namespace GaleLb.LoadBalancer.Local;

/// <summary>
/// The replicated state machine: the consensus engine applies entries to it, and the rest of the program reads its state.
/// </summary>
internal sealed class StateStore : IReplicatedStateMachine, IStateSource
{
    /// <summary>
    /// If set, a replica behaves like an older release that supports state versions up to this one. Tests use it to rehearse upgrades.
    /// </summary>
    public const string RehearsalVariable = "GALE_STATE_VERSION_MAX";

    private readonly ClusterStateMachine _stateMachine;
    private volatile ListedSettings _baseline = new(ClusterState.Empty.Baseline);
    private volatile StateHistory _history = StateHistory.Empty;
    private Action _changed = static () => { };

    /// <param name="clock">Follows the times in the log.</param>
    /// <param name="versionMax">The highest state version that this replica supports and advertises.</param>
    public StateStore(LogClock clock, uint versionMax = ClusterState.StateVersionMax)
    {
        (Clock, VersionMax) = (clock, versionMax);
        _stateMachine = new ClusterStateMachine(versionMax) { Prepare = ListSettings };
    }

    public ClusterState State => _stateMachine.Current;

    /// <summary>The settings of the baseline, for messages. They change a moment before <see cref="State"/> does.</summary>
    public ImmutableArray<Setting> BaselineList => _baseline.List;

    public uint VersionMax { get; }

    /// <summary>This program supports a higher version than it may use (GALE_STATE_VERSION_MAX).</summary>
    public bool IsRehearsal => VersionMax < ClusterState.StateVersionMax;

    public LogIndex AppliedIndex => _stateMachine.AppliedIndex;

    public LogClock Clock { get; }

    /// <summary>The current replicated time in milliseconds, also between entries.</summary>
    public long LogTimeMs => Clock.NowMs;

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
    /// Registers a callback for each applied entry and each restore. It runs on the applying thread and must not block. Only the
    /// thread that builds and starts the replica may call this.
    /// </summary>
    public void WhenChanged(Action follower) => _changed += follower;

    public ReadOnlyMemory<byte> Apply(Entry entry)
    {
        try
        {
            ReadOnlyMemory<byte> answer = _stateMachine.Apply(entry.Index, entry.Term, entry.Kind, entry.Payload);
            Published(entry.Payload.Length);
            return answer;
        }
        catch (UnsupportedStateVersionException error)
        {
            throw Unfit(error);
        }
    }

    public IStateCapture Capture() => new StateCapture(_stateMachine.Capture());

    public void Restore(SnapshotMetadata metadata, ReadOnlyMemory<byte> state)
    {
        try
        {
            _stateMachine.Restore(metadata.Index, state.Span);
        }
        catch (UnsupportedStateVersionException error)
        {
            throw Unfit(error);
        }

        Published(entryBytes: 0);
    }

    /// <summary>If only GALE_STATE_VERSION_MAX blocks this version, says so instead of asking for an upgrade.</summary>
    private UnfitMachineException Unfit(UnsupportedStateVersionException error) => new(
        error.Version > ClusterState.StateVersionMax
            ? error.Message
            : $"The cluster's state has version {error.Version}, but {RehearsalVariable} limits this replica to version "
            + $"{VersionMax}. Unset it.",
        error);

    /// <summary>
    /// Computes the list and the digests that handshakes need. Handshakes run in the thread pool, where that work would delay the
    /// heartbeats that renew leases.
    /// </summary>
    private void ListSettings(ClusterState next)
    {
        if (next.Staged is { } staged)
            ListedSettings.DigestOf(staged.Settings);
        foreach ((_, MemberFile file) in next.MemberFiles)
            ListedSettings.DigestOf(file.Taken);
        if (!ReferenceEquals(next.Baseline, _baseline.Settings))
            _baseline = new ListedSettings(next.Baseline);
    }

    private void Published(int entryBytes)
    {
        ClusterState state = State;
        _history = _history.With(state, entryBytes);
        Clock.Reach(state.LogTime.Milliseconds);
        _changed();
    }

    private sealed class StateCapture(ClusterState state) : IStateCapture
    {
        public ReadOnlyMemory<byte> Encode() => StateSnapshotCodec.Encode(state);
    }
}
