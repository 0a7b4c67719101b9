using System.Text;
using GaleLb.Consensus.Wire;
using GaleLb.State.Log;

namespace GaleLb.Consensus.Tests;

public sealed class SnapshotChunkTests
{
    private const string State = "abcdef";

    [Fact]
    public async Task Chunks_RepeatedOrEarly_AreUsedOnceAndInOrder()
    {
        await using ScriptedMember member = await ScriptedMember.StartAsync();
        List<long> wanted = [];

        foreach (int offset in (int[])[0, 0, 4, 2, 4, 0])
            wanted.Add(await SendAsync(member, Chunk(member, offset)));

        wanted.Should().Equal(2, 2, 2, 4, 7, 7);
        member.Node.Machine.Commands.Should().Equal(State);
    }

    [Fact]
    public async Task Chunk_OfAnotherSenderOrSnapshot_BeginsAgain()
    {
        await using ScriptedMember member = await ScriptedMember.StartAsync();
        SnapshotChunk next = Chunk(member, 2);
        SnapshotChunk[] others =
        [
            next with { From = ScriptedMember.Third },
            next with { TotalBytes = 8 },
            next with { Metadata = next.Metadata with { Index = new LogIndex(4) } },
            next with { Metadata = next.Metadata with { Term = new Term(2) } },
        ];

        foreach (SnapshotChunk other in others)
        {
            await SendAsync(member, Chunk(member, 0));
            (await SendAsync(member, other)).Should().Be(0, "{0} does not continue the first chunk", other);
        }
    }

    [Fact]
    public async Task Snapshot_OfEntriesInTheLog_CommitsThemAndKeepsLaterOnes()
    {
        await using ScriptedMember member = await ScriptedMember.StartAsync();
        Entry[] entries = [.. Enumerable.Range(2, 3).Select(index => ScriptedMember.Command((ulong)index, 1, $"{index}"))];
        await member.AppendAsync(ScriptedMember.Second, term: 1, previous: (1, 1), commit: 0, entries);

        foreach (int offset in (int[])[0, 2, 4])
            await SendAsync(member, Chunk(member, offset));
        await member.Node.Observer.AppliedAsync(new LogIndex(3)).WaitAsync(TestCluster.Patience);

        member.Node.Machine.Commands.Should().Equal("2", "3");
        member.Replica.Status.LastIndex.Should().Be(new LogIndex(4));
    }

    [Fact]
    public async Task LastChunk_SyncIsHeld_IsAnsweredAsReceivedButNotInstalled()
    {
        await using ScriptedMember member = await ScriptedMember.StartAsync();
        await SendAsync(member, Chunk(member, 0));
        await SendAsync(member, Chunk(member, 2));
        member.Disk.Hold();

        Task<long> last = SendAsync(member, Chunk(member, 4));
        for (int beat = 0; beat < TestCluster.ElectionTimeout / TestCluster.Heartbeat; beat++)
            member.Beat();

        (await last).Should().Be(State.Length);
    }

    /// <summary>Returns two bytes of the snapshot at entry 3.</summary>
    private static SnapshotChunk Chunk(ScriptedMember member, int offset) => new(
        ScriptedMember.Second, member.Replica.Self, new Term(1), new(new LogIndex(3), new Term(1), member.Replica.Status.Membership),
        offset, State.Length, Encoding.UTF8.GetBytes(State, offset, 2));

    private static async Task<long> SendAsync(ScriptedMember member, SnapshotChunk chunk) =>
        (await member.CallAsync<SnapshotChunkResponse>(chunk)).NextOffset;
}
