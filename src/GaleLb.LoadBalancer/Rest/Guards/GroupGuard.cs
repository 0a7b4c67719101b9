using System.Collections.Immutable;
using System.Net;
using GaleLb.Configuration.Writing;
using GaleLb.LoadBalancer.Access;
using GaleLb.LoadBalancer.Nodes;
using GaleLb.LoadBalancer.Nodes.Discovery;
using GaleLb.LoadBalancer.Rest.Requests;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.State;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using GaleLb.State.Settings;

namespace GaleLb.LoadBalancer.Rest.Guards;

/// <summary>
/// Rejects the parts of a group's request that take another owner's port, or that go beyond the limits of the caller's token. It uses the
/// state that the command is compared with, so the command is refused if the group changes meanwhile.
/// </summary>
internal sealed class GroupGuard(
    SelfPorts selfPorts, LocalNodes localNodes, Func<ClusterState, OwnPorts> ownPortsIn, Func<MachineNameServers> machineServers)
{
    /// <summary>Returns the request without the rejected parts, and with the caller's limits in its sources.</summary>
    /// <param name="scope">The limits of the caller's token; null for the operator.</param>
    public async Task<GroupContent> AdmitAsync(
        GroupContent request, string group, GroupScope? scope, ClusterState state, CancellationToken aborted)
    {
        GroupContent content = request.Copy();
        ImmutableArray<NodeSource> present = state.SourcesOf(group);
        KeepServices(content, service => selfPorts.FindTaken(state, service, group));
        if (scope is not null)
        {
            OwnPorts ownPorts = ownPortsIn(state);
            await KeepSourcesAsync(content, present, scope.Targets, ownPorts, aborted);
            KeepAllowedTargets(content, group, scope.Targets, ownPorts, state);
        }

        KeepWorkingOnBalancers(content, group, state);

        // A command lists all sources, so it must repeat those that stay as they are.
        IEnumerable<NodeSource> sources = content.Settings.Sources.Concat(present.Where(source => IsKept(content, source.Name)));
        sources = sources.Select(source => source with { Limits = scope?.Targets ?? LimitsOfOperator(source, present) });
        content.Settings = content.Settings with { Sources = [.. sources] };
        return content;
    }

    /// <summary>An operator who applies the export of a group must not lift the limits of its sources.</summary>
    private static TargetLimits LimitsOfOperator(NodeSource source, ImmutableArray<NodeSource> present) =>
        present.FirstOrDefault(same => same == source with { Limits = same.Limits })?.Limits ?? TargetLimits.None;

    private async Task KeepSourcesAsync(
        GroupContent content, ImmutableArray<NodeSource> present, TargetLimits limits, OwnPorts ownPorts, CancellationToken aborted)
    {
        HashSet<IPEndPoint> known = [.. present.SelectMany(source => source.NameServers)];
        if (content.Settings.Sources.Any(source => FindInServers(source) is not null))
            known.UnionWith(await ReadMachineServersAsync(aborted));
        content.Settings = content.Settings with
        {
            Sources = Keep(content, FileEntry.Nodes, content.Settings.Sources, source => source.Name, FindInServers),
        };

        Problem? FindInServers(NodeSource source) => Invalid(
            "name_servers",
            source.NameServers.Except(known).Select(server => limits.FindObstacle(server.Address) ?? ownPorts.FindObstacle(server)));
    }

    private async Task<ImmutableArray<IPEndPoint>> ReadMachineServersAsync(CancellationToken aborted)
    {
        try
        {
            return await machineServers().ReadAsync(aborted);
        }
        catch (SourceException)
        {
            return []; // The machine has no resolver, so the caller gets the refusal of its name server.
        }
    }

    /// <summary>
    /// Checks new and changed nodes and services. The rules can still refuse any of them, and its former definition then stays. So each
    /// one is compared with the former definitions of the others too.
    /// </summary>
    private static void KeepAllowedTargets(GroupContent content, string group, TargetLimits limits, OwnPorts ownPorts, ClusterState state)
    {
        ForeignServers foreign = new(state, group) { IsOfMember = ownPorts.IsOfMember };
        HashSet<string> wantedServices = [.. content.Settings.Services.Select(service => service.Name)];
        ServiceDefinition[] services =
        [
            .. content.Settings.Services.SelectMany(WithFormerTargets),
            .. state.Services.Values.Where(Stays).SelectMany(OwnPorts.InUse),
        ];
        KeepNodes(content, node => Invalid("ip", [FindInNode(node with { Group = group })]));

        HashSet<string> wantedNodes = [.. content.Settings.Nodes.Select(node => node.Name)];
        NodeDefinition[] atMembers =
        [
            .. state.Nodes.Values.Where(node => node.Place is not null && ownPorts.IsOfMember(node.Place.Address))
                .SelectMany(node => WithFormerPort(OwnPorts.Describe(node))).Where(node => node.Group != group || IsWanted(node)),
        ];
        NodeDefinition[] besideOthers = [.. foreign.Neighbours.SelectMany(WithFormerPort).Where(IsWanted)];
        KeepServices(content, s => IsInEffect(s) ? null : WithFormerTargets(s).Select(FindInService).OfType<Problem>().FirstOrDefault());

        // A changed or renamed service can keep its former port and check, with its new list of nodes.
        IEnumerable<ServiceDefinition> WithFormerTargets(ServiceDefinition service)
        {
            yield return service = service with { Group = group };
            IEnumerable<ServiceRecord> formers = state.FindService(service.Name) is { } same
                ? [same]
                : state.Services.Values.Where(other => !Stays(other) && ServiceCollision.Find(other.Definition, service) is not null);
            foreach (ServiceDefinition former in formers.Select(record => record.Forwarded).Where(former => former.Group == group))
            {
                // Only other nodes, another name or other ports bring further targets. Otherwise a forbidden port could not be corrected.
                bool hasSameLists = former.Nodes.Equals(service.Nodes) && former.BackupNodes.SequenceEqual(service.BackupNodes);
                bool hasSameTargets = former.IsList || service.IsList
                    ? former.Ports == service.Ports
                    : former.LastPort - former.Port == service.LastPort - service.Port;
                if (hasSameLists && hasSameTargets && former.Name == service.Name)
                    continue;
                ServiceDefinition held = service with { TargetPort = former.TargetPort, TargetPortSet = former.TargetPortSet };
                yield return held with { HealthCheck = former.HealthCheck };
            }
        }

        // By address, because the node may be renamed.
        IEnumerable<NodeDefinition> WithFormerPort(NodeDefinition node) => state.NodesAt(node.Address)
            .Where(present => present.FormerPort is not null && present.Port == node.Port)
            .Select(present => node with { Port = present.ForwardedPort }).Prepend(node);

        string? FindInNode(NodeDefinition node)
        {
            NodeDefinition? former = state.FindNode(node.Name)?.Definition is { } defined && defined.Group == group ? defined : null;
            if (node.Equals(former))
                return null;
            string? beyond = node.Address.Equals(former?.Address) ? null : limits.FindObstacle(node.Address);
            return beyond ?? WithFormerPort(node).Select(one => ownPorts.FindObstacle(services, one) ?? foreign.FindObstacle(services, one))
                .OfType<string>().FirstOrDefault();
        }

        Problem? FindInService(ServiceDefinition service) =>
            Invalid("target_port", atMembers.Select(node => ownPorts.FindObstacle([service with { HealthCheck = null }], node)))
            ?? Invalid("check.port", atMembers.Select(
                node => ownPorts.FindObstacle([service with { HealthCheck = service.HealthCheck?.WithoutFallback() }], node)))
            ?? Invalid("check.fallback_port", atMembers.Select(node => ownPorts.FindObstacle([service], node)))
            ?? Invalid("target_port", besideOthers.Select(node => foreign.FindObstacle([service with { HealthCheck = null }], node)))
            ?? Invalid("check.port", besideOthers.Select(node => foreign.FindObstacle([service], node)));

        bool IsInEffect(ServiceDefinition service) => state.FindService(service.Name) is { } now && service.Describes(now.Definition);

        bool Stays(ServiceRecord service) =>
            wantedServices.Contains(service.Name) || content.Kept.Contains($"{FileEntry.Services}.{service.Name}");

        bool IsWanted(NodeDefinition node) => wantedNodes.Contains(node.Name) || IsKept(content, node.Name)
            || content.Settings.Sources.Concat(state.SourcesOf(group).Where(s => IsKept(content, s.Name))).Any(s => s.Owns(node));
    }

    /// <summary>If a service and a node on a balancer's machine conflict, a changed service gives way: others may need the node.</summary>
    private void KeepWorkingOnBalancers(GroupContent content, string group, ClusterState state)
    {
        HashSet<IPAddress> guarded = localNodes.GuardedAddresses();
        ServiceDefinition[] foreign = [.. LocalNodes.ServicesIn(state).Where(service => service.Group != group)];
        KeepNodes(content, node => FindInNode(node, foreign));
        NodeDefinition[] nodes =
        [
            .. content.Settings.Nodes.Where(node => guarded.Contains(node.Address)).Select(node => node with { Group = group }),
            .. localNodes.GuardedNodes(state).Where(
                node => node.Group != group || IsKept(content, node.Name) || content.Settings.Sources.Any(source => source.Owns(node))),
        ];
        KeepServices(content, service => state.FindService(service.Name) is { } now && service.Describes(now.Definition)
            ? null
            : Invalid("nodes", [localNodes.FindConflict(state, nodes, [service with { Group = group }, .. foreign])]));
        ServiceDefinition[] services =
        [
            .. foreign,
            .. content.Settings.Services.Select(service => service with { Group = group }),
            .. state.Services.Values.Where(s => content.Kept.Contains($"{FileEntry.Services}.{s.Name}")).Select(s => s.Definition),
        ];
        KeepNodes(content, node => FindInNode(node, services));

        Problem? FindInNode(NodeDefinition node, ServiceDefinition[] others) =>
            guarded.Contains(node.Address) ? Invalid("ip", [localNodes.FindConflict(state, [node with { Group = group }], others)]) : null;
    }

    private static bool IsKept(GroupContent content, string node) => content.Kept.Contains($"{FileEntry.Nodes}.{node}");

    /// <summary>Returns the first obstacle as a problem; null if there is none.</summary>
    private static Problem? Invalid(string field, IEnumerable<string?> obstacles) =>
        obstacles.FirstOrDefault(obstacle => obstacle is not null) is { } first ? Problem.Invalid(field, first) : null;

    private static void KeepServices(GroupContent content, Func<ServiceDefinition, Problem?> find) =>
        content.Settings = content.Settings with
        {
            Services = Keep(content, FileEntry.Services, content.Settings.Services, service => service.Name, find),
        };

    private static void KeepNodes(GroupContent content, Func<NodeDefinition, Problem?> find) =>
        content.Settings = content.Settings with
        {
            Nodes = Keep(content, FileEntry.Nodes, content.Settings.Nodes, node => node.Name, find),
        };

    /// <summary>Returns the items without a problem, and rejects the others.</summary>
    private static ImmutableArray<T> Keep<T>(
        GroupContent content, string section, ImmutableArray<T> items, Func<T, string> nameOf, Func<T, Problem?> find)
    {
        ImmutableArray<T>.Builder kept = ImmutableArray.CreateBuilder<T>();
        foreach (T item in items)
        {
            if (find(item) is { } problem)
                content.Reject($"{section}.{nameOf(item)}", problem);
            else
                kept.Add(item);
        }

        return kept.ToImmutable();
    }
}
