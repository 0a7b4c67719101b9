using GaleLb.State.Commands;
using GaleLb.State.Nodes;

namespace GaleLb.State.Tests.Rules;

/// <summary>
/// A simple model of docs/operations/node-lifecycle.md, without indexes, rings or shared data. Guards are off, and decisions are never
/// outdated. Each node has its own address, and there is only one service.
/// </summary>
/// <param name="sparesLastNodes">Whether the last node of a service is not blacklisted, as from state version 4 on.</param>
/// <param name="keepsDrains">Whether a drain and the weight 0 outlast their node, as from state version 12 on.</param>
internal sealed class NaiveNodes(
    int blackListAfterFails, long blackListExpiryMs, long flowGraceMs, long forgetAfterMs, bool sparesLastNodes, bool keepsDrains)
{
    private readonly Dictionary<string, NaiveNode> _nodes = [];
    private readonly Dictionary<string, (bool Draining, bool HasWeightZero)> _forgotten = [];
    private readonly Dictionary<string, (long Until, bool Ordered)> _blacklist = [];

    private bool IsDeserted => sparesLastNodes && !_nodes.Values.Any(n => n.Phase == NodePhase.Routable && n.CanServe);

    public IEnumerable<string> Describe() => _nodes.OrderBy(n => n.Key, StringComparer.Ordinal).Select(n => $"{n.Key} {n.Value}");

    public static IEnumerable<string> Describe(ClusterState state) => state.Nodes.Values.Select(n => $"{n.Name} " + new NaiveNode
    {
        Phase = n.Phase,
        Reason = n.DownReason,
        Fails = n.Fails,
        Draining = n.Draining,
        Refused = n.FlowsRefused,
        Weight = n.WeightOverride,
        Since = n.PhaseSince.Milliseconds,
    });

    public bool Apply(Command command, long now)
    {
        bool isAccepted = Check(command, now);
        foreach ((string name, (_, bool ordered)) in _blacklist.ToArray())
        {
            if (IsDeserted && !ordered && _nodes.TryGetValue(name, out NaiveNode? node) && node.CanServe)
            {
                _blacklist.Remove(name);
                (node.Phase, node.Reason) = (NodePhase.Down, node.Reason == DownReason.None ? DownReason.Silent : node.Reason);
            }
        }

        return isAccepted;
    }

    private bool Check(Command command, long now) => command switch
    {
        NodeRegister c => Register(c, now),
        BlacklistExpired c => _blacklist.TryGetValue(c.Node, out var entry) && now >= entry.Until && EndBlacklisting(c.Node, now),
        UnbanNode c => _blacklist.ContainsKey(c.Node) && EndBlacklisting(c.Node, now),
        NodeDecision c => _nodes.TryGetValue(c.Node, out NaiveNode? node) && Decide(c, node, now),
        NodeCommand c => _nodes.TryGetValue(c.Node, out NaiveNode? node) ? Request(c, node, now) : RequestOfForgotten(c),
        _ => throw new InvalidOperationException(command.ToString()),
    };

    private bool Register(NodeRegister c, long now)
    {
        if (!_nodes.TryGetValue(c.Node, out NaiveNode? node))
        {
            bool banned = _blacklist.ContainsKey(c.Node);
            _forgotten.Remove(c.Node, out (bool Draining, bool HasWeightZero) orders);
            _nodes[c.Node] = new NaiveNode
            {
                Draining = orders.Draining,
                Weight = orders.HasWeightZero ? 0 : null,
                Phase = banned ? NodePhase.Blacklisted : c.Serving ? NodePhase.Probing : NodePhase.Down,
                Reason = banned || c.Serving ? DownReason.None : DownReason.NotServing,
                Refused = banned,
                Since = now,
            };
            return true;
        }

        if (node.Phase == NodePhase.Down && c.Serving)
            Enter(node, NodePhase.Probing, DownReason.None, refused: false, now);
        return true;
    }

    private bool Decide(NodeDecision c, NaiveNode node, long now)
    {
        bool up = node.Phase is NodePhase.Probing or NodePhase.Routable;
        switch (c)
        {
            case NodeReturned when node.Phase == NodePhase.Down:
                return Enter(node, NodePhase.Probing, DownReason.None, refused: false, now);
            case NodeRoutable when node.Phase == NodePhase.Probing:
                return Enter(node, NodePhase.Routable, DownReason.None, node.Refused, now);
            case NodeDown { Reason: DownReason.Timeout or DownReason.NotServing } down when up:
                node.Fails++;
                Enter(node, NodePhase.Down, down.Reason, node.Refused, now);
                if (node.Fails < blackListAfterFails || (IsDeserted && node.CanServe))
                    return true;
                _blacklist[c.Node] = (now + blackListExpiryMs, false);
                return Enter(node, NodePhase.Blacklisted, sparesLastNodes ? down.Reason : DownReason.None, node.Refused, now);
            case NodeDown { Reason: DownReason.Leaving or DownReason.Silent } down when up:
                return Enter(node, NodePhase.Down, down.Reason, node.Refused, now);
            case NodeFlowsRefused when !up && !node.Refused && now - node.Since >= flowGraceMs:
                node.Refused = true;
                return true;
            case NodeFailsReset when node.Phase == NodePhase.Routable && node.Fails > 0 && now - node.Since >= blackListExpiryMs:
                node.Fails = 0;
                return true;
            case NodeForget when node.Phase == NodePhase.Down && now - node.Since >= forgetAfterMs:
                if (keepsDrains && !node.CanServe)
                    _forgotten[c.Node] = (node.Draining, node.Weight == 0);
                return _nodes.Remove(c.Node);
            default:
                return false;
        }
    }

    private bool Request(NodeCommand c, NaiveNode node, long now)
    {
        switch (c)
        {
            case DrainNode:
                node.Draining = true;
                return true;
            case UndrainNode:
                if (node.Draining && node.Phase != NodePhase.Blacklisted)
                    node.Fails = 0;
                node.Draining = false;
                return true;
            case SetNodeWeight command:
                node.Weight = command.Weight;
                return true;
            case RemoveNode:
                return _nodes.Remove(c.Node);
            case BanNode ban:
                _blacklist[c.Node] = (now + (ban.DurationMs ?? blackListExpiryMs), true);
                return Enter(node, NodePhase.Blacklisted, DownReason.None, refused: true, now);
            default:
                return false;
        }
    }

    private bool RequestOfForgotten(NodeCommand c)
    {
        if (c is not (UndrainNode or RemoveNode or SetNodeWeight { Weight: null }) || !_forgotten.Remove(c.Node, out var orders))
            return false;
        orders = (orders.Draining && c is SetNodeWeight, orders.HasWeightZero && c is UndrainNode);
        if (orders != default)
            _forgotten[c.Node] = orders;
        return true;
    }

    private bool EndBlacklisting(string name, long now)
    {
        _blacklist.Remove(name);
        if (!_nodes.TryGetValue(name, out NaiveNode? node))
            return true;
        node.Fails = 0;
        return Enter(node, NodePhase.Probing, DownReason.None, refused: false, now);
    }

    private static bool Enter(NaiveNode node, NodePhase phase, DownReason reason, bool refused, long now)
    {
        (node.Phase, node.Reason, node.Refused, node.Since) = (phase, reason, refused, now);
        return true;
    }
}

internal sealed record NaiveNode
{
    public NodePhase Phase { get; set; }
    public DownReason Reason { get; set; }
    public int Fails { get; set; }
    public bool Draining { get; set; }
    public bool Refused { get; set; }
    public ushort? Weight { get; set; }
    public long Since { get; set; }
    public bool CanServe => !Draining && Weight != 0;
}
