using DotNext.IO;
using DotNext.Net.Cluster.Consensus.Raft;

namespace GaleLb.Consensus.Log;

/// <summary>A command that is being appended to the log.</summary>
internal sealed class ProposedEntry(long term, ReadOnlyMemory<byte> command) : IRaftLogEntry
{
    public long Term => term;

    public TaskCompletionSource<ProposalResult> Completion { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>The entry is in the log, so it may be committed.</summary>
    public bool IsAppended { get; set; }

    public bool IsReusable => true;

    public long? Length => command.Length;

    public ValueTask WriteToAsync<TWriter>(TWriter writer, CancellationToken token)
        where TWriter : IAsyncBinaryWriter => writer.Invoke(command, token);

    public bool TryGetMemory(out ReadOnlyMemory<byte> memory)
    {
        memory = command;
        return true;
    }
}
