using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using GaleLb.State.Settings;
using GaleLb.State.Texts;

namespace GaleLb.State.Rules;

/// <summary>Defines nodes that the replicas check themselves.</summary>
internal static class DefinitionRules
{
    /// <summary>Defines a node for a command that names no owner. An existing node keeps its own.</summary>
    public static CommandAnswer Define(Transition t, NodeDefinition definition)
    {
        string? group = t.State.FindNode(definition.Name)?.Group;
        if (t.State.StateVersion < StateVersions.SourceOwners)
            group ??= t.State.Groups.Values.FirstOrDefault(other => other.Sources.AnyOwns(definition))?.Name;
        return Define(t, definition, group ?? "");
    }

    public static CommandAnswer Define(Transition t, NodeDefinition definition, string group)
    {
        definition = definition with { Group = group };
        if (Check(t, definition) is { } refusal)
            return refusal;
        IEnumerable<NodeRecord> atSameAddress = definition.Addresses.SelectMany(t.State.NodesAt).DistinctBy(n => n.Name);
        IEnumerable<NodeDefinition> neighbours =
            atSameAddress.Where(n => n.IsStatic && n.Name != definition.Name).Select(n => n.Definition!);
        if (NodeCollision.Find(t.State.Services.Values.Select(s => s.Definition), neighbours.Append(definition)) is { } collision)
            return t.Conflict(collision.Message, "port");
        foreach (string service in definition.Services)
        {
            if (t.State.FindService(service) is null)
                return t.Conflict($"no service is named '{service}'", "services");
        }

        if (definition.FindLimitObstacle(t.State.Services.Values.Select(s => s.Definition)) is { } obstacle)
            return t.Conflict($"max_connections {obstacle}", "max_connections");
        return Put(t, definition);
    }

    /// <summary>Adds or changes a node whose definition was already checked.</summary>
    public static CommandAnswer Put(Transition t, NodeDefinition definition)
    {
        IPAddress? present = t.State.FindNode(definition.Name)?.SecondPlace?.Address;
        if (Equals(present, definition.SecondAddress))
            return PutFirst(t, definition);
        return t.Attempt(() => PutFirst(t, definition with { SecondAddress = present }) is { IsOk: false } refusal
            ? refusal
            : SecondAddressRules.Define(t, definition));
    }

    /// <summary>Makes all changes but that of the second address.</summary>
    private static CommandAnswer PutFirst(Transition t, NodeDefinition definition)
    {
        NodeRecord? node = t.State.FindNode(definition.Name);
        if (node?.Definition is { } present && present.Equals(definition))
            return t.Ok(TextCode.NothingToChange);
        node = HeldChangeRules.ChangePort(t, node, definition);
        if (definition.Equals(node?.Definition))
            return t.Ok();

        // The checks of the same services at the same place go on.
        bool isChecked = node?.Definition is { } former
            && definition.Equals(former with { Weight = definition.Weight, MaxConnections = definition.MaxConnections });
        CommandAnswer answer = RegistrationRules.Register(
            t,
            new NodeRegister(
                definition.Name, node?.LastChange ?? LogIndex.Zero, definition.Describe(isChecked ? node!.Instance : t.Index.Value),
                Serving: !isChecked || node!.Phase != NodePhase.Down),
            isStatic: true, definition.Group);
        if (!answer.IsOk || isChecked)
            return answer;
        if (node is not null)
            AwaitChecks(t, node);
        foreach (ServiceRecord service in t.State.ServicesOf(t.State.Nodes[definition.Name]))
            ServiceCheckRules.AwaitFirstChoice(t, service);
        return answer;
    }

    /// <summary>Keeps a changed node out of the rings of services that nobody has checked on it.</summary>
    private static void AwaitChecks(Transition t, NodeRecord before)
    {
        NodeRecord node = t.State.Nodes[before.Name];
        ImmutableArray<string> added = [.. t.State.ServicesOf(node).Select(s => s.Name).Where(s => node.Passes(s) && !before.Passes(s))];
        if (node.Phase == NodePhase.Routable && !added.IsEmpty)
        {
            node = DepartureRules.AwaitChecks(t, node, added.Select(name => t.State.Services[name]));
            t.PutNode(node, node with { NotServing = NodeDescription.Canonical(node.NotServing.AddRange(added)) });
        }

        SecondAddressRules.Await(t, t.State.Nodes[before.Name], t.State.ServicesOf(node).Where(service => !service.Includes(before)));
    }

    /// <summary>Checks a definition, except for its services and for other defined nodes.</summary>
    public static CommandAnswer? Check(Transition t, NodeDefinition definition, string prefix = "")
    {
        if (definition.Check() is { } wrong)
            return t.Invalid(prefix + wrong.Field, wrong.Message);
        if (t.State.FindNode(definition.Name) is { IsStatic: false })
            return t.Conflict($"node '{definition.Name}' sends heartbeats itself; remove it first, or use another name", prefix + "name");
        return FindHolder(definition.Address, "address") ?? FindHolder(definition.SecondAddress, SecondReport.Field);

        CommandAnswer? FindHolder(IPAddress? address, string field) =>
            address is not null && t.State.NodesAt(address).FirstOrDefault(n => !n.IsStatic && !n.Yields(address)) is { } holder
                ? t.Conflict($"address {address} is held by node '{holder.Name}'", prefix + field)
                : null;
    }
}
