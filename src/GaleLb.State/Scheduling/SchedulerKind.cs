using System.Collections.Immutable;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.State.Scheduling;

/// <summary>How the packet programs find the node of a new connection in a ring.</summary>
public enum RingLookup
{
    /// <summary>A hash of the packet selects a slot.</summary>
    Hash,

    /// <summary>New connections take the slots one after the other.</summary>
    Turns,

    /// <summary>The node with the fewest connections gets it, relative to <see cref="RingRow.Weights"/>.</summary>
    FewestConnections,
}

/// <summary>
/// A scheduler with its ring, its restrictions and its texts. By default, a hash selects a slot of a Maglev ring. CONTRIBUTING.md has the
/// recipe for a new scheduler.
/// </summary>
public abstract class SchedulerKind
{
    /// <summary>The name in configuration files and in the REST API.</summary>
    public abstract string Name { get; }

    /// <summary>Says how new connections are distributed, such as "by weight". It follows the name in the help of the key.</summary>
    public abstract string Help { get; }

    /// <summary>The first state version that has the scheduler.</summary>
    public abstract uint StateVersionMin { get; }

    /// <summary>The explanation, the weights beside the ring and some restrictions follow from it.</summary>
    public virtual RingLookup Lookup => RingLookup.Hash;

    /// <summary>The sentence by which <c>galectl explain</c> describes the choice; null if a hash determines the node.</summary>
    public string? Explanation => Lookup switch
    {
        RingLookup.Turns => $"Each new connection ({Name}) takes the next slot of the ring.",
        RingLookup.FewestConnections =>
            $"The scheduler is {Name}: the node with the fewest connections through this replica for its weight gets the packet.",
        _ => null,
    };

    /// <summary>Whether nodes report their load, and get only their <see cref="NodeRecord.LoadShare"/> of their weight.</summary>
    public virtual bool UsesLoad => false;

    /// <summary>Whether a service can have per_datagram, which takes the slots of the ring in turns.</summary>
    internal virtual bool AllowsPerDatagram => Lookup is RingLookup.Hash or RingLookup.Turns;

    /// <summary>The node's part of the ring, relative to the other nodes. A service gets a new ring when it changes.</summary>
    /// <param name="weight">The weight in the service, if that is not the node's own.</param>
    public uint WeightOf(NodeRecord node, ushort? weight = null) => (weight ?? node.EffectiveWeight) * (UsesLoad ? node.LoadShare : 1u);

    /// <summary>Returns the key of a service that does not fit the scheduler, and the reason; null if all keys fit.</summary>
    internal (string Field, string Message)? Check(ServiceDefinition service) => CheckLookup(service) ?? CheckKeys(service);

    /// <param name="nodes">At least one, in the order of their names.</param>
    internal RingRow BuildRing(RingId id, ulong hashSeed, NodeRecord[] nodes, Func<NodeRecord, uint> weightOf) =>
        new(id, FillRing(hashSeed, nodes, weightOf))
        {
            Weights = Lookup == RingLookup.FewestConnections ? [.. WeightsOf(nodes, weightOf)] : [],
        };

    /// <summary>The restrictions of <see cref="Check"/> that do not follow from the lookup.</summary>
    private protected virtual (string Field, string Message)? CheckKeys(ServiceDefinition service) => null;

    /// <summary>
    /// Returns the slots of a ring. They may depend only on the seed, and on the names, indexes and weights of the nodes, because rings
    /// with an equal <see cref="RingInput"/> are shared.
    /// </summary>
    private protected virtual ImmutableArray<NodeIndex> FillRing(ulong hashSeed, NodeRecord[] nodes, Func<NodeRecord, uint> weightOf) =>
        Maglev.Build(hashSeed, nodes, weightOf);

    private protected static IEnumerable<RingWeight> WeightsOf(NodeRecord[] nodes, Func<NodeRecord, uint> weightOf) =>
        nodes.Select(node => new RingWeight(node.Place!.Index, weightOf(node)));

    private (string Field, string Message)? CheckLookup(ServiceDefinition service) => (Lookup, service) switch
    {
        (RingLookup.FewestConnections, { Forwarding: not ForwardingMode.L4 }) =>
            ("scheduler", "replicas see the end of connections only with forwarding \"l4\"; expected that, or another scheduler"),
        (RingLookup.FewestConnections, { Hash: HashPolicy.Source }) =>
            ("hash", $"\"{Name}\" does not keep a client with one node; expected another scheduler, or no hash"),
        (not RingLookup.Hash, { Hash: HashPolicy.Source }) =>
            ("hash", $"\"{Name}\" uses no hash; expected persistence to keep clients with their node, or another scheduler"),
        _ => null,
    };
}
