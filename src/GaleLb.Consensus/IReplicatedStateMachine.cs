using GaleLb.State.Log;

namespace GaleLb.Consensus;

/// <summary>The replicated state machine. The consensus engine calls it from one thread.</summary>
public interface IReplicatedStateMachine
{
    LogIndex AppliedIndex { get; }

    /// <summary>Applies the next entry, of any kind. Returns the response for its proposer; empty if there is none.</summary>
    /// <exception cref="UnfitMachineException">This program cannot apply the entry; nothing has changed.</exception>
    ReadOnlyMemory<byte> Apply(Entry entry);

    /// <summary>Captures the current state, which is cheap. The capture is immutable and can be encoded on another thread.</summary>
    IStateCapture Capture();

    /// <summary>Replaces the state with an encoded one.</summary>
    /// <exception cref="InvalidDataException">The bytes are not a state that this version can read. Nothing has changed.</exception>
    /// <exception cref="UnfitMachineException">This program cannot apply this kind of state. Nothing has changed.</exception>
    void Restore(SnapshotMetadata metadata, ReadOnlyMemory<byte> state);
}

/// <summary>A state at one index, ready to be encoded.</summary>
public interface IStateCapture
{
    ReadOnlyMemory<byte> Encode();
}

/// <summary>This program cannot apply what the cluster has committed. The process must end; the message is for the operator.</summary>
public sealed class UnfitMachineException(string message, Exception cause) : Exception(message, cause);
