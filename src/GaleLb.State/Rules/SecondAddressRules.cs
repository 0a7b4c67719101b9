using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using GaleLb.State.Texts;

namespace GaleLb.State.Rules;

/// <summary>Gives nodes their addresses in the other IP version. That changes neither the phase of a node nor a ring.</summary>
internal static class SecondAddressRules
{
    /// <summary>Reported addresses leave this many indexes to new nodes.</summary>
    private const int IndexesReserved = 1024;

    /// <summary>Whether a gale-node can have the second address that it reports. It can take that of a gale-node that is down.</summary>
    public static bool CanClaim(ClusterState state, NodeRecord node, IPAddress address)
    {
        if (address.Equals(node.SecondPlace?.Address))
            return true;
        if (node.Place is null || SecondReport.Check(node.Place.Address, address) is not null)
            return false;
        int free = ForwardingTable.NodesMax - state.NodeIndexNext + state.NodeIndexesFree.Count;
        return free > IndexesReserved && state.NodesAt(address).All(holder => holder.Yields(address) && holder.Phase == NodePhase.Down);
    }

    public static CommandAnswer Apply(Transition t, NodeRecord node, NodeSecondAddress command)
    {
        if (NodeDescription.CheckServices("not_serving", command.NotServing) is { } wrong)
            return t.Invalid(wrong.Field, wrong.Message);
        if (node.IsStatic && !Equals(command.Address, node.SecondPlace?.Address))
            return t.Conflict($"node '{node.Name}' is defined by an operator", "node");
        if (command.Address is not null && !CanClaim(t.State, node, command.Address))
            return t.Conflict($"node '{node.Name}' cannot have the second address {command.Address}", SecondReport.Field);
        if (command.Address is not null && !command.Address.Equals(node.SecondPlace?.Address))
            TakeFromOthers(t, command.Address);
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
        Await(t, node, t.State.ServicesOf(node));
        return t.Ok();
    }

    /// <summary>Keeps the clients of a service from the second addresses that it has not used so far, until they are checked.</summary>
    /// <param name="former">Null if the service is new.</param>
    public static void AwaitService(Transition t, string name, ServiceRecord? former)
    {
        ServiceRecord service = t.State.Services[name];
        NodeRecord[] added = [.. t.State.Nodes.Values.Where(node => Checks(t, service, node) && IsAdded(node))];
        if (added.Length == 0)
            return;
        t.PutService(service with { CheckChange = t.Index });
        foreach (NodeRecord node in added)
            Await(t, node, [service]);

        // A newly listed node that counts as draining stands in with both addresses, so that a replaced list leaves no gap.
        bool IsAdded(NodeRecord node) =>
            former?.UsesSecond(node.SecondPlace!.Address) != true || (!former.Includes(node) && !node.DrainRequests.Contains(name));
    }

    /// <summary>Keeps the clients of these services from the second address of a node, until it has passed their checks.</summary>
    public static void Await(Transition t, NodeRecord node, IEnumerable<ServiceRecord> services)
    {
        string[] awaited = [.. services.Where(service => Checks(t, service, node)).Select(service => service.Name)];
        if (awaited.Length == 0)
            return;
        ImmutableArray<string> all = [.. node.SecondNotServing.Where(t.State.Services.ContainsKey).Union(awaited)];
        t.PutNode(node, node with { SecondNotServing = NodeDescription.Canonical(all) });
    }

    public static void TakeFromOthers(Transition t, IPAddress address)
    {
        foreach (NodeRecord holder in t.State.NodesAt(address).Where(holder => holder.Yields(address)))
            Set(t, holder, address: null);
    }

    /// <summary>Returns the node with another second address. Connections to the former one last, unless the change ends them.</summary>
    public static NodeRecord Set(Transition t, NodeRecord node, IPAddress? address)
    {
        NodePlace? left = node.SecondPlace;
        if (Equals(left?.Address, address))
            return node;
        if (left is not null && !t.Overrides.HasFlag(Overrides.EndConnections))
            LingeringRules.Keep(t, node, left, new FlowEndings(t.State));
        NodePlace? place = address is null ? null : RegistrationRules.GivePlace(t, address, node.Name, node.Group);
        NodeRecord after = t.PutNode(node, node with { SecondPlace = place, SecondNotServing = [] });
        if (left is not null)
            RegistrationRules.Retire(t, left, node.Name);
        t.Record(EventKind.NodeChanged, node.Name, new(TextCode.SecondAddressChanged, Describe(left), Describe(place)));
        return after;
    }

    private static bool Checks(Transition t, ServiceRecord service, NodeRecord node)
    {
        bool isUsed = node.SecondPlace is { } second && service.UsesSecond(second.Address) && service.Includes(node);
        return isUsed && service.Forwarded.CheckIn(t.State.StateVersion) is not null;
    }

    private static StateText Describe(NodePlace? place) => place?.Address.ToString() ?? (StateText)TextCode.NoAddress;
}
