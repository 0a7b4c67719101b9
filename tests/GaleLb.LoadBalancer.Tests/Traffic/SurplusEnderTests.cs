using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.LoadBalancer.Traffic;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.Extensions.Logging.Abstractions;

namespace GaleLb.LoadBalancer.Tests.Traffic;

/// <summary>Two other replicas have the 24 connections of node-1. None goes to node-2.</summary>
public sealed class SurplusEnderTests : IAsyncLifetime
{
    private readonly ulong[] _ended = [0, 0];
    private ApiHarness _nodes = null!;
    private PeerDouble[] _peers = [];
    private NodeSide _side = null!;
    private SurplusEnder _ender = null!;

    public async Task InitializeAsync()
    {
        _nodes = (await ApiHarness.StartAsync()).WithRoutable(2);
        _peers = [await PeerDouble.StartAsync(new MemberId(0x22)), await PeerDouble.StartAsync(new MemberId(0x33))];
        (_peers[0].Called, _peers[1].Called) = (request => Answer(0, 16, request), request => Answer(1, 8, request));
        _side = await NodeSide.LinkedToAsync(_peers);
        Array.ForEach(_peers, peer => _side.AddMember(peer.Id, peer.Address));
        _ender = new(() => _nodes.State, _side.Cluster.Connections, _side.Time, NullLogger.Instance);
    }

    public async Task DisposeAsync()
    {
        await _side.DisposeAsync();
        await _nodes.DisposeAsync();
        foreach (PeerDouble peer in _peers)
            await peer.DisposeAsync();
    }

    [Fact]
    public async Task End_SeveralReplicas_EachEndsItsPartOnce()
    {
        SurplusCount plan = await _ender.CountAsync("default", CancellationToken.None);
        EndedSurplus ended = await _ender.EndAsync("default", plan, TimeSpan.Zero, "test", CancellationToken.None);

        _ended.Should().Equal(10, 2);
        (ended.Nodes["node-1"], ended.Replicas[_peers[0].Id], ended.Stopped).Should().Be((12, 10, null));
    }

    [Fact]
    public async Task Count_ReplicaWithoutAnAnswer_IsAnObstacle()
    {
        _peers[1].Called = _ => throw new RpcException(new Status(StatusCode.Unavailable, ""));

        SurplusCount plan = await _ender.CountAsync("default", CancellationToken.None);

        plan.Obstacle.Should().Be($"replica {_peers[1].Address} does not answer");
        _ended.Should().Equal(0, 0);
    }

    [Fact]
    public async Task End_ReplicaFailsToEndItsPart_Stops()
    {
        SurplusCount plan = await _ender.CountAsync("default", CancellationToken.None);
        _peers[0].Called = request =>
            request is ConnectionQuery ? Answer(0, 16, request) : throw new RpcException(new Status(StatusCode.Aborted, "no program"));

        EndedSurplus ended = await _ender.EndAsync("default", plan, TimeSpan.FromMinutes(1), "test", CancellationToken.None);

        ended.Stopped.Should().Be($"replica {_peers[0].Address} has failed: no program");
    }

    private ConnectionCounts Answer(int replica, ulong open, IMessage request)
    {
        if (request is not ConnectionQuotas quotas)
            return new ConnectionCounts { Total = open, Nodes = { ["node-1"] = open } };
        ulong count = quotas.Nodes.GetValueOrDefault("node-1");
        _ended[replica] += count;
        return new ConnectionCounts { Total = count, Nodes = { quotas.Nodes } };
    }
}
