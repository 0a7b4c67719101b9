using GaleLb.Consensus.Wire;

namespace GaleLb.Consensus.Tests;

/// <summary>Members that come later than the others need them.</summary>
[Trait("Category", "Extended")]
public sealed class LateMemberTests
{
    private static readonly SnapshotPolicy EarlySnapshots = new() { EntriesMax = 30, TrailingEntries = 5 };

    [Fact]
    public async Task Return_AfterTheLogWasCompacted_ReceivesIt()
    {
        int absent = -1;
        int lost = 0;
        await using TestCluster cluster = new(3, EarlySnapshots)
        {
            Carry = (from, to, _, deliver) =>
            {
                if (from != Volatile.Read(ref absent) && to != Volatile.Read(ref absent))
                    deliver();
                else if (to == absent)
                    Interlocked.Increment(ref lost);
            },
        };
        await cluster.StartAllAsync();
        await cluster.WriteAsync("first");
        TestCluster.Node leader = await cluster.LeaderAsync(), follower = cluster.Running.First(n => n != leader);
        Volatile.Write(ref absent, follower.Number);
        for (int i = 0; i < 100; i++)
            await cluster.WriteAsync($"{i}");
        int before = Volatile.Read(ref lost);
        await cluster.EventuallyAsync("requests are lost", async () =>
        {
            await cluster.WriteAsync("while it is away");
            return Volatile.Read(ref lost) > before + 3 ? "" : null;
        });

        Volatile.Write(ref absent, -1);

        (await cluster.ReadAsync(follower.Number)).Should().Contain("99");
    }

    /// <summary>
    /// All lose power. One disk has lost its last write, so the vote of this member counts only if all agree; and the third member boots
    /// later.
    /// </summary>
    [Fact]
    public async Task Vote_InDoubtBeforeTheThirdMemberBoots_ClusterContinues()
    {
        TaskCompletionSource doubted = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await using TestCluster cluster = new(3)
        {
            Carry = (_, _, message, deliver) =>
            {
                deliver();
                if (message is CalledMessage { Body: VoteResponse { InDoubt: true, Granted: true } })
                    doubted.TrySetResult();
            },
        };
        await cluster.StartAllAsync();
        await cluster.WriteAsync("one");
        TestCluster.Node leader = await cluster.LeaderAsync();
        int doubtful = cluster.Running.First(n => n != leader).Number;
        // The write was committed by a majority. The kept directory must have it too: without a log, a member knows no candidate.
        await cluster.ReadAsync(doubtful);
        await cluster.StopAsync(doubtful);
        string kept = cluster.DirectoryOf(doubtful) + "-kept";
        Copy(cluster.DirectoryOf(doubtful), kept);
        cluster.Start(doubtful);
        await cluster.WriteAsync("two");
        await cluster.SettleAsync();
        int complete = leader.Number, late = Enumerable.Range(0, 3).Single(n => n != complete && n != doubtful);
        cluster.Cut(late);
        await cluster.WriteAsync("three");
        await cluster.KillAsync(0, 1, 2);
        cluster.Cut(late, isCut: false);
        Directory.Delete(cluster.DirectoryOf(doubtful), recursive: true);
        Copy(kept, cluster.DirectoryOf(doubtful));
        cluster.MarkInDoubt(doubtful);
        cluster.ElectsByTimeout = true;
        cluster.Start(complete);
        cluster.Start(doubtful);
        await doubted.Task.WaitAsync(TestCluster.Patience);

        cluster.Start(late);

        await cluster.WriteAsync("four");
        (await cluster.ReadAsync(doubtful)).Should().Equal("one", "two", "three", "four");
    }

    private static void Copy(string from, string to)
    {
        Directory.CreateDirectory(to);
        foreach (string file in Directory.GetFiles(from))
            File.Copy(file, Path.Combine(to, Path.GetFileName(file)));
    }
}
