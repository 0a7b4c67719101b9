using System.Collections.Immutable;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Planning;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.Planning;

/// <summary>Simulates the kernel's maps. It applies map operations and returns the nodes that packets of a service would reach.</summary>
internal sealed class FakeMaps
{
    /// <summary>The rings of these tests repeat after at most three slots, so that this number of slots is sufficient.</summary>
    private const int SlotsSeen = 60;

    private readonly Dictionary<uint, ImmutableArray<NodeIndex>> _rings = [];
    private readonly Dictionary<GaleServiceKey, GaleService> _services = [];
    private readonly GaleNode[] _nodes = new GaleNode[GaleLimit.NodesMax];
    private readonly GaleNode?[] _hopOwners = new GaleNode?[GaleLimit.NodesMax];

    public IEnumerable<GaleServiceKey> Services => _services.Keys;

    public HashSet<uint> EverRetired { get; } = [];

    public void Do(MapOperation operation)
    {
        switch (operation)
        {
            case WriteRing ring:
                _services.Values.Should().NotContain(s => s.Ring == (uint)ring.Slot.Value, "a ring in use is never written");
                _rings[(uint)ring.Slot.Value] = ring.Nodes;
                break;
            case WriteNode node:
                _nodes[node.Index.Value] = node.Value;
                if (node.Value != default)
                {
                    GaleNode? owner = _hopOwners[node.Index.Value];
                    (owner is null || !owner.Value.IsOtherThan(node.Value))
                        .Should().BeTrue("a new holder must not inherit the old one's hop");
                    _hopOwners[node.Index.Value] = node.Value;
                }

                break;
            case WriteBlock or RemoveBlock or EnforceBlocks or WriteHashSeed or WriteRange or RemoveRange or LookIntoRanges
                or WriteDepartures or WriteDrains:
                break;
            case ClearNextHop clear:
                _hopOwners[clear.Index.Value] = null;
                break;
            case WriteService service:
                if (service.Value.Ring != GaleLimit.RingNone)
                    _rings.Should().ContainKey(service.Value.Ring);
                _services[service.Key] = service.Value;
                break;
            case RemoveServiceEntry service:
                _services.Remove(service.Key).Should().BeTrue();
                break;
            case RetireRing ring:
                _services.Values.Should().NotContain(s => s.Ring == (uint)ring.Slot.Value, "a ring in use is never retired");
                EverRetired.Add((uint)ring.Slot.Value);
                break;
            default:
                throw new ArgumentException(operation.ToString(), nameof(operation));
        }
    }

    /// <summary>Returns the node of each slot, null if the service does not exist, or an empty array if it has no nodes.</summary>
    public GaleNode[]? View(GaleServiceKey key)
    {
        if (!_services.TryGetValue(key, out GaleService service))
            return null;
        return service.Ring == GaleLimit.RingNone ? [] : [.. _rings[service.Ring].Take(SlotsSeen).Select(n => _nodes[n.Value])];
    }

    public FakeMaps Copy()
    {
        FakeMaps copy = new();
        foreach ((uint slot, ImmutableArray<NodeIndex> ring) in _rings)
            copy._rings[slot] = ring;
        foreach ((GaleServiceKey key, GaleService service) in _services)
            copy._services[key] = service;
        _nodes.CopyTo(copy._nodes, 0);
        _hopOwners.CopyTo(copy._hopOwners, 0);
        return copy;
    }
}
