using System.Collections.Immutable;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.State.Settings;

/// <summary>Builds the command that gives services with pending changes, and their nodes, the checks and ports still in use.</summary>
/// <param name="group">The owner of the services; empty for the files.</param>
public sealed class ChangeWithdrawal(ClusterState state, string group, IReadOnlyCollection<ServiceRecord> services)
{
    private readonly Dictionary<string, ServiceRecord> _services = services.ToDictionary(s => s.Name, StringComparer.Ordinal);

    /// <param name="member">The replica whose file has brought the change. Its next reload tries again.</param>
    public Command Build(ImmutableArray<MemberDigest> members, MemberId member)
    {
        ClusterSettings edited = Undo(new ClusterSettings(state.NodeHealth, [.. services.Select(service => service.Definition)])
        {
            Nodes = [.. state.Nodes.Values.Where(IsChanged).Select(node => node.Definition!)],
            Sources = group.Length > 0 ? state.SourcesOf(group) : [],
        });
        if (group.Length > 0)
            return new ChangeGroup(group, Overrides.None, state.LastChangeOfOwner(group), Request: 0, edited, [], []);
        ClusterSettings file = state.MemberFiles.GetValueOrDefault(member)?.Taken ?? new ClusterSettings(state.NodeHealth, []);
        return new ReloadSettings(Undo(state.Baseline), members, member, Undo(file), edited)
        {
            IsWithdrawal = state.StateVersion >= StateVersions.EditsOnce,
        };
    }

    private bool IsChanged(NodeRecord node) =>
        node.FormerPort is not null && node.Group == group && services.Any(service => service.Includes(node));

    private ClusterSettings Undo(ClusterSettings settings) =>
        settings with { Services = [.. settings.Services.Select(Undo)], Nodes = [.. settings.Nodes.Select(Undo)] };

    private ServiceDefinition Undo(ServiceDefinition service)
    {
        if (!_services.TryGetValue(service.Name, out ServiceRecord? changed) || !service.HasTargetOf(changed.Definition))
            return service;
        ServiceDefinition former = changed.Pending!.ApplyTo(service);
        // A file has to name a target port that differs from the port.
        return former with { TargetPortSet = former.TargetPortSet || former.TargetPort != former.Port };
    }

    private NodeDefinition Undo(NodeDefinition node) =>
        state.FindNode(node.Name) is { } changed && IsChanged(changed) && changed.Port == node.Port
            ? node with { Port = changed.ForwardedPort }
            : node;
}
