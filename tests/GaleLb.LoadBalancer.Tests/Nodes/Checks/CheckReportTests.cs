using System.Net;
using System.Net.Sockets;
using GaleLb.Consensus;
using GaleLb.Decisions.Health;
using GaleLb.LoadBalancer.Nodes.Checks;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using Microsoft.Extensions.Logging.Abstractions;

namespace GaleLb.LoadBalancer.Tests.Nodes.Checks;

/// <summary>
/// What a replica reports to the leader after it has checked sockets of this process, on addresses of the loopback interface.
/// </summary>
public sealed class CheckReportTests : IAsyncDisposable
{
    private static readonly IPAddress Refusing = IPAddress.Parse("127.0.0.2");
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly NodeSide _side = new();

    public CheckReportTests() => _listener.Start();

    public ValueTask DisposeAsync()
    {
        _listener.Dispose();
        return _side.DisposeAsync();
    }

    [Fact]
    public async Task Round_OneNodeRefuses_ReportsItsServiceAsFailing()
    {
        Dictionary<string, Heartbeat> reports = await CheckAsync(_ => true);

        reports["listening"].NotServing.Should().BeEmpty();
        reports["refusing"].NotServing.Should().Equal("web");
        reports["refusing"].Unreached.Should().BeEmpty();
        reports["refusing"].Detail.Should().Contain("refused");
    }

    /// <summary>Then the fault may be this replica's own, and its result does not count.</summary>
    [Theory]
    [InlineData(true, "")]
    [InlineData(false, "web")]
    public async Task Round_NodeIsNotReached_SaysWhetherAnotherOneOfItsServiceIs(bool reachesOther, string expected)
    {
        Dictionary<string, Heartbeat> reports = await CheckAsync(address => reachesOther && !address.Equals(Refusing));

        reports["refusing"].NotServing.Should().Equal("web");
        string.Join(", ", reports["refusing"].Unreached).Should().Be(expected);
    }

    /// <summary>Returns the reports on both nodes after each has been checked once.</summary>
    private async Task<Dictionary<string, Heartbeat>> CheckAsync(Func<IPAddress, bool> isAllowed)
    {
        ushort port = (ushort)((IPEndPoint)_listener.LocalEndpoint).Port;
        _side.Replica.Apply(new RaiseStateVersion(ClusterState.StateVersionMax)).IsOk.Should().BeTrue();
        ServiceDefinition web = new("web", [], port, Protocol.Tcp, ForwardingMode.L4, HashPolicy.FiveTuple, port)
        {
            HealthCheck = new ServiceCheck { Rise = 1 },
        };
        _side.Replica.Apply(new AddService(web)).IsOk.Should().BeTrue();
        _side.Replica.Apply(new DefineNode(new NodeDefinition("listening", IPAddress.Loopback, 0, 100, ["web"]))).IsOk.Should().BeTrue();
        _side.Replica.Apply(new DefineNode(new NodeDefinition("refusing", Refusing, 0, 100, ["web"]))).IsOk.Should().BeTrue();
        _side.Replica.Role = RaftRole.Follower;
        await using NodeChecker checker = new(
            _side.Store, _side.Registry, _side.Checks, isAllowed, _side.Environment, _side.Facts.CatchUp, _side.Time,
            NullLogger<NodeChecker>.Instance)
        {
            ForwardsNothing = false,
            Paths = _side.Facts.Paths,
        };

        await checker.RunOnceAsync(CancellationToken.None);
        // New nodes are not checked at the same moment.
        _side.Time.Advance(TimeSpan.FromMilliseconds(1));
        await checker.RunOnceAsync(CancellationToken.None);
        for (HashSet<string> reported = []; reported.Count < 2;)
        {
            reported.UnionWith(_side.Registry.TakeUnsent(2).Select(heard => heard.Heartbeat.Node));
            await Task.Yield();
        }

        // The first report may precede the result of the other node.
        _side.Time.Advance(TimeSpan.FromMilliseconds(_side.State.NodeHealth.HeartbeatIntervalMs));
        await checker.RunOnceAsync(CancellationToken.None);
        _side.Registry.RepeatChecks();
        return _side.Registry.TakeUnsent(2).ToDictionary(heard => heard.Heartbeat.Node, heard => heard.Heartbeat);
    }
}
