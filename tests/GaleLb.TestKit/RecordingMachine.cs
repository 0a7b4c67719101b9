using System.Text;
using GaleLb.Consensus;
using GaleLb.State.Log;

namespace GaleLb.TestKit;

/// <summary>A state machine that stores all applied commands. Its answer to a command is the number of commands so far.</summary>
public sealed class RecordingMachine : IReplicatedStateMachine
{
    /// <summary>A command that this state machine cannot apply.</summary>
    public const string Beyond = "beyond";

    private readonly Lock _gate = new();
    private readonly List<string> _commands = [];

    public IReadOnlyList<string> Commands => _commands;

    /// <summary>Called before an entry is applied.</summary>
    public Action<Entry>? Applying { get; init; }

    /// <summary>Called before a snapshot is restored.</summary>
    public Action? Restoring { get; init; }

    /// <summary>How long it takes to encode or restore a snapshot, in milliseconds.</summary>
    public int SnapshotTime { get; init; }

    public LogIndex AppliedIndex { get; private set; }

    public int Restored { get; private set; }

    /// <summary>The number of commands and the last one, also while others are applied.</summary>
    public (int Count, string? Last) Latest
    {
        get
        {
            lock (_gate)
                return (_commands.Count, _commands.LastOrDefault());
        }
    }

    public ReadOnlyMemory<byte> Apply(Entry entry)
    {
        if (entry.Index != AppliedIndex.Next())
            throw new InvalidOperationException($"Entry {entry.Index} was applied after {AppliedIndex}.");
        string? command = entry.Kind == EntryKind.Command ? Encoding.UTF8.GetString(entry.Payload.Span) : null;
        if (command == Beyond)
            throw new UnfitMachineException("Install a newer release.", new NotSupportedException());
        Applying?.Invoke(entry);
        AppliedIndex = entry.Index;
        if (command is null)
            return default;
        lock (_gate)
            _commands.Add(command);
        return BitConverter.GetBytes(_commands.Count);
    }

    public IStateCapture Capture() => new Captured([.. _commands], SnapshotTime);

    public void Restore(SnapshotMetadata metadata, ReadOnlyMemory<byte> state)
    {
        Restoring?.Invoke();
        Thread.Sleep(SnapshotTime);
        string text = Encoding.UTF8.GetString(state.Span);
        lock (_gate)
        {
            _commands.Clear();
            _commands.AddRange(text.Length == 0 ? [] : text.Split('\n'));
        }

        AppliedIndex = metadata.Index;
        Restored++;
    }

    private sealed class Captured(string[] commands, int time) : IStateCapture
    {
        public ReadOnlyMemory<byte> Encode()
        {
            Thread.Sleep(time);
            return Encoding.UTF8.GetBytes(string.Join('\n', commands));
        }
    }
}
