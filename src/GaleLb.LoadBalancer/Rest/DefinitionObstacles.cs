using GaleLb.LoadBalancer.Addresses;
using GaleLb.State;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using GaleLb.State.Settings;

namespace GaleLb.LoadBalancer.Rest;

/// <summary>Checks the definitions of a file against this machine, as those of single requests are checked.</summary>
internal sealed class DefinitionObstacles(
    ServiceRequestParser services, NodeRequestParser nodes, MachineAddresses machines, SelfPorts selfPorts, Func<ClusterState> state)
{
    /// <summary>Returns the first obstacle; null if there is none.</summary>
    public Problem? Find(ClusterSettings settings) =>
        settings.Services.Select(Find).Concat(settings.Nodes.Select(Find)).FirstOrDefault(problem => problem is not null)
        ?? FindTakenPort(settings) ?? FindInPools(settings);

    /// <summary>Returns the first service of a file that takes a group's port at a replica's own address; null if none does.</summary>
    public Problem? FindTakenPort(ClusterSettings settings) => settings.Services
        .Select(service => selfPorts.FindTaken(state(), service, owner: "")?.At($"services.{service.Name}"))
        .FirstOrDefault(problem => problem is not null);

    /// <inheritdoc cref="Find(ClusterSettings)"/>
    public Problem? FindInPools(ClusterSettings settings) => machines.FindObstacle(state(), settings) is { } obstacle
        ? Problem.Invalid($"pools.{obstacle.Pool}.addresses", obstacle.Reason) : null;

    /// <summary>What is already in effect has no obstacle.</summary>
    public Problem? Find(ServiceDefinition service)
    {
        try
        {
            if (state().FindService(service.Name) is not { } present || !service.Describes(present.Definition))
                services.RefuseCollision(service);
            return null;
        }
        catch (Problem problem)
        {
            return problem.At($"services.{service.Name}");
        }
    }

    /// <inheritdoc cref="Find(ServiceDefinition)"/>
    public Problem? Find(NodeDefinition node) =>
        !node.Address.Equals(state().FindNode(node.Name)?.Definition?.Address) && nodes.FindObstacle(node.Address) is { } obstacle
            ? Problem.Invalid($"nodes.{node.Name}.ip", obstacle)
            : null;
}
