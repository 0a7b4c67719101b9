using System.Collections.Immutable;
using System.Net;

namespace GaleLb.DataPlane.Netlink;

/// <summary>The next hops that routes name by a number (linux/nexthop.h). Pure.</summary>
internal sealed class NextHopObjects
{
    private const int HeadSize = 8, MemberSize = 8;

    private readonly Dictionary<uint, RouteHop> _hops = [];
    private readonly Dictionary<uint, List<(uint Id, int Weight)>> _groups = [];

    /// <summary>Takes RTM_NEWNEXTHOP.</summary>
    public void Add(in NetlinkMessage message)
    {
        ReadOnlySpan<byte> attributes = message.Payload[Math.Min(HeadSize, message.Payload.Length)..];
        if (NetlinkAttributes.FindNumber(attributes, 1) is not { } id) // NHA_ID
            return;
        _groups[id] = [];
        if (NetlinkAttributes.FindNumber(attributes, 5) is { } ifindex) // NHA_OIF
        {
            ReadOnlySpan<byte> gateway = NetlinkAttributes.Find(attributes, 6); // NHA_GATEWAY
            _hops[id] = new RouteHop((int)ifindex, gateway.Length is 4 or 16 ? new IPAddress(gateway) : null);
            _groups[id].Add((id, 1));
        }

        // NHA_GROUP: each member has an id, and two bytes with its weight less one.
        for (ReadOnlySpan<byte> rest = NetlinkAttributes.Find(attributes, 2); rest.Length >= MemberSize; rest = rest[MemberSize..])
            _groups[id].Add((BitConverter.ToUInt32(rest), BitConverter.ToUInt16(rest[4..]) + 1));
    }

    public ImmutableArray<RouteHop> HopsOf(uint id) =>
        [.. _groups.GetValueOrDefault(id, []).Where(m => _hops.ContainsKey(m.Id)).Select(m => _hops[m.Id] with { Weight = m.Weight })];
}
