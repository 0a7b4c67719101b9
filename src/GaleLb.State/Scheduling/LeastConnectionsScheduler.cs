using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.State.Scheduling;

/// <summary>A Maglev ring with the weights of its nodes, by which the packet programs compare their connections.</summary>
public sealed class LeastConnectionsScheduler : SchedulerKind
{
    public override string Name => "least_connections";

    public override string Help => "to the node with the fewest, for forwarding \"l4\"";

    public override uint StateVersionMin => StateVersions.ServicePolicy;

    public override RingLookup Lookup => RingLookup.FewestConnections;

    public override string Explanation =>
        "The scheduler is least_connections: the node with the fewest connections through this replica for its weight gets the packet.";

    internal override bool AllowsPerDatagram => false;

    internal override (string Field, string Message)? Check(ServiceDefinition service) => service switch
    {
        { Forwarding: not ForwardingMode.L4 } =>
            ("scheduler", "replicas see the end of connections only with forwarding \"l4\"; expected that, or another scheduler"),
        { Hash: HashPolicy.Source } =>
            ("hash", "\"least_connections\" does not keep a client with one node; expected another scheduler, or no hash"),
        _ => null,
    };

    internal override RingRow BuildRing(RingId id, ulong hashSeed, NodeRecord[] nodes, Func<NodeRecord, uint> weightOf) =>
        base.BuildRing(id, hashSeed, nodes, weightOf) with { Weights = [.. WeightsOf(nodes, weightOf)] };
}
