using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Log;

namespace GaleLb.State.Nodes;

/// <summary>
/// The replicated data of a node. Immutable. Successes and the times of heartbeats are not part of it; only the leader knows them.
/// </summary>
public sealed record NodeRecord() : NodeParameters(Port: 0, NodeDescription.WeightDefault, [])
{
    public required string Name { get; init; }
    public required ulong Instance { get; init; }

    /// <summary>Whether an operator defined the node, and the replicas check its services. Other nodes send heartbeats.</summary>
    public bool IsStatic { get; init; }

    /// <summary>The group that owns a defined node; empty for none.</summary>
    public string Group { get; init; } = "";

    /// <summary>Null after another node has taken over the address.</summary>
    public required NodePlace? Place { get; init; }

    /// <summary>
    /// The place of the node's address in the other IP version; null for none. Rings name only <see cref="Place"/>. With L4, this one
    /// replaces it for the clients of its version.
    /// </summary>
    public NodePlace? SecondPlace { get; init; }

    /// <summary>The services that have not passed their check at <see cref="SecondPlace"/>, in order.</summary>
    public ImmutableArray<string> SecondNotServing { get; init; } = [];

    public IEnumerable<NodePlace> Places => new[] { Place, SecondPlace }.OfType<NodePlace>();

    /// <summary>The weight that an operator has set in place of the node's own; null if there is none.</summary>
    public ushort? WeightOverride { get; init; }

    /// <summary>The port that packets go to while a service waits for the checks of a changed one; otherwise null.</summary>
    public ushort? FormerPort { get; init; }

    public ushort ForwardedPort => FormerPort ?? Port;

    /// <summary>The percentage of its weight that the node gets in services with the scheduler least_load, 1 to 100.</summary>
    public byte LoadShare { get; init; } = 100;

    /// <summary>The services whose check on the node fails or asks for a drain.</summary>
    public ImmutableArray<string> NotServing { get; init; } = [];

    /// <summary>
    /// Those of <see cref="NotServing"/> that the node asks to drain. It gets connections of them while no other node can.
    /// </summary>
    public ImmutableArray<string> DrainRequests { get; init; } = [];

    /// <summary>Those of <see cref="NotServing"/> whose check fails.</summary>
    public ImmutableArray<string> Failing => DrainRequests.IsEmpty ? NotServing : [.. NotServing.Except(DrainRequests)];

    /// <summary>Whether the node is routable, but fails the check of one of its services.</summary>
    public bool IsFailing => State == NodeState.Routable && NotServing.Length > DrainRequests.Length;

    /// <summary>Whether the node asks for a drain and serves nothing else.</summary>
    public bool IsDrainRequested { get; init; }

    /// <summary>
    /// The services whose clients cannot reach the node, in order. It gets new connections of them only while no other node can.
    /// </summary>
    public ImmutableArray<string> Bypassed { get; init; } = [];

    /// <summary>The services that the node has left, in the order of their names.</summary>
    public ImmutableArray<ServiceDeparture> Departures { get; init; } = [];

    public required NodePhase Phase { get; init; }

    /// <summary>When the current phase began.</summary>
    public required LogTime PhaseSince { get; init; }

    public DownReason DownReason { get; init; }
    public bool Draining { get; init; }

    /// <summary>Since when the node is suspect: it has failed, but a guard keeps it in the rings. Null if it is not suspect.</summary>
    public LogTime? SuspectSince { get; init; }

    /// <summary>
    /// Whether the node became suspect because no replica could connect to it. A new leader then knows that its heartbeats prove nothing.
    /// </summary>
    public bool IsUnansweredSuspect { get; init; }

    /// <summary>
    /// Whether the node is a silent suspect that the guards have let go. It stays only in services that have no other node, and
    /// <see cref="NotServing"/> lists the rest.
    /// </summary>
    public bool IsSpared { get; init; }

    /// <summary>
    /// The services that still use the node although it has failed, and at whose ports no replica gets a connection, in order. For all
    /// others, it may serve clients.
    /// </summary>
    public ImmutableArray<string> Closed { get; init; } = [];

    public int Fails { get; init; }

    /// <summary>Which of the node's flows are refused, because flow_grace has passed or the node is banned.</summary>
    public FlowRefusal Refusal { get; init; }

    public bool FlowsRefused => Refusal != FlowRefusal.None;

    public required LogIndex RegisteredIndex { get; init; }

    /// <summary>The index of the entry that last changed the node; its ETag.</summary>
    public LogIndex LastChange { get; init; }

    /// <summary>
    /// The node's part of the inputs of rings (<see cref="Services.RingInput"/>). Set when the record is stored.
    /// </summary>
    internal ImmutableArray<UInt128> RingTokens { get; init; } = [];

    /// <summary>Null if the node sends heartbeats.</summary>
    public NodeDefinition? Definition => IsStatic && Place is not null
        ? CopyTo(new NodeDefinition(Name, Place.Address, Port, Weight, Services) { Group = Group, SecondAddress = SecondPlace?.Address })
        : null;

    public ushort EffectiveWeight => WeightOverride ?? Weight;
    public bool IsSuspect => SuspectSince is not null;

    /// <summary>Whether a guard keeps the node, even if it is dead. A spared node stays only while it accepts connections.</summary>
    public bool IsGuarded => IsSuspect && !IsSpared;

    /// <summary>Whether the node has gale-node, and has stopped in order. Its machine may be gone for good.</summary>
    public bool HasStopped => this is { IsStatic: false, Phase: NodePhase.Down, DownReason: DownReason.Leaving or DownReason.Drained };

    /// <summary>Whether the node is down because it has stopped or fallen silent.</summary>
    public bool IsDownForAbsence => DownReason is DownReason.Leaving or DownReason.Timeout or DownReason.Silent && Phase == NodePhase.Down;

    /// <summary>Whether the node can get new flows. It is then in the rings of the services that it serves.</summary>
    public bool InRing => Phase == NodePhase.Routable && !IsDrained && Place is not null;

    /// <summary>Whether a drain or a weight of 0 keeps new flows from the node.</summary>
    private bool IsDrained => Draining || EffectiveWeight == 0;

    public NodeState State => Phase switch
    {
        NodePhase.Blacklisted => NodeState.Blacklisted,
        NodePhase.Down => NodeState.Down,
        _ when Draining => NodeState.Draining,
        NodePhase.Routable => IsDrainRequested ? NodeState.Draining : NodeState.Routable,
        _ => NodeState.Probing,
    };

    /// <summary>Whether the node has an address only because it reports it as its second one. Other nodes can take that.</summary>
    public bool Yields(IPAddress address) => !IsStatic && address.Equals(SecondPlace?.Address);

    /// <summary>Whether the node offers a service, and neither fails its check nor asks for a drain.</summary>
    public bool Passes(string service) =>
        Offers(service) && (NotServing.IsEmpty || NotServing.BinarySearch(service, StringComparer.Ordinal) < 0);
}
