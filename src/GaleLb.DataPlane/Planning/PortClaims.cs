using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using GaleLb.DataPlane.Layout;
using GaleLb.State.Forwarding;
using GaleLb.State.Services;

namespace GaleLb.DataPlane.Planning;

/// <summary>
/// Assigns this replica's addresses and ports to services. If two services clash, one with an explicit address wins over
/// <em>self</em>, otherwise the first. Only this replica knows what <em>self</em> stands for, so a clash must not stop the
/// other services.
/// </summary>
internal sealed class PortClaims
{
    private const byte Icmp = 1;
    private const byte IcmpV6 = 58;

    private readonly Dictionary<(GaleAddress Address, byte Protocol), TakenPorts> _taken = [];
    private readonly List<string> _warnings = [];
    private int _leftOut;

    private PortClaims()
    {
    }

    public SortedDictionary<GaleServiceKey, GaleService> Services { get; } = [];

    /// <summary>Blocks of ports, each with the first port of its range.</summary>
    public Dictionary<GaleRangeKey, ushort> Ranges { get; } = [];

    /// <summary>Messages for services that do not get an address or port on this replica, one sentence each.</summary>
    public ImmutableArray<string> Warnings => _leftOut == 0
        ? [.. _warnings]
        : [.. _warnings, $"{_leftOut} addresses of services get nothing here: the kernel's maps hold {GaleLimit.ServicesMax} addresses "
        + "with their ports"];

    /// <param name="valueOf">Creates the map value of a service for the clients of an IP version.</param>
    public static PortClaims Of(ForwardingTable table, LocalBinding binding, Func<ServiceRow, AddressFamily, GaleService> valueOf)
    {
        PortClaims keys = new();
        foreach (ServiceRow row in table.Services.OrderBy(row => row.Address is null))
        {
            ImmutableArray<ushort> reserved = binding.ReservedPortsOf(row);
            foreach (IPAddress address in row.Address is null ? binding.SelfAddresses : [row.Address])
            {
                GaleServiceFlag flags = binding.SharesPorts(row, address) ? GaleServiceFlag.HostPorts : GaleServiceFlag.None;
                if (!reserved.IsEmpty && !binding.IsOwn(address))
                {
                    flags |= GaleServiceFlag.ControlPorts;
                }
                else if (!reserved.IsEmpty)
                {
                    keys._warnings.Add(
                        $"service {row.Name} gets nothing at {address} port {string.Join(", ", reserved)} {row.Protocol}: the address is "
                        + "this machine's own, where the ports of gale-lb and protected_ports stay with the machine");
                }

                GaleService value = valueOf(row, address.AddressFamily);
                keys.Add(row, address, value with { Flags = value.Flags | flags }, binding.IsOwn(address));
            }
        }

        return keys;
    }

    private void Add(ServiceRow row, IPAddress address, GaleService value, bool isOwn)
    {
        GaleAddress mapped = GaleAddress.From(address);
        if (!_taken.TryGetValue((mapped, (byte)row.Protocol), out TakenPorts? taken))
            _taken.Add((mapped, (byte)row.Protocol), taken = new TakenPorts());
        List<PortSpan> free = [.. row.Ports.Spans.Select(span => new PortSpan(span.First, span.Last, row.Name))];
        foreach (PortSpan other in row.Ports.Spans.SelectMany(span => taken.Within(span.First, span.Last)))
        {
            string ports = PortText.Of(other.First, other.Last);
            _warnings.Add($"service {row.Name} gets nothing at {address} port {ports} {row.Protocol}: that is service {other.Service}'s");
            free = [.. free.SelectMany(span => span.Without(other))];
        }

        if (free.Count == 0)
            return;
        // Use the first free port as the key, because another range may begin with the same port as this one.
        ushort first = free[0].First;
        // A list has one entry and blocks like a range, so that its ports need no further room in the map of services.
        bool hasBlocks = !row.Ports.IsSingle;
        GaleServiceKey key = new()
        {
            Address = mapped,
            Port = new Be16(first),
            Protocol = (byte)row.Protocol,
            Range = hasBlocks ? (byte)1 : (byte)0,
        };
        GaleRangeKey[] blocks = hasBlocks
            ? [.. free.SelectMany(span => GaleRangeKey.Cover(mapped, (byte)row.Protocol, span.First, span.Last))]
            : [];
        if (Services.Count >= GaleLimit.ServicesMax || Ranges.Count + blocks.Length > GaleLimit.RangesMax)
        {
            _leftOut++;
            return;
        }

        foreach (PortSpan span in free)
            taken.Add(span);
        Services.Add(key, value);
        foreach (GaleRangeKey block in blocks)
            Ranges.Add(block, first);

        // Only services have this address, so nobody else answers its pings. The kernel answers pings to self addresses.
        if (row.Address is not null && Services.Count < GaleLimit.ServicesMax)
        {
            Services.TryAdd(
                new GaleServiceKey { Address = mapped, Protocol = mapped.IsIPv4 ? Icmp : IcmpV6 },
                new GaleService
                {
                    Ring = GaleLimit.RingNone,
                    ServiceId = value.ServiceId,
                    Forwarding = value.Forwarding,
                    // With refuse_other_ports, this tells the addresses that gale-lb has put on lo from the machine's own.
                    Flags = isOwn ? GaleServiceFlag.None : GaleServiceFlag.ControlPorts,
                });
        }
    }

    /// <summary>The ports of one address that earlier services use. Single ports are frequent, ranges are rare.</summary>
    private sealed class TakenPorts
    {
        private readonly Dictionary<ushort, PortSpan> _single = [];
        private readonly List<PortSpan> _ranges = [];

        public void Add(PortSpan span)
        {
            if (span.First == span.Last)
                _single.Add(span.First, span);
            else
                _ranges.Add(span);
        }

        /// <summary>Returns the taken parts of a range, in order.</summary>
        public IEnumerable<PortSpan> Within(ushort first, ushort last)
        {
            IEnumerable<PortSpan> single = _single.Values.Where(span => span.First >= first && span.First <= last);
            if (first == last)
                single = _single.TryGetValue(first, out PortSpan one) ? new[] { one } : Array.Empty<PortSpan>();
            IEnumerable<PortSpan> parts = _ranges.Where(span => span.First <= last && span.Last >= first)
                .Select(span => span with { First = Math.Max(span.First, first), Last = Math.Min(span.Last, last) });
            return single.Concat(parts).OrderBy(span => span.First);
        }
    }

    private readonly record struct PortSpan(ushort First, ushort Last, string Service)
    {
        public IEnumerable<PortSpan> Without(PortSpan other)
        {
            if (other.First > Last || other.Last < First)
            {
                yield return this;
                yield break;
            }

            if (other.First > First)
                yield return this with { Last = (ushort)(other.First - 1) };
            if (other.Last < Last)
                yield return this with { First = (ushort)(other.Last + 1) };
        }
    }
}
