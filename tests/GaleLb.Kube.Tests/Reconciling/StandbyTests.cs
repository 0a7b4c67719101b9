using GaleLb.Api;
using GaleLb.Kube.Model;
using GaleLb.Kube.Reconciling;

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

    [Fact]
    public async Task Round_GroupHasOptionalKeys_FindsNoWork()
    {
        _test.Cluster.Add("web", change: null, "syn-cookies=false");
        await _test.RunAsync(2);
        _test.Balancer.IsLeader = false;

        (await _test.RunAsync(60)).Should().BeEmpty();

        _test.Log.Should().NotContain(line => line.Contains("no other one does"));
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

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Round_DeadWatchOfTheWriterAndAnotherHasWritten_UndoesNothing(bool hasWrittenGroup)
    {
        using ReconcilerFixture substitute = new();
        await substitute.ServeAsync();
        await _test.RunAsync(2);
        _test.Kubernetes.Outdated = _test.Cluster.Snapshot;
        _test.Cluster.Snapshot = substitute.Cluster.Snapshot;

        if (hasWrittenGroup)
            _test.Balancer.Replace(substitute.Balancer.Group);
        else
            _test.Balancer.Claim(substitute.Balancer.Claims);
        _test.Balancer.Passes = true;

        (await _test.RunAsync(0.05)).Should().BeEmpty();
        _test.Balancer.Claims.Should().ContainSingle();
        await _test.RunAsync(2);
        _test.Balancer.Group.Services.Should().ContainSingle();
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

    [Theory]
    [InlineData("pods", "group prod.default.web.80-tcp l4 (none)")]
    [InlineData("group", "group prod.default.web.80-tcp l4 prod.ipv4.*")]
    [InlineData("status", "status web Served 203.0.113.1 Proxy")]
    [InlineData("release", "status old released")]
    public async Task Round_OneKindOfWorkStaysUndone_TakesOver(string work, string write)
    {
        await StandByAsync();

        switch (work)
        {
            case "pods":
                _test.Cluster.SetPods("web");
                break;
            case "group":
                _test.Balancer.Replace(new([], []));
                break;
            case "status":
                _test.Cluster.Put(_test.Cluster["web"] with { Status = new() });
                break;
            default:
                _test.Cluster.Add("old", spec => spec.Type = "ClusterIP");
                _test.Cluster.Publish("old", "203.0.113.9");
                break;
        }

        (await _test.RunAsync(3)).Should().BeEmpty();
        (await _test.RunAsync(3)).Should().StartWith(write);
    }

    [Fact]
    public async Task Round_ServiceOfAnotherClassAndARejectedNode_AreNoWork()
    {
        await StandByAsync();
        _test.Balancer.Rejects = "prod.ipv4.far";
        _test.Cluster.AddNode("far", "10.9.0.1");
        _test.Cluster.Add("foreign", spec => spec.LoadBalancerClass = "other");
        _test.Kubernetes.Outdated = _test.Cluster.Snapshot;

        await _test.RunAsync(10);

        _test.Log[^1].Should().EndWith("this instance stands by");
        _test.Kubernetes.Outdated.Should().NotBeNull("the cluster is listed again only if there may be work");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Round_ClusterCannotBeListedAgain_DoesNotTakeOver(bool isLeader)
    {
        (_test.Balancer.IsLeader, _test.Kubernetes.Fails) = (isLeader, "list");
        _test.Cluster.Add("web");

        (await _test.RunAsync(10)).Should().BeEmpty();
    }

    [Fact]
    public async Task Round_InstanceThatWrites_NeedsNoNewList()
    {
        await _test.ServeAsync();
        _test.Kubernetes.Fails = "list";
        _test.Cluster.Remove("web");

        (await _test.RunAsync(1)).Should().Equal("group");
    }

    [Fact]
    public async Task Round_AnotherInstanceKeepsWriting_StaysStandby()
    {
        await StandByAsync();

        for (int i = 0; i < 3; i++)
        {
            _test.Balancer.Replace(new([], []));
            (await _test.RunAsync(3)).Should().BeEmpty();
        }
    }

    [Theory]
    [InlineData(1, 0, true)]
    [InlineData(2, 7, false)]
    [InlineData(2, 8, true)]
    public void IsDue_AfterOthersHaveWritten_WaitsLongerOnlyIfThatWasRepeatedAndRecent(int writes, int minutes, bool isDue)
    {
        Standby standby = new(_test.Time);
        BalancerView view = new(1, 1, new Dictionary<string, ServiceDocument>(), new HashSet<string>(), 512);
        for (int i = 0; i < writes; i++)
            standby.Yield();
        _test.Time.Advance(TimeSpan.FromMinutes(minutes));

        standby.IsDue(_test.Cluster, view).Should().BeFalse();
        _test.Time.Advance(Standby.DelayMin);
        standby.IsDue(_test.Cluster, view).Should().Be(isDue);
    }

    private async Task StandByAsync()
    {
        await _test.ServeAsync();
        _test.Balancer.IsLeader = false;
        await _test.RunAsync(10);
    }
}
