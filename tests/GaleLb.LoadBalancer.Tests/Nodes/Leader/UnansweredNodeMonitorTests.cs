using System.Net;
using System.Net.Sockets;
using GaleLb.Consensus;
using GaleLb.LoadBalancer.Nodes.Leader;
using GaleLb.LoadBalancer.Tests.Paths;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using Grpc.Core;
using Microsoft.Extensions.Logging.Abstractions;

namespace GaleLb.LoadBalancer.Tests.Nodes.Leader;

public sealed class UnansweredNodeMonitorTests
{
    private static readonly (string Name, string Address)[] Nodes = [("listening", "127.0.0.1"), ("refusing", "127.0.0.2")];

    [Theory]
    [InlineData(1, NodePhase.Down)]
    [InlineData(2, NodePhase.Routable)]
    [InlineData(3, NodePhase.Routable)]
    public async Task Consider_OnlyTheLeaderCanTry_RemovesTheNodeIfThatIsAMajority(int voters, NodePhase expected)
    {
        using TcpListener service = new(IPAddress.Loopback, 0);
        service.Start();
        ForwardingTable table = LifeDiagnosisTests.TableWithLoneNode((ushort)((IPEndPoint)service.LocalEndpoint).Port);
        await using NodeSide side = new();
        await side.RunAsync(4, Nodes);
        side.Replica.Membership = new Membership(
            [.. side.Replica.Membership.Members, .. Enumerable.Range(2, voters - 1)
                .Select(n => new Member(new MemberId((ulong)n), $"10.98.2.{n}:9090", MemberRole.Voter))]);
        await using UnansweredNodeMonitor monitor = new(
            side.Replica, side.Network, side.Health, _ => [], SurveyOf(side, table), side.Time,
            NullLogger<UnansweredNodeMonitor>.Instance);

        await monitor.ConsiderAsync(["listening", "refusing"], CancellationToken.None);
        await side.RoundAsync();

        side.Node("refusing").Phase.Should().Be(expected);
        side.Node("listening").Phase.Should().Be(NodePhase.Routable);
    }

    [Theory]
    [InlineData("listening", NodePhase.Down)]
    [InlineData("refusing", NodePhase.Routable)]
    public async Task Round_OnTheLeader_RemovesTheNodeUnlessAnotherReplicaReachesIt(string reachedThere, NodePhase expected)
    {
        using TcpListener service = new(IPAddress.Loopback, 0);
        service.Start();
        ForwardingTable table = LifeDiagnosisTests.TableWithLoneNode((ushort)((IPEndPoint)service.LocalEndpoint).Port);
        await using PeerDouble peer = await PeerDouble.StartAsync(new MemberId(0x22));
        await using NodeSide side = await NodeSide.LinkedToAsync(peer);
        await using UnansweredNodeMonitor monitor = Reporting(side, table);
        peer.Called = _ => new ConnectResponse { Answering = { reachedThere } };
        await side.RunAsync(4, Nodes);

        await monitor.RunOnceAsync(CancellationToken.None);
        await side.RoundAsync();

        side.Node("refusing").Phase.Should().Be(expected);
    }

    [Theory]
    [InlineData(MemberRole.Learner, NodePhase.Down)]
    [InlineData(MemberRole.Voter, NodePhase.Routable)]
    public async Task Round_AnotherReplicaCannotTakeTheClientsPath_ItNeitherKeepsNorRemovesTheNode(MemberRole role, NodePhase expected)
    {
        using TcpListener service = new(IPAddress.Loopback, 0);
        service.Start();
        ForwardingTable table = LifeDiagnosisTests.TableWithLoneNode((ushort)((IPEndPoint)service.LocalEndpoint).Port);
        await using PeerDouble peer = await PeerDouble.StartAsync(new MemberId(0x22));
        await using NodeSide side = await NodeSide.LinkedToAsync(peer);
        await using UnansweredNodeMonitor monitor = Reporting(side, table);
        peer.Called = _ => new ConnectResponse { Answering = { "refusing" }, Undecided = { "refusing" } };
        await side.RunAsync(4, Nodes);
        side.AddMember(peer.Id, peer.Address, role);

        await monitor.RunOnceAsync(CancellationToken.None);
        await side.RoundAsync();

        side.Node("refusing").Phase.Should().Be(expected);
        side.Health.HasRefused(side.Node("refusing")).Should().Be(expected == NodePhase.Down);
    }

    [Theory]
    [InlineData(StatusCode.OK, 2)]
    [InlineData(StatusCode.FailedPrecondition, 4)]
    public async Task Round_OnAFollower_ReportsOncePerSecondUnlessTheLeaderHasChanged(StatusCode answer, int expected)
    {
        await using PeerDouble leader = await PeerDouble.StartAsync(new MemberId(0x22));
        await using NodeSide side = await NodeSide.LinkedToAsync(leader);
        await using UnansweredNodeMonitor monitor = Reporting(side, side.Tables.View.Table);
        (side.Replica.Role, side.Replica.Follows) = (RaftRole.Follower, leader.Id);
        List<string> reports = [];
        leader.Called = report =>
        {
            reports.Add(string.Join(' ', ((UnansweredReport)report).Nodes));
            return answer == StatusCode.OK ? new UnansweredResponse() : throw new RpcException(new Status(answer, ""));
        };

        for (int round = 0; round < 4; round++)
        {
            await monitor.RunOnceAsync(CancellationToken.None);
            side.Time.Advance(TimeSpan.FromMilliseconds(500));
        }

        reports.Should().Equal(Enumerable.Repeat("refusing", expected));
        await monitor.Invoking(m => m.ConsiderAsync([], CancellationToken.None)).Should().ThrowAsync<RpcException>("it does not lead");
    }

    private static ConnectSurvey SurveyOf(NodeSide side, ForwardingTable table) => new(
        side.Network, LifeDiagnosisTests.ProbeOf(table), new ScriptedPorts().DiagnosisOf(side), null, side.Time,
        NullLogger<ConnectSurvey>.Instance);

    private static UnansweredNodeMonitor Reporting(NodeSide side, ForwardingTable table) => new(
        side.Replica, side.Network, side.Health, _ => ["refusing"], SurveyOf(side, table), side.Time,
        NullLogger<UnansweredNodeMonitor>.Instance);
}
