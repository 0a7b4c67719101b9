using GaleLb.Api;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.LoadBalancer.Traffic;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;
using Microsoft.Extensions.Logging.Abstractions;

namespace GaleLb.LoadBalancer.Tests.Traffic;

public sealed class ClusterTrafficTests : IAsyncLifetime
{
    private PeerDouble _second = null!;
    private PeerDouble _third = null!;
    private NodeSide _side = null!;
    private ClusterTraffic _traffic = null!;

    public async Task InitializeAsync()
    {
        (_second, _third) = (await PeerDouble.StartAsync(new MemberId(0x22)), await PeerDouble.StartAsync(new MemberId(0x33)));
        _side = await NodeSide.LinkedToAsync(_second, _third);
        _side.Replica.Membership = new Membership(
            [new Member(SoleReplica.Id, SoleReplica.Address, MemberRole.Voter), Member(_second), Member(_third)]);
        _traffic = new ClusterTraffic(_side.Replica, _side.Network, _side.Traffic, _side.Time, NullLogger<ClusterTraffic>.Instance);
    }

    public async Task DisposeAsync()
    {
        await _traffic.DisposeAsync();
        await _side.DisposeAsync();
        await _second.DisposeAsync();
        await _third.DisposeAsync();
    }

    /// <summary>The third replica has been running for a shorter time.</summary>
    [Fact]
    public async Task Read_AllReplicas_AddsTheirTraffic()
    {
        _second.Traffic = Traffic(1, 2, 3);
        _third.Traffic = Traffic(10, 20);

        TrafficDocument all = await _traffic.ReadAsync(CancellationToken.None);

        all.Replicas.Should().HaveCount(3).And.OnlyContain(replica => replica.Missing == null);
        all.Connections.Recent.Should().Equal(1, 12, 23);
        TrafficRatesDocument web = all.Services.Single();
        (web.Name, web.Connections, web.Packets, web.Bytes).Should().Be(("web", 23, 230, 2300));
        web.History.Recent.Should().Equal(1, 12, 23);
    }

    [Fact]
    public async Task Read_AllReplicas_AddsTheirTotals()
    {
        ReplicaTraffic each = Traffic(1, 2);
        each.Totals.Add(new ServiceTotals { Name = "web", Connections = 10, Refused = 1, Failed = 2, Retries = 3 });
        (_second.Traffic, _third.Traffic) = (each, each);

        TrafficDocument all = await _traffic.ReadAsync(CancellationToken.None);

        all.Services.Single().Totals.Should().Be(new ServiceTotalsDocument { Connections = 20, Refused = 2, Failed = 4, Retries = 6 });
    }

    [Fact]
    public async Task Read_ReplicaWithoutAnAnswer_IsNamed()
    {
        _second.Traffic = Traffic(1, 2, 3);

        TrafficDocument all = await _traffic.ReadAsync(CancellationToken.None);

        all.Replicas.Select(replica => (replica.Address, replica.Missing)).Should().Equal(
            (SoleReplica.Address, null), (_second.Address, null), (_third.Address, "does not answer"));
        all.Connections.Recent.Should().Equal(1, 2, 3);
    }

    [Fact]
    public async Task Read_ReplicaThatHasFailed_KeepsItsPast()
    {
        (_second.Traffic, _third.Traffic) = (Traffic(1, 2, 3), Traffic(10, 20, 30));
        await _traffic.ReadAsync(CancellationToken.None);

        _side.Directory.Update(_third.Address, peer => peer with { IntroducedAt = 0, Refusal = "gone" });
        _side.Time.Advance(2 * TrafficMeter.Step);
        _second.Traffic = Traffic(1, 2, 3, 4, 5);
        TrafficDocument all = await _traffic.ReadAsync(CancellationToken.None);

        all.Replicas[2].Missing.Should().Be("does not answer");
        all.Connections.Recent.Should().Equal(11, 22, 33, 4, 5);
        all.Services.Single().Connections.Should().Be(5);
    }

    private static Member Member(PeerDouble peer) => new(peer.Id, peer.Address, MemberRole.Voter);

    private static ReplicaTraffic Traffic(params float[] connections)
    {
        TrafficHistory history = new() { Recent = { connections } };
        return new ReplicaTraffic
        {
            Connections = history,
            Packets = history,
            Bytes = history,
            Services =
                { new TrafficRates
                {
                    Name = "web",
                    Connections = connections[^1],
                    Packets = 10 * connections[^1],
                    Bytes = 100 * connections[^1],
                    History = history,
                } },
        };
    }
}
