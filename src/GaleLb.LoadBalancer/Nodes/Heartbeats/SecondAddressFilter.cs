using System.Net;
using GaleLb.Decisions.Health;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Nodes.Heartbeats;

/// <summary>Removes a second address that is not allowed from the heartbeats of one stream. Not thread-safe.</summary>
internal sealed class SecondAddressFilter(SecondAddresses rules)
{
    /// <summary>The rules read all services and members, so an unchanged claim is examined only once in so many heartbeats.</summary>
    private const int HeartbeatsPerLook = 10;

    private (IPAddress First, IPAddress? Second, ushort Port)? _claim;
    private string? _obstacle;
    private bool _isWarning;
    private int _heartbeats;

    /// <param name="isAutomatic">Whether the node has found its second address by itself.</param>
    public Heartbeat Filter(Heartbeat heard, bool isAutomatic, ClusterState state)
    {
        NodeDescription node = heard.Description;
        (IPAddress, IPAddress? Second, ushort) claim = (node.Address, heard.Second?.Address, node.Port);
        if (!claim.Equals(_claim) || ++_heartbeats == HeartbeatsPerLook)
        {
            (_claim, _heartbeats) = (claim, 0);
            NodeDefinition described =
                new(heard.Node, node.Address, node.Port, node.Weight, node.Services) { SecondAddress = claim.Second };
            string? separate = isAutomatic ? SecondAddresses.FindSeparateNode(state, described) : null;
            _obstacle = separate ?? rules.FindObstacleOfClaim(state, described);
            _isWarning = separate is null;
        }

        if (_obstacle is null)
            return heard;
        bool warns = _isWarning && heard.Detail.Length == 0;
        return heard with { Second = null, Detail = warns ? $"warning: {Unused(_obstacle)}" : heard.Detail };
    }

    /// <summary>Tells the node why its second address is not used, unless the answer has another reason.</summary>
    public void Complete(HeartbeatResponse answer, Heartbeat heard, ClusterState state)
    {
        if (answer.Reason.Length > 0)
            return;
        if (_obstacle is not null)
            answer.Reason = Unused(_obstacle);
        else if (heard.Second is { } second && state.NodesAt(second.Address).FirstOrDefault(n => n.Name != heard.Node) is { } holder)
            answer.Reason = Unused($"{second.Address} is held by node '{holder.Name}'");
    }

    private static string Unused(string reason) => $"its second address is not used: {reason}";
}
