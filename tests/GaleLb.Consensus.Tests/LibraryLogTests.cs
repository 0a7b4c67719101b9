using DotNext.IO.Log;
using DotNext.Net.Cluster.Consensus.Raft;
using DotNext.Net.Cluster.Consensus.Raft.StateMachine;

namespace GaleLb.Consensus.Tests;

/// <summary>Shows why GaleLB has a log of its own. If this fails after an update of DotNext, look at decision 0001 again.</summary>
public sealed class LibraryLogTests : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("gale-");

    /// <summary>Raft lets a follower remove entries only if they conflict with the leader's.</summary>
    [Fact]
    public async Task Append_LateAndShorter_RemovesAnAcknowledgedEntry()
    {
        await using WriteAheadLog log = new(new WriteAheadLog.Options { Location = _directory.FullName }, IStateMachine.CreateNoOp());
        EmptyLogEntry entry = new() { Term = 1 };
        await ReceiveAsync(log, entry, entry);
        log.LastEntryIndex.Should().Be(2);

        await ReceiveAsync(log, entry);

        log.LastEntryIndex.Should().Be(1);
    }

    public void Dispose() => _directory.Delete(recursive: true);

    private static async Task ReceiveAsync(WriteAheadLog log, params EmptyLogEntry[] entries) =>
        await log.AppendAsync(new LogEntryProducer<EmptyLogEntry>(entries), startIndex: 1, skipCommitted: true);
}
