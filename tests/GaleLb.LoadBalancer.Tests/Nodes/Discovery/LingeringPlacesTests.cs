using System.Net;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Tests.Nodes.Discovery;

public sealed class LingeringPlacesTests
{
    [Theory]
    [InlineData(true, false, 1)]
    [InlineData(false, false, 0)]
    [InlineData(true, true, 0)]
    public async Task Round_RemovedNode_KeepsItsPlaceWhileAnotherReplicaHasConnections(bool isUsed, bool hasFailed, int places)
    {
        await using PeerDouble other = await PeerDouble.StartAsync(new MemberId(0x22));
        await using NodeSide side = await NodeSide.LinkedToAsync(other);
        side.Replica.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        side.Apply(new DefineNode(new("db", IPAddress.Parse("10.98.2.11"), 0, 100, [])));
        if (hasFailed)
            side.Apply(new NodeDown("db", side.Node("db").LastChange, DownReason.Timeout));
        side.Apply(new ApplySettings(side.State.Baseline, [], Prune: true, Overrides.None));
        side.Tables.Release();
        side.Tables.Reconcile();
        side.AddMember(other.Id, other.Address);
        other.Use = new NodeUseList { Nodes = { new NodeUse { Node = side.State.Lingering.Single().Key, Connections = isUsed } } };

        for (int round = 0; round < 8; round++)
        {
            side.Time.Advance(TimeSpan.FromSeconds(5));
            await side.Sources.RunOnceAsync(CancellationToken.None);
            await side.Sources.Releasing;
        }

        side.State.Lingering.Should().HaveCount(places);
    }
}
