using GaleLb.LoadBalancer.Cluster;
using GaleLb.State.Log;
using GaleLb.State.Snapshots;

namespace GaleLb.LoadBalancer.Tests.Cluster;

public sealed class StateDigesterTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1), Minute = TimeSpan.FromMinutes(1);

    private readonly ManualTime _time = new();
    private readonly DigestedStore _replica;

    public StateDigesterTests() => _replica = new DigestedStore(_time);

    private StateDigest? Latest => _replica.Digester.Latest;

    [Fact]
    public async Task Round_EmptyLog_HasNoDigest()
    {
        await PassAsync(3 * Minute);

        Latest.Should().BeNull();
    }

    [Fact]
    public async Task Round_LogRests_DigestsItsLastStateAfterTheMinuteAndThenNoMore()
    {
        _replica.Write();
        _replica.Write();
        await PassAsync(Minute);
        Latest.Should().BeNull("the last entries of the minute may still arrive");

        await PassAsync(Second);
        StateDigest? first = Latest;
        await PassAsync(3 * Minute);

        first.Should().Be(new StateDigest(new LogIndex(2), StateSnapshotCodec.Digest(_replica.Store.State)));
        Latest.Should().BeSameAs(first);
    }

    [Fact]
    public async Task Round_ElectionAfterTheDigestOfAMinute_WaitsForTheNextMinute()
    {
        _replica.Write();
        await PassAsync(Minute + Second);

        _replica.Store.Apply(new Entry(new LogIndex(2), new Term(2), EntryKind.Empty, default));
        await PassAsync(Minute - (2 * Second));
        Latest!.Index.Value.Should().Be(1);
        await PassAsync(3 * Second);

        Latest!.Index.Value.Should().Be(2);
    }

    [Fact]
    public async Task Round_ChangeAfterAPause_IsDigestedAfterItsMinute()
    {
        _replica.Write();
        await PassAsync(5.5 * Minute);

        _replica.Write();
        await PassAsync(29 * Second);
        Latest!.Index.Value.Should().Be(1);
        await PassAsync(2 * Second);

        Latest!.Index.Value.Should().Be(2);
    }

    /// <summary>The two replicas never are at the same index.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(7)]
    [InlineData(100)]
    public async Task Round_BusyClusterWithALaggingReplica_AgreesOnOneIndexEachMinute(int entriesBehind)
    {
        DigestedStore follower = new(_time);
        Queue<Entry> onTheirWay = [];
        List<StateDigest?> ofLeader = [], ofFollower = [];

        for (int second = 0; second < 239; second++)
        {
            for (int i = 0; i < 3; i++)
                onTheirWay.Enqueue(_replica.Write());
            while (onTheirWay.Count > entriesBehind)
                follower.Store.Apply(onTheirWay.Dequeue());
            await PassAsync(Second);
            await follower.Digester.RunOnceAsync(CancellationToken.None);
            ofLeader.Add(Latest);
            ofFollower.Add(follower.Digester.Latest);
        }

        StateDigest[] computed = [.. ofLeader.OfType<StateDigest>().Distinct<StateDigest>(ReferenceEqualityComparer.Instance)];
        computed.Select(digest => digest.Index.Value).Should().Equal(180, 360, 540);
        ofFollower.OfType<StateDigest>().Distinct().Should().Equal(computed);
    }

    [Fact]
    public async Task Round_ReplicaHasReceivedASnapshot_AgreesWithItsSender()
    {
        DigestedStore follower = new(_time);
        follower.Store.Apply(_replica.Write());
        _replica.Write();
        follower.Store.Restore(
            new SnapshotMetadata(_replica.Store.AppliedIndex, new Term(1), Membership.Empty), _replica.Store.Capture().Encode());

        await PassAsync(Minute + Second);
        await DigestedStore.RestAsync(follower.Digester);

        follower.Digester.Latest.Should().NotBeNull().And.Be(Latest);
    }

    /// <summary>Lets time pass, with a round after each second.</summary>
    private async Task PassAsync(TimeSpan duration)
    {
        for (; duration > TimeSpan.Zero; duration -= Second)
        {
            _time.Advance(Second);
            await _replica.Digester.RunOnceAsync(CancellationToken.None);
        }
    }
}
