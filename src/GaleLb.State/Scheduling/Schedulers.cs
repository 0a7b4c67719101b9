using System.Collections.Immutable;
using GaleLb.State.Nodes;

namespace GaleLb.State.Scheduling;

/// <summary>How a service distributes new connections. The values are part of the log and snapshot formats.</summary>
public enum Scheduler : byte
{
    /// <summary>A Maglev ring with the configured weights.</summary>
    Maglev = 0,

    /// <summary>A Maglev ring in which slow nodes get a part of their weight. <c>LoadShares</c> decides which part.</summary>
    LeastLoad = 1,

    /// <summary>A ring with one node, which <see cref="NodeChoice"/> selects.</summary>
    First = 2,

    /// <summary>The packet programs compare the connections of the ring's nodes.</summary>
    LeastConnections = 3,

    /// <summary>New connections take the slots of a <see cref="TurnRing"/> one after the other.</summary>
    RoundRobin = 4,
}

/// <param name="Name">The name in configuration files and in the REST API.</param>
/// <param name="StateVersionMin">The first state version that has the scheduler.</param>
public sealed record SchedulerKind(string Name, uint StateVersionMin, bool UsesLoad = false)
{
    /// <summary>The node's part of the ring, relative to the other nodes. A service gets a new ring when it changes.</summary>
    /// <param name="weight">The weight in the service, if that is not the node's own.</param>
    public uint WeightOf(NodeRecord node, ushort? weight = null) => (weight ?? node.EffectiveWeight) * (UsesLoad ? node.LoadShare : 1u);
}

public static class Schedulers
{
    /// <summary>All schedulers, in the order of the values of <see cref="Scheduler"/>.</summary>
    public static ImmutableArray<SchedulerKind> All { get; } =
    [
        new("maglev", 1),
        new("least_load", StateVersions.LeastLoad, UsesLoad: true),
        new("first", StateVersions.ServicePolicy),
        new("least_connections", StateVersions.ServicePolicy),
        new("round_robin", StateVersions.Turns),
    ];

    public static SchedulerKind Implementation(this Scheduler scheduler) => All[(int)scheduler];

    /// <summary>The last scheduler that exists in a state version.</summary>
    internal static Scheduler LastIn(uint stateVersion) =>
        (Scheduler)(All.Count(scheduler => scheduler.StateVersionMin <= stateVersion) - 1);
}
