using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.Nodes;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Scheduling;

namespace GaleLb.LoadBalancer.Tests.Nodes;

public sealed class NodeChangeLogTests : IAsyncDisposable
{
    private readonly CatchUp _catchUp = new();
    private readonly NodeSide _side = new();
    private readonly ToldLogger<NodeChangeLog> _told = new();
    private readonly NodeChangeLog _log;

    public NodeChangeLogTests()
    {
        _log = new(_side.Store, _catchUp, _side.Time, _told);
        _side.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
    }

    public async ValueTask DisposeAsync()
    {
        await _log.DisposeAsync();
        await _side.DisposeAsync();
    }

    [Fact]
    public async Task Round_AfterAShortFailure_LogsEachChangeOnceWithTheCountOfItsMoment()
    {
        await StartAsync(3);
        TakeDown("n1", DownReason.Unanswered);
        _side.Apply(new NodeReturned("n1", Seen("n1")));
        _side.Apply(new NodeRoutable("n1", Seen("n1")));

        await RoundAsync();
        await RoundAsync();

        _told.Lines.Should().HaveCount(2).And.EndWith("Node n1 is routable: passed its checks; service default has 3 healthy nodes");
        _told.Warnings.Single().Should().Match("Node n1 is down: no replica can connect to it, *; service default has 2 healthy nodes");
    }

    [Fact]
    public async Task Round_AfterARestart_RepeatsNothing()
    {
        await StartAsync(3);
        _catchUp.Publish(_side.State.AppliedIndex.Next());
        await RoundAsync();
        TakeDown("n1", DownReason.Timeout);

        await RoundAsync();

        _told.Lines.Should().BeEmpty();
    }

    [Fact]
    public async Task Round_AfterOrderlyChanges_DoesNotWarn()
    {
        await StartAsync(3);
        _side.Apply(new DrainNode("n1", Force: false));
        TakeDown("n2", DownReason.Leaving);
        _side.Apply(new RemoveNode("n2", Force: false));

        await RoundAsync();

        _told.Warnings.Should().BeEmpty();
        _told.Lines.Should().Equal(
            "Node n1 is drained: requested; service default has 2 healthy nodes",
            "Node n2 is down: it announced that it leaves; service default has 1 healthy node",
            "Node n2 is removed: requested; service default has 1 healthy node");
    }

    [Fact]
    public async Task Round_AfterAMassFailure_SumsItUp()
    {
        await StartAsync(40);
        for (int i = 1; i <= 40; i++)
            TakeDown($"n{i}", DownReason.Timeout);

        await RoundAsync();

        _told.Lines.Should().SatisfyRespectively(
            down => down.Should().Match("20 nodes (n1, n2, n3 and 17 more) are down: no heartbeat*has 20 healthy nodes"),
            held => held.Should().Match("20 nodes (n21, *) are suspect: no heartbeat*has no healthy node and 20 suspect"));
    }

    [Fact]
    public async Task Round_NodeFailsOneService_NamesOnlyThatOneAndItsWriter()
    {
        AddService("db", 5432, Scheduler.First);
        await StartAsync(3);
        _side.Apply(new NodeServiceHealth("n1", Seen("n1"), ["db"]));

        await RoundAsync();

        _told.Warnings.Should().Equal("Node n1 is changed: does not serve db; service db has 2 healthy nodes, and uses n2");
    }

    [Fact]
    public async Task Round_NodeHasManyServices_NamesThree()
    {
        for (ushort port = 1; port <= 4; port++)
            AddService($"s{port}", port, Scheduler.RoundRobin);
        await StartAsync(3);
        TakeDown("n1", DownReason.Leaving);

        await RoundAsync();

        _told.Lines.Single().Should().EndWith("service s2 has 2 healthy nodes; further services: 2");
    }

    [Fact]
    public async Task Round_LongAfterTheChange_GivesItsAge()
    {
        await StartAsync(3);
        TakeDown("n1", DownReason.Leaving);
        _side.Store.Clock.Reach(_side.State.LogTime.Milliseconds + 60_000);

        await RoundAsync();

        _told.Lines.Single().Should().StartWith("Node n1 is down (60 s ago): ");
    }

    /// <summary>Replays a log with routable nodes.</summary>
    private async Task StartAsync(int nodes)
    {
        await _side.RunAsync(4, [.. Enumerable.Range(1, nodes).Select(i => ($"n{i}", $"10.98.2.{100 + i}"))]);
        await RoundAsync();
        _catchUp.Publish(_side.State.AppliedIndex);
    }

    private void AddService(string name, ushort port, Scheduler scheduler) =>
        _side.Apply(new AddService(_side.State.Services["default"].Definition with { Name = name, Port = port, Scheduler = scheduler }));

    private LogIndex Seen(string node) => _side.Node(node).LastChange;

    private void TakeDown(string node, DownReason reason) => _side.Apply(new NodeDown(node, Seen(node), reason));

    private Task RoundAsync() => _log.RunOnceAsync(CancellationToken.None).AsTask();
}
