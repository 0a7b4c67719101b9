using System.Collections.Immutable;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Rules;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;

namespace GaleLb.Decisions.Preview;

/// <summary>
/// The number of slots of a service's ring that move from one node to another. Null means no node, because the ring is empty.
/// </summary>
public readonly record struct SlotMove(string? From, string? To, int Slots);

/// <summary>
/// The effect on one service, with the largest moves first. <paramref name="Moved"/> of <paramref name="Slots"/> slots move to another
/// node.
/// </summary>
public sealed record ServiceImpact(string Service, int Moved, int Slots, ImmutableArray<SlotMove> Moves)
{
    /// <summary>Returns a summary: "12.4 % of slots of service web move: 8126 from node-2 to node-1, …".</summary>
    public override string ToString()
    {
        int permille = (int)(((long)Moved * 1000 + (Slots / 2)) / Slots);
        string moves = string.Join(", ", Moves.Select(m => $"{m.Slots} from {m.From ?? "no node"} to {m.To ?? "no node"}"));
        return $"{permille / 10}.{permille % 10} % of slots of service {Service} move: {moves}";
    }
}

/// <summary>
/// Evaluates a request against the current state without changing it. Contains the response that it would get, and the effect on each
/// service whose ring would change.
/// </summary>
public sealed record CommandPreview(CommandAnswer Answer, ImmutableArray<ServiceImpact> Impacts)
{
    /// <summary>The state that the request would lead to. Staged settings are in effect there.</summary>
    public required ClusterState After { get; init; }

    public static CommandPreview Of(ClusterState state, CommandEnvelope command)
    {
        (ClusterState after, CommandAnswer answer) = CommandRules.Apply(state, state.AppliedIndex.Next(), command);
        if (command.Command is StageSettings && after.Staged is { } staged)
            after = CommandRules.Apply(after, after.AppliedIndex.Next(), new CommandEnvelope(new SwitchSettings(staged.Index))).State;
        ClusterState settled = command.Command is BaselineChange or ChangeGroup or StageSettings ? AssumeRoutable(after) : after;
        return new CommandPreview(answer, Moves(AssumeChecked(state), AssumeChecked(settled))) { After = after };
    }

    /// <summary>Returns the state in which the nodes that the last entry has defined have passed their checks.</summary>
    private static ClusterState AssumeRoutable(ClusterState state)
    {
        Batch passed = new(
        [
            .. state.Nodes.Values.Where(node => node.Phase == NodePhase.Probing && node.LastChange == state.AppliedIndex)
                .Select(node => new NodeRoutable(node.Name, node.LastChange)),
        ]);
        return CommandRules.Apply(state, state.AppliedIndex.Next(), new CommandEnvelope(passed)).State;
    }

    /// <summary>Returns the state in which new services have their nodes. A preview cannot know which of them would fail.</summary>
    private static ClusterState AssumeChecked(ClusterState state)
    {
        foreach (ServiceRecord service in state.Services.Values.Where(service => service.Pending is { IsNew: true }))
        {
            ServiceChecked passed = new(
                service.Name, service.CheckChange,
                [.. state.Nodes.Values.Where(node => node.Place is not null && node.Passes(service.Name)).Select(n => n.Place!.Index)]);
            state = CommandRules.Apply(state, state.AppliedIndex.Next(), new CommandEnvelope(passed)).State;
        }

        return state;
    }

    /// <summary>Returns the moved slots of each service whose ring differs between the two states.</summary>
    internal static ImmutableArray<ServiceImpact> Moves(ClusterState before, ClusterState after)
    {
        ForwardingTableBuilder builder = new();
        SlotOwners owners = new(builder.Next(before));
        SlotOwners then = new(builder.Next(after));
        ImmutableArray<ServiceImpact>.Builder impacts = ImmutableArray.CreateBuilder<ServiceImpact>();

        // Hundreds of services can share a ring. Each pair of rings is compared only once.
        Dictionary<(RingInput?, RingInput?), ServiceImpact> compared = [];
        foreach (string name in before.Services.Keys.Union(after.Services.Keys, StringComparer.Ordinal).Order(StringComparer.Ordinal))
        {
            ServiceRecord? from = before.FindService(name);
            ServiceRecord? to = after.FindService(name);

            // Ids of rings are not compared, because an id can have been reused for another ring.
            (RingInput?, RingInput?) rings = (Input(from), Input(to));
            if (rings.Item1 == rings.Item2)
                continue;
            if (!compared.TryGetValue(rings, out ServiceImpact? impact))
            {
                string?[] oldSlots = owners.Of(from?.Ring), newSlots = then.Of(to?.Ring);

                // With turns, no client belongs to a position in the ring. Only each node's number of slots matters.
                compared[rings] = impact = rings.Item1?.Scheduler.Implementation().Lookup == RingLookup.Turns
                    ? Compare(name, Surplus(oldSlots, newSlots), Surplus(newSlots, oldSlots))
                    : Compare(name, oldSlots, newSlots);
            }

            impacts.Add(impact with { Service = name });
        }

        return impacts.ToImmutable();
    }

    private static RingInput? Input(ServiceRecord? service) => service?.Ring is null ? null : service.RingInput;

    /// <summary>Returns each node once for each slot that it has more in one ring than in the other.</summary>
    private static string?[] Surplus(string?[] one, string?[] other)
    {
        ILookup<string?, string?> kept = other.ToLookup(node => node);
        List<string?> surplus = [];
        foreach (IGrouping<string?, string?> slots in one.GroupBy(node => node))
            surplus.AddRange(slots.Skip(kept[slots.Key].Count()));
        return [.. surplus];
    }

    private static ServiceImpact Compare(string service, string?[] before, string?[] after)
    {
        List<SlotMove> unsorted = [];
        foreach (((string? oldNode, string? newNode), int slots) in before.Zip(after).Where(s => s.First != s.Second).CountBy(s => s))
            unsorted.Add(new SlotMove(oldNode, newNode, slots));
        SlotMove[] moves =
        [
            .. unsorted.OrderByDescending(move => move.Slots).ThenBy(move => move.From, StringComparer.Ordinal)
                .ThenBy(move => move.To, StringComparer.Ordinal),
        ];
        return new ServiceImpact(service, moves.Sum(move => move.Slots), ForwardingTable.RingSlots, [.. moves]);
    }
}

/// <summary>Maps slots to the names of nodes. Names are compared because an index can belong to another node after the change.</summary>
internal sealed class SlotOwners(ForwardingTable table)
{
    private readonly string?[] _names = Names(table);

    public string?[] Of(RingId? ring)
    {
        string?[] owners = new string?[ForwardingTable.RingSlots];
        if (ring is null)
            return owners;
        foreach (RingRow row in table.Rings)
        {
            if (row.Id == ring)
            {
                for (int slot = 0; slot < owners.Length; slot++)
                    owners[slot] = _names[row.Slots[slot].Value];
            }
        }

        return owners;
    }

    private static string?[] Names(ForwardingTable table)
    {
        string?[] names = new string?[ForwardingTable.NodesMax];
        foreach (NodeRow node in table.Nodes)
            names[node.Index.Value] = node.Name;
        return names;
    }
}
