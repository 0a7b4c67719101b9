using GaleLb.Storage;

namespace GaleLb.Consensus.Tests;

public sealed class FullDiskTests
{
    [Fact]
    public async Task Status_OfAFollowerWithAFullDisk_NamesTheFailureUntilThereIsSpace()
    {
        int full = -1;
        await using TestCluster cluster = new(3) { Configure = options => options with { DiskRetry = TimeSpan.FromMilliseconds(50) } };
        for (int number = 0; number < 3; number++)
        {
            int own = number;
            cluster.Start(number, disk => new HookedDisk(disk)
            {
                Before = operation =>
                {
                    if (Volatile.Read(ref full) == own && operation.Kind is DiskOperationKind.Write or DiskOperationKind.Allocate)
                        throw new StorageException(StorageFault.Full, "no space left");
                },
            });
        }

        await cluster.ElectAsync();
        await cluster.WriteAsync("one");
        TestCluster.Node leader = await cluster.LeaderAsync(), follower = cluster.Running.First(n => n != leader);
        follower.Replica.Status.DiskFailure.Should().BeNull();

        Volatile.Write(ref full, follower.Number);
        await cluster.WriteAsync("two");
        string failure = await cluster.EventuallyAsync("the follower reports its disk", () => follower.Replica.Status.DiskFailure);
        failure.Should().Be("The disk is full: no space left");

        Volatile.Write(ref full, -1);
        await cluster.EventuallyAsync("the follower writes again", () => follower.Replica.Status.DiskFailure is null ? "" : null);
    }
}
