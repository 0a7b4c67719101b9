using DotNext.Net.Cluster.Consensus.Raft;
using DotNext.Net.Cluster.Consensus.Raft.StateMachine;

namespace GaleLb.Consensus.Tests;

/// <summary>Shows why GaleLB has a log of its own. If this fails after an update of DotNext, look at decision 0001 again.</summary>
public sealed class LibraryLogTests : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("gale-");

    /// <summary>A follower acknowledges an entry when it has appended it, and learns of the commit later.</summary>
    [Fact]
    public async Task Reopen_EntryWasAppendedButNotCommitted_HasLostIt()
    {
        await using (WriteAheadLog log = Open())
        {
            await log.CommitAsync(await log.AppendAsync(new EmptyLogEntry { Term = 1 }));
            await log.FlushAsync();
            (await log.AppendAsync(new EmptyLogEntry { Term = 1 })).Should().Be(2);
        }

        await using WriteAheadLog reopened = Open();

        reopened.LastEntryIndex.Should().Be(1);
    }

    public void Dispose() => _directory.Delete(recursive: true);

    private WriteAheadLog Open() => new(new WriteAheadLog.Options { Location = _directory.FullName }, IStateMachine.CreateNoOp());
}
