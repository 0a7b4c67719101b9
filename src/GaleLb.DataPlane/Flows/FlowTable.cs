using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;

namespace GaleLb.DataPlane.Flows;

/// <summary>Reads the kernel's flow table through mapped memory. Mirrors bpf/flows/flow_slot.h. Can be read from any thread.</summary>
/// <param name="memory">Maps the memory of a map by name. The table disposes of it.</param>
/// <param name="seed">The seed in the map config.</param>
internal sealed class FlowTable(Func<string, BpfMappedArray> memory, uint seed) : IDisposable
{
    public const string Buckets = "flow_table";
    public const string Addresses = "flow_addresses";
    public const string Ports = "flow_ports";
    public const string ProxyStarts = "proxy_starts";
    public const string ProxyChecks = "proxy_checks";
    public const string Cookies = "cookie_flows";

    /// <summary>The map that marks changed slots for copies. It is not one of <see cref="Maps"/>.</summary>
    public const string Changes = "flow_changes";

    private const double SettledShare = 0.5;
    private const double WholeShare = 0.8;
    private const int PortsPerSlot = 2;
    private const int PortBitsMin = 12;
    public const int HighBytes = 12;
    private const ulong Multiplier = 0x9e3779b97f4a7c15;
    private const ulong ReplacedTag = 1;

    private readonly BpfMappedArray _buckets = memory(Buckets);
    private readonly BpfMappedArray _addresses = memory(Addresses);

    private readonly Lazy<BpfMappedArray> _ports = new(() => memory(Ports));
    private readonly Lazy<BpfMappedArray> _proxyStarts = new(() => memory(ProxyStarts));
    private readonly Lazy<BpfMappedArray> _cookies = new(() => memory(Cookies));

    public enum End
    {
        Client = 0,
        Service = 1,
        Node = 2,
        Source = 3,
    }

    /// <summary>The maps that the table consists of.</summary>
    public static IReadOnlyList<string> Maps { get; } = [Buckets, Addresses, Ports, ProxyStarts, ProxyChecks, Cookies];

    public int Sets => _buckets.Count;

    public uint Seed => seed;

    /// <summary>How packets of nodes find flows. Only tests need it here.</summary>
    public BpfMappedArray PortMemory => _ports.Value;

    /// <summary>
    /// The number of buckets for the configured number of flows. Flows are distributed randomly and cannot move to another bucket.
    /// With this number, all but a few in ten thousand established flows fit, and half-open ones as well.
    /// </summary>
    public static uint SetsFor(uint established, uint halfOpen) =>
        (uint)Math.Ceiling(Math.Max(established / SettledShare, ((double)established + halfOpen) / WholeShare) / GaleLimit.FlowSlots);

    /// <summary>The map flow_ports has 2 to this power elements.</summary>
    public static byte PortBitsFor(uint sets) =>
        (byte)Math.Max(PortBitsMin, BitOperations.Log2(BitOperations.RoundUpToPowerOf2((ulong)sets * GaleLimit.FlowSlots * PortsPerSlot)));

    /// <summary>Sets the sizes of the maps, before load.</summary>
    public static void SetSizes(BpfObject obj, uint sets)
    {
        foreach (string name in Maps)
            obj.Map(name).SetMaxEntries(name == Ports ? 1u << PortBitsFor(sets) : sets);
    }

    /// <summary>Opens the table that is pinned in a directory.</summary>
    public static FlowTable OpenPinned(string directory, uint seed) => new(
        name =>
        {
            using BpfMap map = BpfMap.OpenPinned(Path.Combine(directory, name));
            return map.MapMemory();
        },
        seed);

    public void Dispose()
    {
        _buckets.Dispose();
        _addresses.Dispose();
        if (_ports.IsValueCreated)
            _ports.Value.Dispose();
        if (_proxyStarts.IsValueCreated)
            _proxyStarts.Value.Dispose();
        if (_cookies.IsValueCreated)
            _cookies.Value.Dispose();
    }

    /// <summary>
    /// Reads a slot, as the client's packets see it. If only the node's packets find the flow, its direction is reverse. False when the
    /// slot is free or just being replaced.
    /// </summary>
    public bool TryRead(int set, int slot, out GaleFlowKey key, out GaleFlow flow)
    {
        ref GaleFlowSet found = ref At(set);
        if (found.Tag[slot] != 0)
            return TryCopy(set, slot, out key, out flow);
        key = default;
        flow = default;
        return false;
    }

    /// <summary>Returns <see cref="GaleFlowSlot.Copied"/>; null if the slot is free.</summary>
    public ushort? CopiedIn(int set, int slot)
    {
        ref GaleFlowSet found = ref At(set);
        return found.Tag[slot] != 0 ? Volatile.Read(ref found.Slot[slot].Copied) : null;
    }

    /// <summary>How far the PROXY protocol header of a slot's flow is, and the first sequence number of its client.</summary>
    public (GaleFlowProxy Proxy, uint Start) ProxyOf(int set, int slot)
    {
        GaleFlowProxy proxy = At(set).Slot[slot].Proxy & (GaleFlowProxy.Header | GaleFlowProxy.Sent | GaleFlowProxy.Taken);
        Volatile.ReadBarrier();
        return proxy == GaleFlowProxy.None ? default : (proxy, MemoryMarshal.Cast<byte, uint>(_proxyStarts.Value.Element(set))[slot]);
    }

    /// <summary>Returns the numbers of a slot's flow; null unless it began with a SYN cookie. Read the flow's state first.</summary>
    public GaleCookieFlow? CookieOf(int set, int slot) => At(set).Slot[slot].Traits.HasFlag(GaleFlowTrait.Cookie)
        ? MemoryMarshal.Cast<byte, GaleCookieFlow>(_cookies.Value.Element(set))[slot]
        : null;

    /// <summary>Finds the flow of a client's packet.</summary>
    public bool TryLookUp(in GaleFlowKey key, out GaleFlow flow) => Find(key, out flow) is not null;

    /// <summary>Returns the position of the flow of a client's packet; null if there is none.</summary>
    public (int Set, int Slot)? Find(in GaleFlowKey key, out GaleFlow flow)
    {
        (int set, ushort tag) = Position(key, Sets, seed);
        for (int slot = 0; slot < GaleLimit.FlowSlots; slot++)
        {
            if (At(set).Tag[slot] != tag || !TryCopy(set, slot, out GaleFlowKey stored, out flow))
                continue;
            if (stored == key && flow.Direction == GaleFlowDirection.Forward)
                return (set, slot);
        }

        flow = default;
        return null;
    }

    /// <summary>Whether a flow in this state is valid only while it has its port.</summary>
    public static bool IsHalfOpen(GaleFlowState state) => state is <= GaleFlowState.SynReceived or GaleFlowState.UdpOneWay;

    /// <summary>
    /// Has the processor load a slot from memory. The next reads need not wait for it: flows are all over the table, so that copying many
    /// of them takes several times as long if each one is loaded only when it is needed.
    /// </summary>
    public void Prefetch(int set, int slot) => Volatile.Read(ref At(set).Slot[slot].Version);

    /// <summary>The same for the slot and the tags by which the programs look for a client's packet.</summary>
    public void Prefetch(in GaleFlowKey key)
    {
        ulong hash = Hash(key, seed, Word(Bytes(key), 4));
        int set = (int)((hash >> 32) * (uint)Sets >> 32);
        Prefetch(set, (int)(((uint)hash >> 16) * GaleLimit.FlowSlots >> 16));
        Volatile.Read(ref At(set).Tag[0]);
        Volatile.Read(ref At(set).Rank[0]);
    }

    public static (int Set, ushort Tag) Position(in GaleFlowKey key, int sets, uint seed)
    {
        ulong hash = Hash(key, seed, Word(Bytes(key), 4));
        return ((int)((hash >> 32) * (uint)sets >> 32), (ushort)Math.Max(hash & 0xffff, ReplacedTag + 1));
    }

    public static ulong Hash(in GaleFlowKey key, uint seed, ulong last)
    {
        ReadOnlySpan<byte> bytes = Bytes(key);
        ulong a = Take(Take(seed, Word(bytes, 0)), Word(bytes, 2)), b = Take(Take(~(ulong)seed, Word(bytes, 1)), Word(bytes, 3));
        return Take(Take(a, b), last);
    }

    public static ReadOnlySpan<byte> Bytes(in GaleFlowKey key) => MemoryMarshal.AsBytes(new ReadOnlySpan<GaleFlowKey>(in key));

    private static ulong Word(ReadOnlySpan<byte> key, int number) =>
        BinaryPrimitives.ReadUInt64LittleEndian(key[(number * sizeof(ulong))..]);

    private static ulong Take(ulong hash, ulong word)
    {
        hash = unchecked((hash ^ word) * Multiplier);
        return hash ^ (hash >> 32);
    }

    /// <summary>A consistent copy of a slot. False while it is being replaced.</summary>
    public bool TryCopy(int set, int index, out GaleFlowKey key, out GaleFlow flow)
    {
        ref GaleFlowSlot slot = ref At(set).Slot[index];
        uint version = Volatile.Read(ref slot.Version);
        GaleFlowSlot copy = slot;
        bool ipv6 = copy.Traits.HasFlag(GaleFlowTrait.Ipv6);
        key = new GaleFlowKey
        {
            Source = Address(End.Client, copy.Client),
            Destination = Address(End.Service, copy.Service),
            SourcePort = copy.ClientPort,
            DestinationPort = copy.ServicePort,
            Protocol = copy.Protocol,
        };
        flow = new GaleFlow
        {
            Source = Address(End.Source, copy.Source),
            Destination = Address(End.Node, copy.Node),
            SourcePort = copy.SourcePort,
            DestinationPort = copy.NodePort,
            NodeGeneration = copy.NodeGeneration,
            NodeIndex = copy.NodeIndex,
            ServiceId = copy.ServiceId,
            LastSeenMs = copy.LastSeenMs,
            CreatedMs = copy.CreatedMs,
            State = copy.State,
            Direction = copy.Traits.HasFlag(GaleFlowTrait.Replaced) ? GaleFlowDirection.Reverse : GaleFlowDirection.Forward,
            FinClient = copy.FinClient,
            FinNode = copy.FinNode,
            AddressCsumDiff = copy.AddressCsumDiff,
            PortCsumDiff = copy.PortCsumDiff,
        };
        Interlocked.MemoryBarrier();
        return (version & 1) == 0 && Volatile.Read(ref slot.Version) == version && copy.Protocol != 0;

        GaleAddress Address(End end, Be32 last)
        {
            GaleAddress address = default;
            if (ipv6)
                High(set, index, end).CopyTo(MemoryMarshal.AsBytes(new Span<GaleAddress>(ref address)));
            else
                address.Word[2] = new Be32(0xffff);
            address.Word[3] = last;
            return address;
        }
    }

    /// <summary>The first three words of one end of an IPv6 flow.</summary>
    public Span<byte> High(int set, int slot, End end) => _addresses.Element(set).Slice(((slot * 4) + (int)end) * HighBytes, HighBytes);

    public ref GaleFlowSet At(int set) => ref Unsafe.As<byte, GaleFlowSet>(ref MemoryMarshal.GetReference(_buckets.Element(set)));
}
