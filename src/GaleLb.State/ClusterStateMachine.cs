using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Log;
using GaleLb.State.Rules;
using GaleLb.State.Snapshots;
using GaleLb.State.Texts;

namespace GaleLb.State;

/// <summary>
/// Holds the current state and applies entries to it, on one thread. Any thread can read <see cref="Current"/>, which returns an immutable
/// state.
/// </summary>
/// <param name="versionMax">
/// The highest state version to apply. With less than <see cref="ClusterState.StateVersionMax"/>, the program behaves like an older
/// release.
/// </param>
public sealed class ClusterStateMachine(uint versionMax = ClusterState.StateVersionMax)
{
    private ClusterState _current = ClusterState.Empty;

    /// <summary>A new machine begins with the empty state, unless it is given another one.</summary>
    public ClusterState Current
    {
        get => Volatile.Read(ref _current);
        init => _current = value;
    }

    public LogIndex AppliedIndex => Current.AppliedIndex;

    /// <summary>Called with each new state on the applying thread, before other threads can read it.</summary>
    public Action<ClusterState> Prepare { get; init; } = static _ => { };

    /// <summary>Applies the next entry. Returns the encoded <see cref="CommandAnswer"/>; empty if the entry is not a command.</summary>
    /// <exception cref="UnsupportedStateVersionException">
    /// The entry raises the state version above the highest one that this program supports. Nothing has changed.
    /// </exception>
    /// <exception cref="ArgumentException"><paramref name="index"/> is not the next one.</exception>
    public ReadOnlyMemory<byte> Apply(LogIndex index, Term term, EntryKind kind, ReadOnlyMemory<byte> payload)
    {
        ClusterState state = _current;
        if (index != state.AppliedIndex.Next())
            throw new ArgumentException($"Entry {index} does not follow the applied index {state.AppliedIndex}.", nameof(index));
        if (kind != EntryKind.Command)
        {
            EventKind note = kind == EntryKind.Empty ? EventKind.LeaderElected : EventKind.MembershipChanged;
            Advance(NoteRules.Note(state, index, note, new(TextCode.Term, $"{term}")));
            return default;
        }

        if (CommandCodec.Decode(payload.Span, state.StateVersion, out StateText? error) is not { } envelope)
        {
            // All replicas with this state version find the same error, so their states stay equal.
            Advance(NoteRules.Note(state, index, EventKind.EntryUnreadable, error!));
            return CommandAnswerCodec.Encode(new CommandAnswer(index, CommandOutcome.Invalid, error!, "", []));
        }

        (ClusterState next, CommandAnswer answer) = CommandRules.Apply(state, index, envelope, term);
        Advance(next);
        return CommandAnswerCodec.Encode(answer, state.StateVersion);
    }

    /// <summary>Returns the current state. Another thread can encode it with <see cref="StateSnapshotCodec.Encode"/>.</summary>
    public ClusterState Capture() => Current;

    /// <summary>Replaces the state with that of a snapshot.</summary>
    /// <exception cref="InvalidDataException">The bytes are not a state that this version can read. Nothing has changed.</exception>
    /// <exception cref="UnsupportedStateVersionException">The state has a later version. Nothing has changed.</exception>
    public void Restore(LogIndex index, ReadOnlySpan<byte> bytes)
    {
        ClusterState state = StateSnapshotCodec.Decode(bytes);
        if (state.AppliedIndex != index)
            throw new InvalidDataException($"state snapshot: it covers index {state.AppliedIndex}, not {index}.");
        Advance(state);
    }

    /// <summary>Makes a state the current one, unless this program does not support its version.</summary>
    private void Advance(ClusterState next)
    {
        if (next.StateVersion > versionMax)
            throw new UnsupportedStateVersionException(next.StateVersion, versionMax);
        Prepare(next);
        Volatile.Write(ref _current, next);
    }
}
