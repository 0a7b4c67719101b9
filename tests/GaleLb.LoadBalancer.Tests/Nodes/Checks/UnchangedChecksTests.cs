using System.Net;
using GaleLb.Consensus;
using GaleLb.Decisions.Health;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Tests.Nodes.Checks;

/// <summary>A follower sends the results of its checks to a leader over gRPC. Only that follower checks the nodes "a" and "b".</summary>
public sealed class UnchangedChecksTests : IAsyncLifetime
{
    private readonly List<string> _sent = [];
    private NodeSide _leader = null!, _follower = null!;
    private PeerDouble _port = null!;
    private Action<ObservationBatch> _damage = _ => { };

    public async Task InitializeAsync()
    {
        _leader = new NodeSide();
        _port = await PeerDouble.StartAsync(new MemberId(0x22));
        _port.Observed = async (batches, answers) =>
        {
            await foreach (ObservationBatch batch in batches)
            {
                _sent.AddRange(batch.Heartbeats.Select(result => result.Facts.Node));
                _damage(batch);
                await answers.WriteAsync(_leader.Registry.Receive(new MemberId(0x33), batch));
            }
        };
        _follower = await NodeSide.LinkedToAsync(_port);
        (_follower.Replica.Role, _follower.Replica.Follows) = (RaftRole.Follower, _port.Id);
        _leader.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        _leader.Apply(new DefineNode(new("a", IPAddress.Parse("10.98.2.21"), 0, 100, [])));
        _leader.Apply(new DefineNode(new("b", IPAddress.Parse("10.98.2.22"), 0, 100, [])));
        await _leader.RoundAsync();
        Report("a");
        Report("b");
        await RunAsync(seconds: 1);
        _sent.Clear();
    }

    public async Task DisposeAsync()
    {
        await _follower.DisposeAsync();
        await _port.DisposeAsync();
        await _leader.DisposeAsync();
    }

    private IEnumerable<string> Healthy => _leader.State.Nodes.Values.Where(n => n.InRing && !n.IsSuspect).Select(n => n.Name);

    [Fact]
    public async Task Results_OneChanges_OnlyThatIsSentAndTheOtherStaysValid()
    {
        Report("b", "default");
        await RunAsync(seconds: 8);

        _sent.Should().Equal("b");
        Healthy.Should().Equal("a");
    }

    [Fact]
    public async Task Change_IsLost_AllResultsFollow()
    {
        _damage = batch => batch.Heartbeats.Clear();
        Report("b", "default");
        await _follower.Forwarder.RunOnceAsync(CancellationToken.None);
        _damage = _ => { };

        await RunAsync(seconds: 3);

        _sent.Should().BeEquivalentTo("b", "a", "b");
        Healthy.Should().Equal("a");
    }

    [Fact]
    public async Task Leader_IsNew_GetsAllResultsOnce()
    {
        _leader.Health.BecomeLeader([], complete: false, []);

        await RunAsync(seconds: 8);

        _sent.Should().BeEquivalentTo("a", "b");
        Healthy.Should().Equal("a", "b");
    }

    [Fact]
    public async Task Result_IsWithdrawn_IsNoLongerConfirmed()
    {
        _follower.Registry.Withdraw("b");

        await RunAsync(seconds: 8);

        Healthy.Should().Equal("a");
    }

    [Fact]
    public async Task Node_IsRemoved_CausesNoRepetition()
    {
        _leader.Apply(new RemoveNode("b", Force: true));
        _follower.Registry.Withdraw("b");

        await RunAsync(seconds: 2);

        _sent.Should().BeEmpty();
    }

    private void Report(string node, params string[] failing)
    {
        NodeRecord record = _leader.Node(node);
        _follower.Registry.Report(
            new Heartbeat(node, record.Definition!.Describe(record.Instance), Decisions.Health.ServingStatus.Serving, [.. failing], "")
            {
                IsCheck = true,
                ChecksIndex = _leader.State.AppliedIndex.Value,
            });
    }

    private async Task RunAsync(int seconds)
    {
        for (int round = 0; round < 10 * seconds; round++)
        {
            await _follower.Forwarder.RunOnceAsync(CancellationToken.None);
            RaftFrame frame = new();
            _follower.Forwarder.Leaving(_port.Id, frame);
            if (frame.Observations is { } empty)
                _leader.Registry.Delivered(new MemberId(0x33), empty);
            await _leader.RoundAsync();
            _follower.Time.Advance(TimeSpan.FromMilliseconds(100));
            _leader.Time.Advance(TimeSpan.FromMilliseconds(100));
        }
    }
}
