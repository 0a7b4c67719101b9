using System.Buffers;
using System.Buffers.Binary;
using System.Runtime.InteropServices;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;

namespace GaleLb.DataPlane.Copies;

/// <summary>
/// Encodes the flows of one stream. A flow over IPv4 takes 12 to 16 bytes (docs/internals/wire-format.md). Not thread-safe.
/// </summary>
public sealed class FlowEncoder
{
    /// <summary>More are possible only if services with ranges of ports have very many nodes.</summary>
    public const int RoutesMax = 1 << 20;

    internal const int FinClient = 0x10, FinNode = 0x20, StateMask = 0x0f;

    /// <summary>The node gets a PROXY protocol header; and it has acknowledged it.</summary>
    internal const int Proxy = 0x40, ProxyTaken = 0x80;

    /// <summary>Added to the state of a connection that began with a SYN cookie. Releases without state version 11 refuse that.</summary>
    internal const int WithCookie = 8;
    internal const int CreatedShift = 4;

    /// <summary>
    /// Marks a handshake in the age of an established flow. Release 0.5.0 refuses half-open states, but shifts this bit out, and so still
    /// completes the handshake.
    /// </summary>
    internal const uint Handshake = 1u << (32 - CreatedShift);
    private const int FlowSizeMax = 1 + 5 + 16 + 4 + 5 + 5 + 4 + CookieCodec.Size;

    private readonly Dictionary<FlowRoute, uint> _routes = [];
    private readonly ArrayBufferWriter<byte> _definitions = new();
    private readonly ArrayBufferWriter<byte> _flows = new();

    /// <summary>No further route has a number. The stream must end; the next one begins with everything.</summary>
    public bool IsExhausted => _routes.Count >= RoutesMax;

    /// <summary>Encodes flows, and the routes that this stream has not named yet.</summary>
    /// <param name="nowMs">On the clock of the flows.</param>
    /// <returns>Both are valid until the next call.</returns>
    public (ReadOnlyMemory<byte> Routes, ReadOnlyMemory<byte> Flows) Encode(ReadOnlySpan<FlowRecord> records, uint nowMs)
    {
        _definitions.ResetWrittenCount();
        _flows.ResetWrittenCount();
        foreach (ref readonly FlowRecord record in records)
            Add(record, nowMs);
        return (_definitions.WrittenMemory, _flows.WrittenMemory);
    }

    private void Add(in FlowRecord record, uint nowMs)
    {
        FlowRoute route = FlowRoute.Of(record);
        ref uint number = ref CollectionsMarshal.GetValueRefOrAddDefault(_routes, route, out bool known);
        if (!known)
        {
            number = (uint)_routes.Count - 1;
            route.Write(_definitions.GetSpan(FlowRoute.Size));
            _definitions.Advance(FlowRoute.Size);
        }

        (GaleFlowKey key, GaleFlow flow, GaleFlowProxy proxy, uint proxyStart) = record;
        Span<byte> to = _flows.GetSpan(FlowSizeMax);
        int at = 0;
        bool isHandshake = flow.State == GaleFlowState.SynReceived;
        int state = (int)(isHandshake ? GaleFlowState.Established : flow.State) + (record.Cookie is null ? 0 : WithCookie);
        to[at++] = (byte)(state | (flow.FinClient != 0 ? FinClient : 0) | (flow.FinNode != 0 ? FinNode : 0)
            | (proxy != GaleFlowProxy.None ? Proxy : 0) | (proxy.HasFlag(GaleFlowProxy.Taken) ? ProxyTaken : 0));
        WriteNumber(to, ref at, number);
        ReadOnlySpan<byte> client = MemoryMarshal.AsBytes(new ReadOnlySpan<GaleAddress>(in key.Source));
        if (route.IsIPv4)
            client = client[12..];
        client.CopyTo(to[at..]);
        at += client.Length;
        WritePort(to, ref at, key.SourcePort);
        WritePort(to, ref at, flow.SourcePort);
        // Rounded up: two replicas that both forward a flow must not keep it alive by telling each other.
        WriteNumber(to, ref at, (MonotonicClock.IdleMs(flow.LastSeenMs, nowMs) + 999) / 1000);
        WriteNumber(to, ref at, (MonotonicClock.MsSince(flow.CreatedMs, nowMs) >> CreatedShift) | (isHandshake ? Handshake : 0));
        if (proxy != GaleFlowProxy.None)
        {
            BinaryPrimitives.WriteUInt32LittleEndian(to[at..], proxyStart);
            at += sizeof(uint);
        }

        if (record.Cookie is { } cookie)
        {
            CookieCodec.Write(to[at..], cookie);
            at += CookieCodec.Size;
        }

        _flows.Advance(at);
    }

    private static void WritePort(Span<byte> to, ref int at, Be16 port)
    {
        MemoryMarshal.Write(to[at..], in port);
        at += sizeof(ushort);
    }

    /// <summary>Seven bits in each byte, the lowest first. The highest bit is set if another byte follows.</summary>
    private static void WriteNumber(Span<byte> to, ref int at, uint value)
    {
        for (; value >= 0x80; value >>= 7)
            to[at++] = (byte)(value | 0x80);
        to[at++] = (byte)value;
    }
}
