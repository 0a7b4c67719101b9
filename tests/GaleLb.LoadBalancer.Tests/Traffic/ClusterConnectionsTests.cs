using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;
using Grpc.Core;

namespace GaleLb.LoadBalancer.Tests.Traffic;

public sealed class ClusterConnectionsTests
{
    /// <summary>The other replica counts 2 connections, and ends 5 with the copies.</summary>
    [Theory]
    [InlineData(StatusCode.OK, StatusCode.OK, 2ul, null)]
    [InlineData(StatusCode.Unavailable, StatusCode.OK, 5ul, null)]
    [InlineData(StatusCode.OK, StatusCode.Aborted, null, "has failed: no program")]
    [InlineData(StatusCode.OK, StatusCode.Unavailable, null, "does not answer")]
    public async Task End_OnAnotherReplica_ShowsItsCountOnlyIfItHasEndedThem(
        StatusCode counting, StatusCode ending, ulong? total, string? missing)
    {
        await using PeerDouble peer = await PeerDouble.StartAsync(new MemberId(0x22));
        await using NodeSide side = await NodeSide.LinkedToAsync(peer);
        side.AddMember(peer.Id, peer.Address);
        Queue<(StatusCode, ulong)> answers = new([(counting, 2ul), (ending, 5ul)]);
        peer.Called = _ =>
        {
            (StatusCode code, ulong count) = answers.Dequeue();
            return code == StatusCode.OK ? new ConnectionCounts { Total = count } : throw new RpcException(new Status(code, "no program"));
        };

        ReplicaAnswer<ConnectionCounts>[] all = await side.Cluster.Connections.EndAsync(new() { Node = "n1" }, "", CancellationToken.None);

        (all[1].Answer?.Total, all[1].Missing).Should().Be((total, missing));
    }
}
