using System.Collections.Immutable;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;

namespace GaleLb.State.Nodes;

/// <summary>
/// The place of a node that its owner has removed or moved to another address. It is in no ring, but stays in the forwarding table until
/// its connections are over. Other nodes may have its name and its address meanwhile.
/// </summary>
/// <param name="Group">The owner of the node; empty for the configuration files.</param>
/// <param name="Since">The entry with which the node has left the place.</param>
public sealed record LingeringPlace(string Name, string Group, NodePlace Place, ushort Port, LogIndex Since)
{
    /// <summary>The empty set, which is ordered by name and generation.</summary>
    internal static readonly ImmutableSortedSet<LingeringPlace> None = ImmutableSortedSet.Create<LingeringPlace>(
        Comparer<LingeringPlace>.Create(static (a, b) => a.Name == b.Name
            ? a.Place.Generation.Value.CompareTo(b.Place.Generation.Value)
            : string.CompareOrdinal(a.Name, b.Name)));

    /// <summary>When flow_grace ends for a node that had failed; null if the connections may last.</summary>
    public LogTime? Until { get; init; }

    /// <summary>Whether UDP flows go to other nodes, because the node had stopped serving them.</summary>
    public bool MovesDatagrams { get; init; }

    /// <summary>The ports of the node's services with L2 or L3. Unlike names and ids, they outlast a rename and a restore.</summary>
    public ImmutableArray<ushort> DirectPorts { get; init; } = [];

    /// <inheritdoc cref="NodeRow.Key"/>
    public string Key => NodeRow.KeyOfFormer(Name, Place.Generation);

    /// <summary>Whether connections of a service can last here. They may be older than the lists that the service had last.</summary>
    public bool MayServe(ServiceDefinition service) => !EndsAtOnce(service) && (Group.Length == 0 || Group == service.Group);

    /// <summary>Whether a service lets no connection stay with a node that is removed.</summary>
    internal static bool EndsAtOnce(ServiceDefinition service) => service.Scheduler == Scheduler.First || service.FlowGraceMs == 0;
}
