using System.Net;
using System.Net.Sockets;
using GaleLb.LoadBalancer.Nodes;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using Microsoft.Extensions.Logging.Abstractions;

namespace GaleLb.LoadBalancer.Tests.Nodes;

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
        ForwardingTable table = ConnectionProbeTests.TableOf((ushort)((IPEndPoint)service.LocalEndpoint).Port, ForwardingMode.L4, Nodes);
        await using NodeSide side = new();
        await side.RunAsync(4, Nodes);
        side.Replica.Membership = new Membership(
            [.. side.Replica.Membership.Members, .. Enumerable.Range(2, voters - 1)
                .Select(n => new Member(new MemberId((ulong)n), $"10.98.2.{n}:9090", MemberRole.Voter))]);
        await using UnansweredNodeMonitor monitor = new(
            side.Replica, side.Network, side.Health, _ => [], new ConnectionProbe(() => table, new ManualTime()), side.Time,
            NullLogger<UnansweredNodeMonitor>.Instance);

        await monitor.ConsiderAsync(["listening", "refusing"], CancellationToken.None);
        await side.RoundAsync();

        side.Node("refusing").Phase.Should().Be(expected);
        side.Node("listening").Phase.Should().Be(NodePhase.Routable);
    }
}
