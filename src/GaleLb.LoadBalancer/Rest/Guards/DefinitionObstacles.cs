using System.Net;
using GaleLb.LoadBalancer.Addresses;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.Nodes;
using GaleLb.LoadBalancer.Rest.Requests;
using GaleLb.State;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using GaleLb.State.Settings;

namespace GaleLb.LoadBalancer.Rest.Guards;

/// <summary>Checks the definitions of a file against this machine, as those of single requests are checked.</summary>
internal sealed class DefinitionObstacles(
    ServiceRequestParser services, NodeRequestParser nodes, MachineAddresses machines, SelfPorts selfPorts, LocalNodes localNodes,
    IStateSource store)
{
    /// <summary>Returns the first obstacle; null if there is none.</summary>
    public Problem? Find(ClusterSettings settings)
    {
        IEnumerable<Problem?> problems =
            settings.Services.Select(Find).Concat(settings.Nodes.Select(node => Find(node, isOfOperator: true)));
        return problems.FirstOrDefault(problem => problem is not null)
            ?? FindTakenPort(settings) ?? FindMachineAddress(settings);
    }

    /// <summary>Returns the first service of a file that takes a group's port at a replica's own address; null if none does.</summary>
    public Problem? FindTakenPort(ClusterSettings settings) => settings.Services
        .Select(service => selfPorts.FindTaken(store.State, service, owner: "")?.At($"services.{service.Name}"))
        .FirstOrDefault(problem => problem is not null);

    /// <inheritdoc cref="Find(ClusterSettings)"/>
    public Problem? FindMachineAddress(ClusterSettings settings) => machines.FindObstacle(store.State, settings) is { } obstacle
        ? Problem.Invalid($"pools.{obstacle.Pool}.addresses", obstacle.Reason)
        : settings.Floating.Select(Find).FirstOrDefault(problem => problem is not null);

    /// <summary>Returns why a node on a balancer's machine could not work after a whole file is applied; null if all could.</summary>
    /// <param name="prunes">Whether what commands have defined is removed.</param>
    public Problem? FindOnBalancers(ClusterSettings file, bool prunes = false)
    {
        ClusterState now = store.State;
        ClusterSettings replaced = prunes ? SettingsInEffect.Of(now) : now.Baseline;
        HashSet<IPAddress> guarded = localNodes.GuardedAddresses();
        IEnumerable<NodeDefinition> otherNodes =
            localNodes.GuardedNodes(now).ExceptBy(file.Nodes.Concat(replaced.Nodes).Select(node => node.Name), node => node.Name);
        IEnumerable<string> namedServices = file.Services.Concat(replaced.Services).Select(service => service.Name);
        IEnumerable<ServiceDefinition> otherServices =
            now.Services.Values.Select(service => service.Definition).ExceptBy(namedServices, service => service.Name);
        string? conflict = localNodes.FindConflict(
            now, file.Nodes.Where(node => guarded.Contains(node.Address)).Concat(otherNodes), [.. file.Services, .. otherServices]);
        return conflict is null ? null : Problem.Invalid("nodes", conflict);
    }

    /// <summary>What is already in effect has no obstacle.</summary>
    public Problem? Find(ServiceDefinition service)
    {
        try
        {
            if (store.State.FindService(service.Name) is not { } present || !service.Describes(present.Definition))
                services.RefuseCollision(service);
            return null;
        }
        catch (Problem problem)
        {
            return problem.At($"services.{service.Name}");
        }
    }

    /// <inheritdoc cref="Find(ServiceDefinition)"/>
    public Problem? Find(NodeDefinition node, bool isOfOperator)
    {
        NodeDefinition? present = store.State.FindNode(node.Name)?.Definition;
        if (!node.Address.Equals(present?.Address) && nodes.FindObstacle(node.Address, isOfOperator) is { } obstacle)
            return Problem.Invalid($"nodes.{node.Name}.ip", obstacle);
        bool isInEffect = isOfOperator && node.Addresses.SequenceEqual(present?.Addresses ?? []);
        return !isInEffect && nodes.FindObstacleOfSecond(node, isOfOperator) is { } ofSecond
            ? Problem.Invalid($"nodes.{node.Name}.second_ip", ofSecond)
            : null;
    }

    private Problem? Find(State.Addresses.FloatingDefinition floating) =>
        machines.FindObstacle(store.State, floating) is { } reason ? Problem.Invalid($"floating.{floating.Name}.addresses", reason) : null;
}
