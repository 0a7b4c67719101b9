using System.Collections.Immutable;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using GaleLb.State.Settings;

namespace GaleLb.State.Rules;

/// <summary>
/// Adds, replaces and removes many services and nodes with one entry. Only the result has to be valid, so two services can swap their
/// ports.
/// </summary>
/// <param name="Services">The new and changed services.</param>
/// <param name="Nodes">The new and changed nodes.</param>
internal sealed record DefinitionChange(
    ImmutableArray<ServiceDefinition> Services, ImmutableArray<NodeDefinition> Nodes, ImmutableArray<string> RemovedServices,
    ImmutableArray<string> RemovedNodes)
{
    /// <summary>The operator's file before the change; null for the change of a group.</summary>
    public ClusterSettings? FormerFile { get; init; }

    public bool IsEmpty => !ChangesServices && !ChangesNodes;

    private bool ChangesServices => !Services.IsEmpty || !RemovedServices.IsEmpty;

    private bool ChangesNodes => !Nodes.IsEmpty || !RemovedNodes.IsEmpty;

    /// <summary>Returns a refusal for each service and node that does not fit, with its key in a file as the field.</summary>
    public IEnumerable<(object Definition, CommandAnswer Refusal)> FindMisfits(Transition t)
    {
        HashSet<string> replaced = [.. RemovedServices, .. Services.Select(service => service.Name)];
        List<ServiceDefinition> fitting = [.. t.State.Services.Values.Select(s => s.Definition).Where(s => !replaced.Contains(s.Name))];
        foreach (ServiceDefinition service in Services)
        {
            if (Check(t, service, fitting) is { } refusal)
                yield return (service, refusal);
            else
                fitting.Add(service);
        }

        foreach (NodeDefinition node in Nodes)
        {
            if (DefinitionRules.Check(t, node, $"nodes.{node.Name}.") is { } refusal)
                yield return (node, refusal);
        }
    }

    /// <summary>Carries out a change without misfits. After a refusal, the caller has to discard the state.</summary>
    /// <returns>The refusal; null if there is none.</returns>
    public CommandAnswer? CarryOut(Transition t, Overrides overrides)
    {
        ClusterState before = t.State;
        GracefulChange? graceful = GracefulChange.Begin(t, this, overrides.HasFlag(Overrides.EndConnections));
        // Removals come first: they free ids and indexes, and nobody waits for the checks of nodes that leave.
        foreach (string service in RemovedServices.Where(t.State.Services.ContainsKey))
            ServiceRules.Remove(t, t.State.Services[service]);
        foreach (string node in RemovedNodes)
            NodeCommandRules.Apply(t, new RemoveNode(node, Force: true));
        foreach (ServiceDefinition service in Services)
            ServiceRules.Put(t, service, coming: Nodes);
        foreach (NodeDefinition node in Nodes)
        {
            if (DefinitionRules.Put(t, node) is { IsOk: false } refusal)
                return refusal with { Field = $"nodes.{node.Name}" };
        }

        graceful?.Finish();
        NodeCollision? collision = NodeCollision.Find(
            t.State.Services.Values.Select(s => s.Definition), t.State.Nodes.Values.Select(n => n.Definition).OfType<NodeDefinition>());
        if (collision is not null)
            return t.Conflict(collision.Message, $"nodes.{collision.Node.Name}.port");
        return overrides.HasFlag(Overrides.IgnoreGuards) ? null : CommandGuard.RefuseLoss(t, before);
    }

    private static CommandAnswer? Check(Transition t, ServiceDefinition service, List<ServiceDefinition> others)
    {
        string prefix = $"services.{service.Name}.";
        if (service.Check(t.State.StateVersion) is { } wrong)
            return t.Invalid(prefix + wrong.Field, wrong.Message);
        if (AddressRules.CheckService(t, service, prefix + "addresses") is { } taken)
            return taken;
        int rows = service.Rows;
        foreach (ServiceDefinition other in others)
        {
            rows += other.Rows;
            if (ServiceCollision.Find(service, other) is { } where)
                return t.Conflict($"service '{other.Name}' is already at {where}", prefix + "port");
        }

        int rowsMax = ForwardingTable.AddressesMaxIn(t.State.StateVersion);
        if (rows > rowsMax)
            return t.Conflict($"services can have at most {rowsMax} addresses in total", prefix + "addresses");
        if (others.Count >= ForwardingTable.ServicesMax)
            return t.Conflict($"at most {ForwardingTable.ServicesMax} services are possible", prefix + "name");
        return null;
    }
}
