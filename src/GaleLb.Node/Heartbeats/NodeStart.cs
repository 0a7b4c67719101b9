using GaleLb.Rpc.V1;

namespace GaleLb.Node.Heartbeats;

/// <summary>Finds the end of a node's start in its reports and in the answers to its heartbeats. Thread-safe.</summary>
internal sealed class NodeStart
{
    private readonly TaskCompletionSource _admitted = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile bool _hasAskedForDrain;

    /// <summary>Completes when the node is routable, or passes its check while an operator keeps it drained.</summary>
    public Task Admitted => _admitted.Task;

    public void Take(ServiceReport report)
    {
        if (!report.Draining.IsEmpty)
            _hasAskedForDrain = true;
    }

    public void Take(HeartbeatResponse answer)
    {
        // Until the leader has counted a pass of this process, the state may be that of an earlier one, or of a machine with its name.
        if (answer.Passes == 0)
            return;
        // A server that asks for a drain while it starts becomes routable by itself.
        bool waitsForOperator = answer.State == NodeState.Draining && !_hasAskedForDrain;
        if (answer.State == NodeState.Routable || waitsForOperator)
            _admitted.TrySetResult();
    }
}
