using System.Collections.Concurrent;
using GaleLb.Consensus.Wire;

namespace GaleLb.Consensus.Tests;

public sealed class SlowLinkTests
{
    [Theory]
    [InlineData(new[] { 1, 1, 1, 1, 1 }, new[] { 8, 16, 32, 32, 32 })]
    [InlineData(new[] { 200, 250, 251, 300, 301 }, new[] { 8, 16, 16, 16, 8 })]
    [InlineData(new[] { 300, 1, 300, 300, 300 }, new[] { 8, 16, 8, 4, 4 })]
    public void ChunkPace_FollowsTheDelayBeyondTheRoundTrip(int[] milliseconds, int[] kibibytes)
    {
        ChunkPace pace = new(32 << 10, TimeSpan.FromMilliseconds(100));
        List<int> sizes = [];

        foreach (int took in milliseconds)
        {
            pace.Record(TimeSpan.FromMilliseconds(took));
            sizes.Add(pace.Bytes >> 10);
        }

        sizes.Should().Equal(kibibytes);
    }

    [Fact]
    public void AppendSize_FallsOnlyAfterALossAndThenReturns()
    {
        AppendSize size = new(1000);
        List<int> sizes = [];
        size.Sent(800);

        foreach (bool isAccepted in (bool[])[false, true, false, true, true])
        {
            size.Answered(isAccepted);
            sizes.Add(size.Bytes);
        }

        sizes.Should().Equal(200, 400, 400, 800, 1000);
    }

    [Theory]
    [Trait("Category", "Extended")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Snapshot_EachChunkOutlastsItsRequest_ArrivesAndRepeatsOnlyALostOne(bool losesOne)
    {
        ConcurrentQueue<Action> link = [];
        ConcurrentQueue<long> offsets = [];
        await using TestCluster cluster = new(3, new SnapshotPolicy { EntriesMax = 5, TrailingEntries = 0 }, new ManualTime())
        {
            Carry = (_, _, message, deliver) =>
            {
                if (message is not CalledMessage { Body: SnapshotChunk chunk })
                {
                    deliver();
                    return;
                }

                // A chunk with bytes arrives only when the leader has sent its next request.
                while (link.TryDequeue(out Action? late))
                    late();
                if (chunk.Bytes.IsEmpty)
                {
                    deliver();
                    return;
                }

                offsets.Enqueue(chunk.Offset);
                if (!losesOne || offsets.Count != 2)
                    link.Enqueue(deliver);
            },
        };
        TestCluster.Node leader = await MissWritesAsync(cluster, count: 3, bytes: 5000);
        await cluster.UntilAsync("the leader has a snapshot", () => leader.Replica.Status.SnapshotIndex.Value > 0);

        await ReturnAsync(cluster, commands: 3);

        (offsets.Count - offsets.Distinct().Count()).Should().Be(losesOne ? 1 : 0);
    }

    [Theory]
    [Trait("Category", "Extended")]
    [InlineData(10, 20_000, 0)]
    [InlineData(1, 300_000, 1)]
    public async Task Entries_LargeRequestsAreLost_ArriveInSmallerOnesOrInASnapshot(int count, int bytes, int snapshots)
    {
        await using TestCluster cluster = new(3, new SnapshotPolicy { BytesMax = 300_000 }, new ManualTime())
        {
            Carry = (_, to, message, deliver) =>
            {
                if (to == 2 && message is CalledMessage { Body: AppendRequest sent } && sent.Entries.Sum(e => e.Payload.Length) > 80_000)
                    return;
                deliver();
            },
        };
        await MissWritesAsync(cluster, count, bytes);

        await ReturnAsync(cluster, count);

        cluster.Running.Last().Machine.Restored.Should().Be(snapshots);
    }

    private static async Task<TestCluster.Node> MissWritesAsync(TestCluster cluster, int count, int bytes)
    {
        TestCluster.Node leader = await cluster.StartAllAsync();
        await cluster.SettleAsync();
        cluster.Cut(2);
        for (int write = 0; write < count; write++)
            await cluster.WriteAsync(new string('x', bytes));
        return leader;
    }

    private static async Task ReturnAsync(TestCluster cluster, int commands)
    {
        cluster.Cut(2, isCut: false);
        await cluster.EventuallyAsync("the member has all commands", async () =>
        {
            await cluster.BeatWithAllAsync();
            return cluster.Running.Last().Machine.Latest.Count == commands ? "" : null;
        });
    }
}
