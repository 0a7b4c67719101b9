using GaleLb.Decisions.Health;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Local;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using HeartbeatResponse = GaleLb.Rpc.V1.HeartbeatResponse;
using ServingStatus = GaleLb.Decisions.Health.ServingStatus;

namespace GaleLb.LoadBalancer.Nodes.Heartbeats;

/// <summary>Tells a leaving node how many replicas still forward to it. The node stops its service when there are none.</summary>
internal sealed class NodeDeparture(StateStore store, AppliedWait applied)
{
    /// <summary>Adds it to the answer to a heartbeat that says LEAVING.</summary>
    public void Complete(HeartbeatResponse answer, Heartbeat heard)
    {
        if (heard.Status != ServingStatus.Leaving)
            return;
        answer.ReplicasBehind = store.State.FindNode(heard.Node) is { } node && node.Instance == heard.Description.Instance
            ? (uint)applied.CountBehind(DepartedAt(node))
            : 0;
    }

    /// <summary>The entry that took it out of the rings, or one that is never reached as long as that is to be decided.</summary>
    private static LogIndex DepartedAt(NodeRecord node) =>
        node.Phase is NodePhase.Down or NodePhase.Blacklisted ? node.LastChange : new LogIndex(ulong.MaxValue);
}
