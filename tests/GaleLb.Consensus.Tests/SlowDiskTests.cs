using GaleLb.Storage;

namespace GaleLb.Consensus.Tests;

[Trait("Category", "Extended")]
public sealed class SlowDiskTests
{
    /// <summary>A vote takes two syncs, so DotNext's own limit for an election is exceeded. It counts real time.</summary>
    [Trait("Category", "Long")]
    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    public async Task Start_EachSyncTakes200Milliseconds_ALeaderIsElected(int count)
    {
        await using TestCluster cluster = new(count) { ElectsByTimeout = true };
        for (int number = 0; number < count; number++)
        {
            cluster.Start(number, disk => new HookedDisk(disk)
            {
                Before = operation =>
                {
                    if (operation.Kind == DiskOperationKind.Sync)
                        Thread.Sleep(200);
                },
            });
        }

        await cluster.WriteAsync("one");
    }

    /// <summary>While its disk does not respond, a replica may not campaign. It must do so again later.</summary>
    [Fact]
    public async Task Disks_OfAllStallAndRespondAgain_ALeaderIsElected()
    {
        using ManualResetEventSlim responds = new(true);
        await using TestCluster cluster = new(3) { ElectsByTimeout = true };
        for (int number = 0; number < 3; number++)
        {
            cluster.Start(number, disk => new HookedDisk(disk)
            {
                Before = operation =>
                {
                    if (operation.Kind == DiskOperationKind.Sync)
                        responds.Wait();
                },
            });
        }

        await cluster.WriteAsync("one");

        responds.Reset();
        Task write = cluster.WriteAsync("two");
        await cluster.UntilAsync(
            "a disk has stalled", () => cluster.Running.Any(n => n.Engine.Log.DiskBusy > 3 * n.Replica.ElectionTimeoutMax));
        responds.Set();

        await cluster.WriteAsync("three");
        await write;
    }
}
