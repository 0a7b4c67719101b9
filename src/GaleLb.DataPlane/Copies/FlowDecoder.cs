using System.Buffers.Binary;
using System.Runtime.InteropServices;
using GaleLb.DataPlane.Layout;

namespace GaleLb.DataPlane.Copies;

/// <summary>Decodes the flows of one stream, as <see cref="FlowEncoder"/> writes them. Not thread-safe.</summary>
public sealed class FlowDecoder
{
    /// <summary>A longer list of flows, after a pause of the sender, is not kept.</summary>
    private const int KeptMax = 1 << 14;

    private readonly List<FlowRoute> _routes = [];
    private readonly List<FlowRecord> _records = [];

    /// <param name="definitions">The routes that the stream has not named before.</param>
    /// <param name="nowMs">On this machine's clock.</param>
    /// <returns>The list is valid until the next call.</returns>
    /// <exception cref="InvalidDataException">The message says what was expected. The stream cannot continue.</exception>
    public List<FlowRecord> Decode(ReadOnlySpan<byte> definitions, ReadOnlySpan<byte> flows, uint nowMs)
    {
        if (definitions.Length % FlowRoute.Size != 0)
            throw new InvalidDataException($"routes of {definitions.Length} bytes; expected a multiple of {FlowRoute.Size}");
        if (_routes.Count + (definitions.Length / FlowRoute.Size) > FlowEncoder.RoutesMax)
            throw new InvalidDataException($"more routes than {FlowEncoder.RoutesMax} in one stream");
        for (; !definitions.IsEmpty; definitions = definitions[FlowRoute.Size..])
            _routes.Add(FlowRoute.Read(definitions));

        _records.Clear();
        if (_records.Capacity > KeptMax)
            _records.Capacity = 0;
        while (!flows.IsEmpty)
            _records.Add(Read(ref flows, nowMs));
        return _records;
    }

    private FlowRecord Read(ref ReadOnlySpan<byte> from, uint nowMs)
    {
        byte head = Take(ref from, 1)[0];
        bool hasCookie = (head & FlowEncoder.StateMask) > FlowEncoder.WithCookie;
        GaleFlowState state = (GaleFlowState)((head & FlowEncoder.StateMask) - (hasCookie ? FlowEncoder.WithCookie : 0));
        uint number = ReadNumber(ref from);
        if (number >= _routes.Count)
            throw new InvalidDataException($"route {number} of a flow; expected one of {_routes.Count}");
        FlowRoute route = _routes[(int)number];
        if (state is not (GaleFlowState.Established or GaleFlowState.Fin or GaleFlowState.TimeWait or GaleFlowState.Closed
            or GaleFlowState.Udp))
        {
            throw new InvalidDataException($"a flow in state {state}; expected one that both sides have confirmed");
        }

        GaleAddress client = default;
        Span<byte> address = MemoryMarshal.AsBytes(new Span<GaleAddress>(ref client));
        if (route.IsIPv4)
        {
            client.Word[2] = new Be32(0xffff);
            address = address[12..];
        }

        Take(ref from, address.Length).CopyTo(address);
        if (client.IsIPv4 != route.IsIPv4)
            throw new InvalidDataException($"client {client} of an IPv6 service; expected an IPv6 address");
        Be16 clientPort = MemoryMarshal.Read<Be16>(Take(ref from, sizeof(ushort)));
        Be16 sourcePort = MemoryMarshal.Read<Be16>(Take(ref from, sizeof(ushort)));
        uint idle = ReadNumber(ref from), age = ReadNumber(ref from);
        (uint idleMs, uint ageMs) = unchecked((idle * 1000, age << FlowEncoder.CreatedShift));
        if ((age & FlowEncoder.Handshake) != 0)
        {
            if (state != GaleFlowState.Established || route.Protocol != FlowRoute.Tcp)
                throw new InvalidDataException($"a handshake in state {state} with protocol {route.Protocol}; expected Established and 6");
            // The idle time is rounded up, and a flood evicts the handshakes that look oldest.
            (state, idleMs) = (GaleFlowState.SynReceived, Math.Min(idleMs, ageMs));
        }

        bool hasProxy = (head & FlowEncoder.Proxy) != 0;
        if (hasProxy && route.Protocol != FlowRoute.Tcp)
            throw new InvalidDataException("a PROXY protocol header of a datagram's flow; expected one of TCP");
        if (!hasProxy && (head & FlowEncoder.ProxyTaken) != 0)
            throw new InvalidDataException("an acknowledged PROXY protocol header of a flow that has none");
        GaleFlowProxy proxy = (head & (FlowEncoder.Proxy | FlowEncoder.ProxyTaken)) switch
        {
            0 => GaleFlowProxy.None,
            FlowEncoder.Proxy => GaleFlowProxy.Header,
            _ => GaleFlowProxy.Header | GaleFlowProxy.Sent | GaleFlowProxy.Taken,
        };
        uint proxyStart = hasProxy ? BinaryPrimitives.ReadUInt32LittleEndian(Take(ref from, sizeof(uint))) : 0;
        if (hasCookie && route.Protocol != FlowRoute.Tcp)
            throw new InvalidDataException("a SYN cookie of a datagram's flow; expected one of TCP");
        return new FlowRecord(
            new GaleFlowKey
            {
                Source = client,
                SourcePort = clientPort,
                Destination = route.Service,
                DestinationPort = route.ServicePort,
                Protocol = route.Protocol,
            },
            new GaleFlow
            {
                Source = route.Source,
                SourcePort = sourcePort,
                Destination = route.Node,
                DestinationPort = route.NodePort,
                NodeGeneration = route.NodeGeneration,
                NodeIndex = route.NodeIndex,
                ServiceId = route.ServiceId,
                State = state,
                FinClient = (head & FlowEncoder.FinClient) != 0 ? (byte)1 : (byte)0,
                FinNode = (head & FlowEncoder.FinNode) != 0 ? (byte)1 : (byte)0,
                LastSeenMs = unchecked(nowMs - idleMs),
                CreatedMs = unchecked(nowMs - ageMs),
            },
            proxy,
            proxyStart)
        {
            Cookie = hasCookie ? CookieCodec.Read(Take(ref from, CookieCodec.Size)) : null,
        };
    }

    private static ReadOnlySpan<byte> Take(ref ReadOnlySpan<byte> from, int length)
    {
        if (from.Length < length)
            throw new InvalidDataException($"a flow ends after {from.Length} of {length} bytes");
        ReadOnlySpan<byte> taken = from[..length];
        from = from[length..];
        return taken;
    }

    private static uint ReadNumber(ref ReadOnlySpan<byte> from)
    {
        ulong value = 0;
        for (int shift = 0; shift < 35; shift += 7)
        {
            byte next = Take(ref from, 1)[0];
            value |= (ulong)(next & 0x7f) << shift;
            if (next < 0x80)
                return value <= uint.MaxValue ? (uint)value : throw new InvalidDataException("a number of a flow exceeds 32 bits");
        }

        throw new InvalidDataException("a number of a flow has more than 5 bytes");
    }
}
