using GaleLb.Api;
using GaleLb.Kube.Model;

namespace GaleLb.Kube.Tests.Reconciling;

public sealed class StandbyTests : IDisposable
{
    private readonly ReconcilerFixture _test = new();

    public void Dispose() => _test.Dispose();

    [Fact]
    public async Task Round_NobodyWrites_TakesOverAndThenWritesAtOnce()
    {
        _test.Balancer.IsLeader = false;
        _test.Cluster.Add("web");

        (await _test.RunAsync(3.5)).Should().BeEmpty();
        (await _test.RunAsync(2)).Should().EndWith("event web Served");
        _test.Cluster.Remove("web");
        (await _test.RunAsync(0.1)).Should().Equal("group");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Round_DeadWatch_UndoesNothing(bool becomesLeader)
    {
        ClusterSnapshot before = _test.Cluster.Snapshot;
        await _test.ServeAsync();
        _test.Balancer.IsLeader = false;
        await _test.RunAsync(1);

        (_test.Kubernetes.Outdated, _test.Balancer.IsLeader) = (before, becomesLeader);

        (await _test.RunAsync(60)).Should().BeEmpty();
        _test.Log.Should().NotContain(line => line.Contains("no other one does"));
    }

    [Fact]
    public async Task Round_AnotherInstanceWithOtherSettings_IsContradictedLessAndLess()
    {
        _test.Balancer.IsLeader = false;
        _test.Cluster.Add("web");
        int contradictions = 0;

        for (int second = 0; second < 600; second++)
        {
            await _test.RunAsync(1);
            if (_test.Balancer.Group.Services!.Count == 0)
                continue;
            contradictions++;
            _test.Balancer.Replace(new GroupRequest([], []));
        }

        contradictions.Should().BeInRange(5, 9);
    }

    [Fact]
    public async Task Round_NothingToDo_StaysStandbyAndStopsAsking()
    {
        await _test.ServeAsync();
        _test.Balancer.IsLeader = false;
        await _test.RunAsync(10);
        int puts = _test.Balancer.Puts;

        (await _test.RunAsync(60)).Should().BeEmpty();

        _test.Balancer.Puts.Should().Be(puts);
        _test.Log[^1].Should().EndWith("this instance stands by");
    }
}
