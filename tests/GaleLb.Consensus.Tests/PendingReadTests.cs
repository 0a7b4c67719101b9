using System.Text;
using GaleLb.State.Log;
using GaleLb.Storage;

namespace GaleLb.Consensus.Tests;

public sealed class PendingReadTests
{
    /// <summary>The entry is not on the leader's disk, which does not respond. That also ends the leadership.</summary>
    [Fact]
    public async Task Leadership_EndsWhileAReadWaitsForAnEntry_TheReplicaFollowsTheNextLeader()
    {
        using ManualResetEventSlim responds = new(true);
        int leader = -1;
        await using TestCluster cluster = new(3) { Configure = options => options with { ReadTimeout = TimeSpan.FromHours(1) } };
        for (int number = 0; number < 3; number++)
        {
            int own = number;
            cluster.Start(number, disk => new HookedDisk(disk)
            {
                Before = operation =>
                {
                    if (operation.Kind == DiskOperationKind.Sync && own == Volatile.Read(ref leader))
                        responds.Wait();
                },
            });
        }

        await cluster.WriteAsync("one");
        TestCluster.Node former = await cluster.LeaderAsync();
        Term term = former.Replica.Status.Term;
        Volatile.Write(ref leader, former.Number);
        responds.Reset();
        try
        {
            _ = former.Replica.ProposeAsync(Encoding.UTF8.GetBytes("two"), CancellationToken.None);
            Task<ReadResult> read = former.Replica.ReadBarrierAsync(CancellationToken.None);

            await cluster.EventuallyAsync("the former leader knows the next term", () => former.Replica.Status.Term > term ? "" : null);

            (await read.WaitAsync(TimeSpan.FromSeconds(30))).Index.Should().BeNull();
        }
        finally
        {
            responds.Set();
        }
    }
}
