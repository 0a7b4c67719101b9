using System.Collections.Immutable;
using GaleLb.DataPlane.Layout;
using GaleLb.State.Forwarding;
using GaleLb.State.Scheduling;

namespace GaleLb.DataPlane.Planning;

/// <summary>
/// What least_connections and client_limits need in the maps. All addresses of a service share their counts, under the id of the first one.
/// </summary>
internal sealed class ServicePolicies
{
    private const uint SecondNs = 1_000_000_000;

    private readonly Dictionary<ServiceId, GaleServicePolicy> _policies = [];
    private readonly Dictionary<MemberKey, GaleMember> _members = [];
    private ILookup<NodeIndex, NodeRow>? _seconds;

    public ServicePolicies(ForwardingTable table)
    {
        foreach (IGrouping<string, ServiceRow> rows in table.Services.Where(row => FlagsOf(row) != GaleServiceFlag.None)
                     .GroupBy(row => row.Name, StringComparer.Ordinal))
        {
            ServiceRow first = rows.First();
            GaleServicePolicy policy = new()
            {
                FirstId = first.Id.Value,
                Flags = FlagsOf(first),
                Members = first.Lookup == RingLookup.FewestConnections ? AddMembers(first, table) : (ushort)0,
                ClientConnections = first.Definition.ClientLimits?.Connections ?? 0,
                ClientIntervalNs = first.Definition.ClientLimits is { PerSecond: > 0 and var rate } ? SecondNs / rate : 0,
            };
            foreach (ServiceRow row in rows)
                _policies.Add(row.Id, policy);
            ServiceId excepted = new((ushort)(first.Id.Value | GaleLimit.AllowedExcept));
            Excepted.AddRange((first.Definition.ClientLimits?.Except ?? []).Select(network => GaleAllowedKey.From(excepted, network)));
        }
    }

    /// <summary>The networks without client limits, as entries of allowed_clients.</summary>
    public List<GaleAllowedKey> Excepted { get; } = [];

    /// <summary>Messages for services whose nodes do not fit into the maps, one sentence each.</summary>
    public List<string> Warnings { get; } = [];

    public static GaleServiceFlag FlagsOf(ServiceRow row)
    {
        if (row.Forwarding != ForwardingMode.L4)
            return GaleServiceFlag.None;
        GaleServiceFlag flags = row.Lookup == RingLookup.FewestConnections ? GaleServiceFlag.Least : GaleServiceFlag.None;
        if (row is { Definition.ClientLimits: not null, Protocol: Protocol.Tcp })
            flags |= GaleServiceFlag.ClientLimits;
        return flags;
    }

    /// <summary>
    /// The steps to this content. Packets may see a mixture of two lists of nodes, which does no harm: they take only nodes of their ring.
    /// </summary>
    public IEnumerable<MapOperation> Plan(MapImage image) =>
    [
        .. image.Members.Keys.Where(key => !_members.ContainsKey(key)).Select(key => new WriteMember(key, default)),
        .. _members.Where(member => image.Members.GetValueOrDefault(member.Key) != member.Value)
            .Select(member => new WriteMember(member.Key, member.Value)),
        .. image.Policies.Keys.Union(_policies.Keys).Where(id => image.Policies.GetValueOrDefault(id) != _policies.GetValueOrDefault(id))
            .Select(id => new WritePolicy(id, _policies.GetValueOrDefault(id))),
    ];

    private ushort AddMembers(ServiceRow first, ForwardingTable table)
    {
        ImmutableArray<RingWeight> nodes = table.Rings.FirstOrDefault(ring => ring.Id == first.Ring)?.Weights ?? [];
        if (_members.Count + nodes.Length > GaleLimit.MembersMax)
        {
            Warnings.Add(
                $"service {first.Name} chooses nodes by a hash: all services with least_connections together can have "
                + $"{GaleLimit.MembersMax} nodes");
            return 0;
        }

        _seconds ??= table.Nodes.Seconds();
        for (ushort n = 0; n < nodes.Length; n++)
        {
            uint second = _seconds[nodes[n].Node].FirstOrDefault()?.Index.Value ?? 0u;
            _members.Add(
                new MemberKey(n, first.Id), new GaleMember { NodeIndex = (second << 16) | nodes[n].Node.Value, Weight = nodes[n].Weight });
        }

        return (ushort)nodes.Length;
    }
}
