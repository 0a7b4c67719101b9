using System.Collections.Immutable;
using GaleLb.State.Formats;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.State.Snapshots;

public static partial class StateSnapshotCodec
{
    /// <summary>Computes what a snapshot does not contain, and rejects records that contradict each other.</summary>
    private static ClusterState Derive(scoped ref FieldCodec codec, ClusterState state)
    {
        ImmutableSortedDictionary<string, NodeRecord>.Builder nodes = state.Nodes.ToBuilder();
        ImmutableSortedSet<NodeAtAddress>.Builder holders = ImmutableSortedSet.CreateBuilder<NodeAtAddress>();
        NodeTally tally = default;
        foreach (NodeRecord node in state.Nodes.Values)
        {
            nodes[node.Name] = node with { RingTokens = RingInput.Tokens(state.HashSeed, node) };
            tally = tally.With(null, node);
            if (node.SecondPlace is { } second
                && (node.Place is null || SecondReport.Check(node.Place.Address, second.Address) is not null))
            {
                throw codec.Bad($"node '{node.Name}' cannot have the second address {second.Address}");
            }

            foreach (NodePlace place in node.Places)
                holders.Add(new(IpKey.Of(place.Address), node.Name));
        }

        state = state with { Nodes = nodes.ToImmutable(), AddressHolders = holders.ToImmutable(), Tally = tally };
        foreach (NodeRecord node in state.Nodes.Values)
        {
            if (!node.IsStatic && node.Places.FirstOrDefault(place => state.NodesAt(place.Address).Skip(1).Any()) is { } twice)
                throw codec.Bad($"two nodes hold the address {twice.Address}");
        }

        if (state.Retired.Values.FirstOrDefault(p => state.NodesAt(p.Place.Address).Any()) is { } held)
            throw codec.Bad($"the address {held.Place.Address} is held and retired");
        HashSet<NodeIndex> used =
            [.. state.Nodes.Values.SelectMany(n => n.Places).Select(p => p.Index), .. state.Retired.Values.Select(p => p.Place.Index)];
        if (state.Lingering.FirstOrDefault(place => !used.Add(place.Place.Index)) is { } shared)
            throw codec.Bad($"the removed node '{shared.Name}' has the index of another one");

        ImmutableSortedDictionary<string, ServiceRecord>.Builder services = state.Services.ToBuilder();
        ImmutableSortedDictionary<RingInput, RingUse>.Builder rings = ImmutableSortedDictionary.CreateBuilder<RingInput, RingUse>();
        foreach (ServiceRecord service in state.Services.Values)
        {
            ServiceRecord counted = service.Count(state.Nodes.Values);
            if (service.Chosen is { } chosen)
            {
                counted = state.FindNode(chosen) is { } node && counted.CanServe(node)
                    ? counted.Choose(node)
                    : throw codec.Bad($"service '{service.Name}' uses the node '{chosen}', which cannot serve it");
            }

            RingInput input = counted.Input;
            if (service.Ring is null != (input.Nodes == 0))
                throw codec.Bad($"service '{service.Name}' has ring {service.Ring?.Value ?? 0} with {input.Nodes} nodes");
            services[service.Name] = counted with { RingInput = input };
            if (service.Ring is { } ring)
                CountRing(ref codec, rings, input, ring);
        }

        return state with { Services = services.ToImmutable(), Rings = rings.ToImmutable(), Size = StateSize.Of(state) };
    }

    private static void CountRing(
        scoped ref FieldCodec codec, ImmutableSortedDictionary<RingInput, RingUse>.Builder rings, RingInput input, RingId ring)
    {
        RingUse use = rings.GetValueOrDefault(input, new RingUse(ring, 0));
        bool otherInput = rings.Any(r => r.Value.Id == ring && r.Key != input);
        if (use.Id != ring || otherInput)
            throw codec.Bad($"ring {ring.Value} does not stand for one set of nodes");
        rings[input] = use with { Services = use.Services + 1 };
    }
}
