namespace GaleLb.State.Scheduling;

/// <summary>A Maglev ring with the weights of its nodes, by which the packet programs compare their connections.</summary>
public sealed class LeastConnectionsScheduler : SchedulerKind
{
    public override string Name => "least_connections";

    public override string Help => "to the node with the fewest, for forwarding \"l4\"";

    public override uint StateVersionMin => StateVersions.ServicePolicy;

    public override RingLookup Lookup => RingLookup.FewestConnections;
}
