using GaleLb.State.Log;
using GaleLb.TestKit;

namespace GaleLb.Consensus.Tests;

public sealed class SuccessorTests
{
    [Fact]
    public void AppliedProgress_IsAsOldAsTheLastTargetThatWasReached()
    {
        AppliedProgress progress = new();
        List<long?> times = [];

        foreach ((ulong applied, ulong committed) in ((ulong, ulong)[])[(1, 5), (4, 6), (5, 7), (6, 8), (8, 9), (9, 9), (0, 9)])
        {
            progress.Record(new LogIndex(applied), new LogIndex(committed), now: times.Count);
            times.Add(progress.CurrentAt);
        }

        times.Should().Equal(null, null, 0, 0, 2, 5, 5);
    }

    [Fact]
    [Trait("Category", "Extended")]
    public async Task Successor_ABalancerHasNotAppliedItsLog_IsTheWitnessUntilItHas()
    {
        using ManualResetEventSlim applies = new(true);
        int created = 0;
        await using TestCluster cluster = new(3, time: new ManualTime())
        {
            Witness = 2,
            CreateMachine = () => new RecordingMachine { Applying = created++ == 1 ? _ => applies.Wait(TestCluster.Patience) : null },
        };
        IReplica leader = (await cluster.StartAllAsync()).Replica;
        await cluster.SettleAsync();

        applies.Reset();
        await cluster.WriteAsync("slow");
        await UntilAsync(cluster, Handicaps.None, Handicaps.Behind, Handicaps.Witness);
        leader.Status.FindSuccessor()!.Id.Should().Be(cluster.Running.ElementAt(2).Replica.Self);

        applies.Set();
        await UntilAsync(cluster, Handicaps.None, Handicaps.None, Handicaps.Witness);
        leader.Status.FindSuccessor()!.Id.Should().Be(cluster.Running.ElementAt(1).Replica.Self);
    }

    [Theory]
    [Trait("Category", "Extended")]
    [InlineData(0, Handicaps.FailingCalls, Handicaps.None)]
    [InlineData(1, Handicaps.None, Handicaps.FailingCalls)]
    public async Task Handicaps_CallsFromAndToOneReplicaFail_OnlyThatHasOne(int failing, Handicaps ofLeader, Handicaps ofFollower)
    {
        await using TestCluster cluster = new(3, time: new ManualTime()) { CanCall = (from, to) => from != failing && to != failing };
        await cluster.StartAllAsync();
        await cluster.SettleAsync();

        await cluster.BeatWithAllAsync(4);

        HandicapsIn(cluster).Should().Equal(ofLeader, ofFollower, Handicaps.None);
    }

    private static IEnumerable<Handicaps> HandicapsIn(TestCluster cluster)
    {
        ReplicaStatus leader = cluster.Running.First().Replica.Status;
        return cluster.Running.Select(node => leader.Progress.Single(member => member.Id == node.Replica.Self).Handicaps);
    }

    private static Task UntilAsync(TestCluster cluster, params Handicaps[] expected) =>
        cluster.BeatUntilAsync($"the members have {string.Join("; ", expected)}", () => HandicapsIn(cluster).SequenceEqual(expected));
}
