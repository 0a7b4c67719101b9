using System.Text;
using GaleLb.Consensus.Wire;
using GaleLb.Storage;

namespace GaleLb.Consensus.Tests;

public sealed class SlowDiskTests
{
    /// <summary>A vote takes two syncs, so DotNext's own limit for an election is exceeded.</summary>
    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    public async Task Start_EachSyncTakes200Milliseconds_ALeaderIsElected(int count)
    {
        await using TestCluster cluster = new(count);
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
        await using TestCluster cluster = new(3);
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
        TestCluster.Node leader = await cluster.LeaderAsync();

        responds.Reset();
        Task write = leader.Replica.ProposeAsync(Encoding.UTF8.GetBytes("two"), CancellationToken.None);
        await Task.Delay(TimeSpan.FromSeconds(2));
        responds.Set();

        await cluster.WriteAsync("three");
        await write;
    }
}
