using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Texts;

namespace GaleLb.State.Rules;

/// <summary>Gives nodes their addresses in the other IP version. That changes neither the phase of a node nor a ring.</summary>
internal static class SecondAddressRules
{
    /// <summary>Reported addresses leave this many indexes to new nodes.</summary>
    private const int IndexesReserved = 1024;

    /// <summary>Whether a gale-node can have the second address that it reports.</summary>
    public static bool CanClaim(ClusterState state, NodeRecord node, IPAddress address)
    {
        if (address.Equals(node.SecondPlace?.Address))
            return true;
        if (node.Place is null || SecondReport.Check(node.Place.Address, address) is not null)
            return false;
        int free = ForwardingTable.NodesMax - state.NodeIndexNext + state.NodeIndexesFree.Count;
        return free > IndexesReserved && !state.NodesAt(address).Any();
    }

    public static CommandAnswer Apply(Transition t, NodeRecord node, NodeSecondAddress command)
    {
        if (NodeDescription.CheckServices("not_serving", command.NotServing) is { } wrong)
            return t.Invalid(wrong.Field, wrong.Message);
        if (node.IsDefined && !Equals(command.Address, node.SecondPlace?.Address))
            return t.Conflict($"node '{node.Name}' is defined by an operator", "node");
        if (command.Address is not null && !CanClaim(t.State, node, command.Address))
            return t.Conflict($"node '{node.Name}' cannot have the second address {command.Address}", SecondReport.Field);
        node = Set(t, node, command.Address);
        if (command.Address is null || command.NotServing.SequenceEqual(node.SecondNotServing))
            return t.Ok();
        t.PutNode(node, node with { SecondNotServing = command.NotServing });
        t.Record(EventKind.NodeChanged, node.Name, command.NotServing.IsEmpty
            ? new StateText(TextCode.SecondServesAll, $"{command.Address}")
            : new StateText(TextCode.SecondDoesNotServe, $"{command.Address}", string.Join(", ", command.NotServing)));
        return t.Ok();
    }

    /// <summary>Gives a node the second address of its definition. A new one gets clients after its checks.</summary>
    public static CommandAnswer Define(Transition t, NodeDefinition definition)
    {
        NodeRecord node = t.State.Nodes[definition.Name];
        if (definition.SecondAddress is not { } address || address.Equals(node.SecondPlace?.Address))
        {
            Set(t, node, definition.SecondAddress);
            return t.Ok();
        }

        if (!RegistrationRules.FindRoom(t, address, node.Name, node.Group))
            return t.Conflict($"the nodes have {ForwardingTable.NodesMax - 1} addresses, which is the maximum", SecondReport.Field);
        TakeFromOthers(t, address);
        node = Set(t, node, address);
        ImmutableArray<string> awaited =
            [.. t.State.ServicesOf(node).Where(s => s.UsesSecond(address) && s.Forwarded.EffectiveCheck is not null).Select(s => s.Name)];
        t.PutNode(node, node with { SecondNotServing = awaited });
        return t.Ok();
    }

    public static void TakeFromOthers(Transition t, IPAddress address)
    {
        foreach (NodeRecord holder in t.State.NodesAt(address).Where(holder => holder.Yields(address)))
            Set(t, holder, address: null);
    }

    /// <summary>Returns the node with another second address. Connections to the former one last, unless the change is forced.</summary>
    public static NodeRecord Set(Transition t, NodeRecord node, IPAddress? address)
    {
        NodePlace? left = node.SecondPlace;
        if (Equals(left?.Address, address))
            return node;
        if (left is not null && t.Command is not (ApplySettings { Force: true } or ChangeGroup { Force: true }))
            LingeringRules.Keep(t, node, left, new FlowEndings(t.State));
        NodePlace? place = address is null ? null : RegistrationRules.GivePlace(t, address, node.Name, node.Group);
        NodeRecord after = t.PutNode(node, node with { SecondPlace = place, SecondNotServing = [] });
        if (left is not null)
            RegistrationRules.Retire(t, left, node.Name);
        t.Record(EventKind.NodeChanged, node.Name, new(TextCode.SecondAddressChanged, Describe(left), Describe(place)));
        return after;
    }

    private static StateText Describe(NodePlace? place) => place?.Address.ToString() ?? (StateText)TextCode.NoAddress;
}
