using System.Collections.Immutable;
using GaleLb.DataPlane.Layout;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Planning;

/// <summary>A copy of the map contents that the forwarding table determines. After a restart it is read from the kernel's maps.</summary>
public sealed class MapImage
{
    public SortedDictionary<GaleServiceKey, GaleService> Services { get; } = [];

    /// <summary>Blocks of ports, each with the first port of its range.</summary>
    public Dictionary<GaleRangeKey, ushort> Ranges { get; } = [];

    /// <summary>The programs use <see cref="Ranges"/>.</summary>
    public bool RangesLookedInto { get; set; }

    public GaleNode[] Nodes { get; } = new GaleNode[GaleLimit.NodesMax];

    /// <summary>The services that nodes have left, in the order of their ids.</summary>
    public Dictionary<Generation, ImmutableArray<ServiceId>> Departures { get; } = [];

    /// <summary>The services whose persistent clients stay with drained nodes, in the order of their ids.</summary>
    public Dictionary<Generation, ImmutableArray<ServiceId>> Drains { get; } = [];

    /// <summary>Rings that are in use or that a plan has just written. Empty for a ring that this process may not read.</summary>
    public SortedDictionary<RingSlot, ImmutableArray<NodeIndex>> Rings { get; } = [];

    /// <summary>
    /// Marks a slot that is being emptied. It is later than any retirement time, so no plan uses the slot before it is empty.
    /// </summary>
    public const long Releasing = long.MaxValue;

    /// <summary>Slots with a retired ring that packets may still use, with the retirement time in ms or <see cref="Releasing"/>.</summary>
    public SortedDictionary<RingSlot, long> Retired { get; } = [];

    /// <summary>Blocked client ranges, and the index of the counter of each.</summary>
    public Dictionary<GaleBlockKey, BlockIndex> Blocks { get; } = [];

    /// <summary>The programs use <see cref="Blocks"/>.</summary>
    public bool BlocksEnforced { get; set; }

    /// <summary>The networks of clients, by service.</summary>
    public HashSet<GaleAllowedKey> Allowed { get; } = [];

    /// <summary>The addresses of services with least_connections or client_limits.</summary>
    public Dictionary<ServiceId, GaleServicePolicy> Policies { get; } = [];

    /// <summary>The nodes of services with least_connections.</summary>
    public Dictionary<MemberKey, GaleMember> Members { get; } = [];

    public uint HashSeed { get; set; }

    /// <summary>Applies an operation to this copy after the kernel has executed it.</summary>
    public void Record(MapOperation operation, long nowMs)
    {
        switch (operation)
        {
            case WriteRing ring:
                Retired.Remove(ring.Slot);
                Rings[ring.Slot] = ring.Nodes;
                break;
            case WriteNode node:
                Nodes[node.Index.Value] = node.Value;
                break;
            case WriteDepartures departures:
                Set(Departures, departures.Node, departures.Services);
                break;
            case WriteDrains drains:
                Set(Drains, drains.Node, drains.Services);
                break;
            case WritePolicy policy:
                if (policy.Value == default)
                    Policies.Remove(policy.Service);
                else
                    Policies[policy.Service] = policy.Value;
                break;
            case WriteMember member:
                if (member.Value == default)
                    Members.Remove(member.Key);
                else
                    Members[member.Key] = member.Value;
                break;
            case WriteService service:
                Services[service.Key] = service.Value;
                break;
            case RemoveServiceEntry service:
                Services.Remove(service.Key);
                break;
            case WriteRange range:
                Ranges[range.Key] = range.First;
                break;
            case RemoveRange range:
                Ranges.Remove(range.Key);
                break;
            case LookIntoRanges look:
                RangesLookedInto = look.On;
                break;
            case RetireRing ring:
                Rings.Remove(ring.Slot);
                Retired[ring.Slot] = nowMs;
                break;
            case WriteAllowed allowed:
                Allowed.Add(allowed.Key);
                break;
            case RemoveAllowed allowed:
                Allowed.Remove(allowed.Key);
                break;
            case WriteBlock block:
                Blocks[block.Key] = block.Index;
                break;
            case RemoveBlock block:
                Blocks.Remove(block.Key);
                break;
            case EnforceBlocks enforce:
                BlocksEnforced = enforce.On;
                break;
            case WriteHashSeed hash:
                HashSeed = hash.Seed;
                break;
            case ClearNextHop:
                break;
            default:
                throw new ArgumentException($"unknown operation {operation}", nameof(operation));
        }
    }

    private static void Set(Dictionary<Generation, ImmutableArray<ServiceId>> byNode, Generation node, ImmutableArray<ServiceId> services)
    {
        if (services.IsEmpty)
            byNode.Remove(node);
        else
            byNode[node] = services;
    }
}
