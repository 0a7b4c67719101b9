using GaleLb.Checks;
using GaleLb.Consensus;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State.Commands;

namespace GaleLb.LoadBalancer.Tests.Nodes;

/// <summary>A replica that starts can begin its checks before it has applied its whole log. The check of s2 has no result yet.</summary>
public sealed class ReplayedLogTests : IAsyncDisposable
{
    private readonly ControlledGroup _group = new(workers: 1) { Answers = (_, port) => port == 32_002 ? null : CheckResult.Passed };

    public ReplayedLogTests()
    {
        _group.Put(ControlledGroup.Listing(1, "w1"), ControlledGroup.Listing(2, "w1"));
        Side.Replica.Role = RaftRole.Follower;
    }

    private NodeSide Side => _group.Side;

    public ValueTask DisposeAsync() => _group.DisposeAsync();

    [Fact]
    public async Task Report_NodeBecomesRoutableLaterInTheLog_FailsNoService()
    {
        (await FailingAsync()).Should().Equal("s2");

        Side.Apply(new NodeRoutable("w1", Side.Node("w1").LastChange));

        (await FailingAsync()).Should().BeEmpty();
    }

    [Fact]
    public async Task Report_ServicesFailLaterInTheLog_PassesOnlyWhatItHasChecked()
    {
        Side.Apply(new NodeRoutable("w1", Side.Node("w1").LastChange));
        (await FailingAsync()).Should().BeEmpty();

        Side.Apply(new NodeServiceHealth("w1", Side.Node("w1").LastChange, ["s1", "s2"]));

        (await FailingAsync()).Should().Equal("s2");
    }

    private async Task<IEnumerable<string>> FailingAsync()
    {
        await _group.RunAsync(0.2);
        return Side.Registry.TakeUnsent(10).Single().Heartbeat.NotServing;
    }
}
