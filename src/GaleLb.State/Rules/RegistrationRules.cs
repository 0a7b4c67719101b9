using System.Net;
using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Texts;

namespace GaleLb.State.Rules;

/// <summary>Registers and removes nodes, and assigns their indexes in the BPF maps.</summary>
internal static class RegistrationRules
{
    /// <param name="isStatic">Whether an operator defines the node; false if it has sent a heartbeat.</param>
    /// <param name="group">The owner of a new node.</param>
    public static CommandAnswer Register(Transition t, NodeRegister command, bool isStatic = false, string group = "")
    {
        if (NameRules.CheckNode(command.Node) is { } badName)
            return t.Invalid("node", badName);
        if (command.Description.Check() is { } wrong)
            return t.Invalid(wrong.Field, wrong.Message);
        NodeRecord? node = t.State.FindNode(command.Node);
        if ((node?.LastChange ?? LogIndex.Zero) != command.Seen)
            return t.Stale($"node '{command.Node}' has changed since index {command.Seen}");
        if (node is { IsStatic: true } && !isStatic)
            return t.Conflict($"node '{command.Node}' is defined by an operator", "node");
        if (!isStatic && AdmissionRules.FindObstacle(t.State, command.Node, command.Description) is { } closed)
            return t.Conflict(closed, "services");

        foreach (NodeRecord holder in t.State.NodesAt(command.Description.Address))
        {
            bool mayShare = holder.Name == command.Node || (holder.IsStatic && isStatic);
            if (mayShare || holder.Yields(command.Description.Address))
                continue;
            if (holder.Phase != NodePhase.Down || holder.IsStatic)
                return t.Conflict($"address {command.Description.Address} is held by node '{holder.Name}'", "address");
            LoseAddress(t, holder, new(TextCode.ClaimedBy, command.Node));
        }

        bool moves = node?.Place is null || !node.Place.Address.Equals(command.Description.Address);
        if (moves && !FindRoom(t, command.Description.Address, command.Node, node?.Group ?? group))
            return t.Conflict($"{ForwardingTable.NodesMax - 1} nodes are registered, which is the maximum");
        if (moves && node?.SecondPlace is { } second)
        {
            // A gale-node at another address may be another machine.
            if (!isStatic || second.Address.AddressFamily == command.Description.Address.AddressFamily)
                node = SecondAddressRules.Set(t, node, address: null);
        }

        SecondAddressRules.TakeFromOthers(t, command.Description.Address);
        CommandAnswer answer = node is null ? Add(t, command, isStatic, group) : Change(t, node, command, moves);
        if (!isStatic)
            AdmissionRules.Note(t, t.State.Nodes[command.Node]);
        return answer;
    }

    /// <summary>Whether a node can get a place at an address. Gives up that of a removed node if necessary.</summary>
    public static bool FindRoom(Transition t, IPAddress address, string name, string group)
    {
        if (LingeringRules.FindOwn(t.State, name, group, address) is not null || HasFreeIndex(t.State, IpKey.Of(address)))
            return true;
        LingeringRules.MakeRoom(t, nodes: 1);
        return HasFreeIndex(t.State, IpKey.Of(address));
    }

    /// <summary>Takes the address from a node, because another one uses it.</summary>
    public static void LoseAddress(Transition t, NodeRecord node, StateText cause)
    {
        NodePlace? place = node.Place;
        bool wasUp = node.Phase is NodePhase.Probing or NodePhase.Routable;
        t.PutNode(node, node with
        {
            Place = null,
            SecondPlace = null,
            SecondNotServing = [],
            Phase = wasUp ? NodePhase.Down : node.Phase,
            PhaseSince = wasUp ? t.Now : node.PhaseSince,
            DownReason = ReasonWithoutAddress(t.State, node),
            SuspectSince = null,
        });
        if (place is not null)
            FreeIndex(t, place.Index);
        if (node.SecondPlace is not null)
            Retire(t, node.SecondPlace, node.Name);
        t.Record(EventKind.NodeAddressLost, node.Name, cause);
    }

    /// <summary>Deletes a node's record. Its place stays in the table, with its flows refused, until it is released.</summary>
    public static void Drop(Transition t, NodeRecord node)
    {
        t.DropNode(node);
        foreach (NodePlace place in node.Places)
            Retire(t, place, node.Name);
    }

    public static CommandAnswer Release(Transition t, PlaceReleased command)
    {
        foreach ((IpKey address, RetiredPlace retired) in t.State.Retired)
        {
            if (retired.Place.Index != command.Index || retired.Place.Generation != command.Generation)
                continue;
            if (t.Now.Since(retired.Since) < t.State.NodeHealth.FlowGraceMs)
                return t.Conflict($"the place of '{retired.Name}' is kept for flow_grace");
            DropRetired(t, address);
            t.Record(EventKind.PlaceReleased, retired.Name, new(TextCode.IndexFree, retired.Place.Index.Value));
            return t.Ok();
        }

        return t.NotFound($"no place {command.Index.Value} of generation {command.Generation.Value} is retired");
    }

    private static DownReason ReasonWithoutAddress(ClusterState state, NodeRecord node)
    {
        if (node.Phase == NodePhase.Blacklisted)
            return DownReason.None;
        return node.HasStopped && state.StateVersion >= StateVersions.OrderlyReplacements ? node.DownReason : DownReason.AddressLost;
    }

    private static CommandAnswer Add(Transition t, NodeRegister command, bool isStatic, string group)
    {
        NodeDescription description = command.Description;
        BlacklistEntry? banned = t.State.Blacklist.GetValueOrDefault(command.Node);
        NodePhase phase = command.Serving ? NodePhase.Probing : NodePhase.Down;
        if (banned is not null)
            phase = NodePhase.Blacklisted;
        t.PutNode(null, description.CopyTo(new NodeRecord
        {
            Name = command.Node,
            Instance = description.Instance,
            IsStatic = isStatic,
            Group = group,
            Place = GivePlace(t, description.Address, command.Node, group),
            Phase = phase,
            PhaseSince = t.Now,
            DownReason = phase == NodePhase.Down ? DownReason.NotServing : DownReason.None,
            Refusal = banned is null ? FlowRefusal.None : FlowRefusal.All,
            RegisteredIndex = t.Index,
        }));
        t.Record(EventKind.NodeRegistered, command.Node, new(TextCode.RegisteredAt, $"{description.Address}", Describe(phase)));
        return t.Ok();
    }

    private static CommandAnswer Change(Transition t, NodeRecord node, NodeRegister command, bool moves)
    {
        NodeDescription description = command.Description;
        NodePlace? left = moves ? node.Place : null;
        bool elsewhere = moves || description.Port != node.Port;
        NodeRecord after = description.CopyTo(node) with
        {
            Instance = description.Instance,
            FormerPort = elsewhere ? null : node.FormerPort,
            Place = moves ? GivePlace(t, description.Address, node.Name, node.Group) : node.Place,
        };

        // The old endpoint passed the checks. The new one must pass them, too.
        bool needsProbing = node.Phase == NodePhase.Down || (elsewhere && node.Phase == NodePhase.Routable);
        bool hasRestarted = !node.IsStatic && node.Instance != after.Instance;
        if (command.Serving && needsProbing)
        {
            after = after with
            {
                Phase = NodePhase.Probing,
                PhaseSince = t.Now,
                DownReason = DownReason.None,
                SuspectSince = null,
                Refusal = FlowRefusal.None,
            };
        }
        else if (node.Phase == NodePhase.Down && (node.EffectiveWeight == 0 || hasRestarted))
        {
            // The weight may end the drain, or only the former process has asked for it.
            after = HealthRules.AfterDrain(t, after);
        }

        t.PutNode(node, after);
        if (left is not null)
            Retire(t, left, node.Name);
        t.Record(EventKind.NodeChanged, node.Name, DescribeChange(node, after, t.State.StateVersion));
        return t.Ok();
    }

    private static StateText DescribeChange(NodeRecord before, NodeRecord after, uint stateVersion)
    {
        List<StateText> changes = [];
        // A static node has no process. Its instance changes only so that its checks begin anew.
        if (before.Instance != after.Instance && (!after.IsStatic || stateVersion < StateVersions.CurrentReasons))
            changes.Add(TextCode.ProcessRestarted);
        if (!Equals(before.Place?.Address, after.Place?.Address))
        {
            changes.Add(new(
                TextCode.AddressChanged, before.Place?.Address.ToString() ?? (StateText)TextCode.NoAddress, $"{after.Place?.Address}"));
        }

        if (before.Port != after.Port)
            changes.Add(new(TextCode.PortChanged, before.Port, after.Port));
        if (before.Weight != after.Weight)
            changes.Add(new(TextCode.WeightChanged, before.Weight, after.Weight));
        if (before.MaxConnections != after.MaxConnections)
            changes.Add(new(TextCode.MaxConnectionsChanged, before.MaxConnections, after.MaxConnections));
        if (!before.Services.AsSpan().SequenceEqual(after.Services.AsSpan()))
            changes.Add(after.Services.IsEmpty ? TextCode.ServesAll : new StateText(TextCode.ServesSome, after.Services.Length));
        if (before.Phase != after.Phase)
            changes.Add(new(TextCode.PhaseChanged, Describe(before.Phase), Describe(after.Phase)));
        return changes.Count == 0 ? TextCode.NothingChanged : new StateText(TextCode.List, [.. changes]);
    }

    private static TextCode Describe(NodePhase phase) => phase switch
    {
        NodePhase.Probing => TextCode.Probing,
        NodePhase.Routable => TextCode.Routable,
        NodePhase.Down => TextCode.Down,
        _ => TextCode.Blacklisted,
    };

    private static bool HasFreeIndex(ClusterState state, IpKey address) =>
        state.NodeIndexNext < ForwardingTable.NodesMax || !state.NodeIndexesFree.IsEmpty || state.Retired.ContainsKey(address);

    /// <summary>
    /// Assigns a place with an unused index or, if there is none, with the one that has been free for longest. The generation is higher
    /// than all previous ones. A node that comes back while its connections last gets its former place instead.
    /// </summary>
    public static NodePlace GivePlace(Transition t, IPAddress at, string name, string group)
    {
        IpKey address = IpKey.Of(at);
        if (t.State.Retired.ContainsKey(address))
            DropRetired(t, address);
        if (LingeringRules.FindOwn(t.State, name, group, at) is { } own)
        {
            t.State = t.State with { Lingering = t.State.Lingering.Remove(own) };
            return own.Place;
        }

        ClusterState state = t.State;
        ushort index = state.NodeIndexNext;
        if (index < ForwardingTable.NodesMax)
        {
            state = state with { NodeIndexNext = (ushort)(index + 1) };
        }
        else
        {
            index = state.NodeIndexesFree[0];
            state = state with { NodeIndexesFree = state.NodeIndexesFree.RemoveAt(0) };
        }

        t.State = state with { GenerationNext = state.GenerationNext + 1 };
        return new NodePlace(new NodeIndex(index), new Generation(state.GenerationNext), at);
    }

    /// <summary>Ends the flows of a place, unless <see cref="LingeringRules"/> keeps it.</summary>
    public static void Retire(Transition t, NodePlace place, string name)
    {
        if (LingeringRules.IsKept(t.State, name, place))
            return;
        if (t.State.NodesAt(place.Address).Any() || t.State.Retired.ContainsKey(IpKey.Of(place.Address)))
            FreeIndex(t, place.Index);
        else
            t.State = t.State with { Retired = t.State.Retired.SetItem(IpKey.Of(place.Address), new RetiredPlace(place, name, t.Now)) };
    }

    private static void DropRetired(Transition t, IpKey address)
    {
        RetiredPlace retired = t.State.Retired[address];
        t.State = t.State with { Retired = t.State.Retired.Remove(address) };
        FreeIndex(t, retired.Place.Index);
    }

    private static void FreeIndex(Transition t, NodeIndex index) =>
        t.State = t.State with { NodeIndexesFree = t.State.NodeIndexesFree.Add(index.Value) };
}
