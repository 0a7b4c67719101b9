using System.Runtime.InteropServices;
using GaleLb.DataPlane;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Maps;
using GaleLb.DataPlane.Native;
using GaleLb.State.Forwarding;

namespace GaleLb.Bpf.Tests.Support;

/// <summary>The loaded BPF object with small flow tables. Its maps are cleared between cases. Needs root.</summary>
public partial class PacketRig : IDisposable
{
    public const uint FlowSets = 256;

    private const uint FlowSeed = 0x5eed;
    private const uint ArrayElements = 32;
    private const int EthernetMin = 60;
    private const int MacsAt = 8;
    private const int TagsAt = 22;
    private const long ClockGrainMs = 10;
    private const int DebtTickShift = 10, DebtTicks = 120;

    private static readonly string[] Hashes =
    [
        "services", "service_ranges", "fragments", "blocks", "allowed_clients", "address_leases", "node_departures", "node_tallies",
        "client_tallies", "replica_macs", "replica_addresses", "own_addresses", "node_drains",
    ];

    private readonly Dictionary<string, BpfMap> _maps = [];
    private readonly Dictionary<string, BpfProgram> _programs = [];
    private readonly HashSet<(string Map, string Key)> _touched = [];
    private readonly Dictionary<uint, ushort[]> _rings = [];
    private readonly PublicHook _hook;
    private readonly BpfMappedArray[] _flowMemory = [];
    private readonly BpfMappedArray? _proxyChecks;
    private readonly BpfMappedArray? _flowNodeMemory;
    private readonly BpfMappedArray? _datagramMemory;
    private readonly BpfMappedArray? _silenceMemory;
    private readonly BpfMappedArray? _nodePorts;
    private readonly BpfMappedArray? _storedSyns;
    private readonly BpfMappedArray? _closings;
    private readonly FlowTable? _table;
    private readonly SmallTables? _small;
    private readonly FloodTable? _floods;
    private readonly BpfMappedArray? _floodMemory;
    private long _ranAt = long.MaxValue - ClockGrainMs;
    private uint _agedMs;
    private bool _ignoresWaits, _avoidsNodes;

    /// <summary>Creates the rig as a class fixture. Without root, it remains empty, because the tests are skipped.</summary>
    public PacketRig()
        : this(PublicHook.Xdp)
    {
    }

    protected PacketRig(PublicHook hook, GaleOptions options = default)
        : this(() => GaleObject.Open(hook), options, FlowSets, hook)
    {
    }

    private PacketRig(Func<BpfObject> open, GaleOptions options, uint flowSets, PublicHook hook)
    {
        _hook = hook;
        if (!RootFactAttribute.CanRun)
            return;
        using BpfObject loading = open();
        FlowTable.SetSizes(loading, flowSets);
        if (options.CopyFlows != 0)
            loading.Map(FlowTable.Changes).SetMaxEntries(flowSets);
        loading.SetSection(".rodata.options", options with { CoarseClock = BpfObject.HasHelper(BpfFunction.KtimeGetCoarseNs) ? 1u : 0u });
        loading.Load();
        foreach (BpfMapDefinition map in loading.Maps.Where(m => !m.IsSection))
            _maps[map.Name] = loading.OpenMap(map.Name);
        AddPage<GaleTraffic>("node_page", "traffic_pages", GaleLimit.TrafficPage, 0);
        AddPage<GaleTraffic>("service_page", "traffic_pages", GaleLimit.TrafficPage, GaleLimit.NodesMax);
        AddPage<GaleCounter>("block_page", "block_pages", GaleLimit.BlockPage, 0);
        foreach (string name in loading.Programs)
            _programs[name] = loading.OpenProgram(name);
        _flowMemory = [.. FlowTable.Maps.Select(name => _maps[name].MapMemory())];
        _proxyChecks = _maps[FlowTable.ProxyChecks].MapMemory();
        _flowNodeMemory = _maps["flow_nodes"].MapMemory();
        _datagramMemory = _maps["datagram_nodes"].MapMemory();
        _silenceMemory = _maps["node_silence"].MapMemory();
        _nodePorts = _maps["node_ports"].MapMemory();
        _storedSyns = _maps["stored_syns"].MapMemory();
        _closings = _maps["closings"].MapMemory();
        _small = new SmallTables(loading);
        _floods = new FloodTable(loading);
        _floodMemory = _maps["floods"].MapMemory();
        _table = new FlowTable(name => _maps[name].MapMemory(), FlowSeed);
    }

    /// <summary>The indexes of the entries in the map next_hops.</summary>
    public IReadOnlyList<uint> HopPlaces { get; set; } = [.. Enumerable.Range(0, (int)ArrayElements).Select(n => (uint)n)];

    /// <summary>The memory of the map datagram_nodes.</summary>
    internal BpfMappedArray DatagramMemory => _datagramMemory!;

    /// <summary>The memory of the map node_silence.</summary>
    internal BpfMappedArray SilenceMemory => _silenceMemory!;

    internal IEnumerable<string> MapNames => _maps.Keys;

    internal SmallTables Small => _small!;

    internal FloodTable Floods => _floods!;

    /// <summary>The flow table that the programs use.</summary>
    internal FlowTable Table => _table!;

    /// <summary>Returns a bucket of the flow table, as the programs see it.</summary>
    internal ref GaleFlowSet FlowSet(int number) => ref MemoryMarshal.AsRef<GaleFlowSet>(_flowMemory[0].Element(number));

    public static PacketRig Load(uint flowSets = FlowSets, PublicHook hook = PublicHook.Xdp) =>
        new(() => GaleObject.Open(hook), default, flowSets, hook);

    /// <summary>Loads the programs as for replicas that copy their flows.</summary>
    public static PacketRig LoadCopying(PublicHook hook, uint flowSets = FlowSets) =>
        new(() => GaleObject.Open(hook), new GaleOptions { CopyFlows = 1 }, flowSets, hook);

    /// <summary>Loads the programs that report packets.</summary>
    public static PacketRig LoadTraced(bool explain = false, uint flowSets = FlowSets, PublicHook hook = PublicHook.Xdp) =>
        new(() => GaleObject.OpenTraced(hook), new GaleOptions { Explain = explain ? 1u : 0u }, flowSets, hook);

    /// <summary>The programs notice a change of services only if it is made between this call and the next packet.</summary>
    public BpfMap Map(string name)
    {
        if (name is "services" or "service_ranges" or "config")
            Small.AllowCopiesOfServices();
        return _maps[name];
    }

    public BpfProgram Program(string name) => _programs[name];

    /// <summary>
    /// Clears the maps. Most tests leave SYNs unanswered, and their nodes must not depend on the speed of the machine. So all nodes get a
    /// debt, with which first SYNs avoid none of them.
    /// </summary>
    public void Reset()
    {
        foreach (string name in Hashes)
        {
            BpfMap map = _maps[name];
            foreach (byte[] key in Keys(map))
                Delete(map, key);
        }

        foreach (BpfMappedArray memory in _flowMemory)
            memory.Bytes.Clear();
        _flowNodeMemory!.Bytes.Clear();
        _datagramMemory!.Bytes.Clear();
        MemoryMarshal.Cast<byte, GaleSilence>(_silenceMemory!.Bytes)
            .Fill(new GaleSilence { DebtUntil = (ushort)((Environment.TickCount64 >> DebtTickShift) + DebtTicks) });
        _nodePorts!.Bytes.Clear();
        _storedSyns!.Bytes.Clear();
        _closings!.Bytes.Clear();
        _floodMemory!.Bytes.Clear();
        Small.Value = default;
        _maps["cpu_memories"].UpdateBytes(new byte[sizeof(uint)], new byte[_maps["cpu_memories"].UserValueSize]);
        foreach ((string name, string key) in _touched)
            _maps[name].UpdateBytes(Convert.FromHexString(key), new byte[_maps[name].UserValueSize]);
        _touched.Clear();
        (_ignoresWaits, _avoidsNodes) = (false, false);
    }

    /// <summary>Until the next <see cref="Reset"/>, first SYNs avoid nodes as in a replica that has just started.</summary>
    public void AvoidNodes()
    {
        _silenceMemory!.Bytes.Clear();
        _avoidsNodes = true;
    }

    /// <summary>Applies the map entries and the elapsed time of a step.</summary>
    public void Prepare(PacketStep step)
    {
        Put(step.Given ?? []);
        UndoWait();
        if (step.LaterMs > 0)
            Age(step.LaterMs);
    }

    /// <summary>
    /// Until the next <see cref="Reset"/>, flows do not age while the test waits between two packets. For tests with one thread that write
    /// no time stamps of flows themselves.
    /// </summary>
    public void IgnoreWaits() => _ignoresWaits = true;

    /// <summary>On a busy machine, seconds may pass between two packets. The programs must not notice them.</summary>
    private void UndoWait()
    {
        long now = Environment.TickCount64, waited = now - _ranAt - ClockGrainMs;
        if (waited <= 0)
            return;
        Age(unchecked((uint)-waited));
        _ranAt = now;
    }

    /// <summary>Simulates elapsed time: moves the time stamps of all flows and of the nodes' answers back.</summary>
    /// <param name="state">If given, changes only the flows in this state.</param>
    public void Age(uint milliseconds, GaleFlowState? state = null)
    {
        AgeFlows(milliseconds, state);
        if (state is not null)
            return;
        foreach (ref GaleNodePorts ports in MemoryMarshal.Cast<byte, GaleNodePorts>(_nodePorts!.Bytes))
        {
            if (ports.IgnoredResetMs != 0)
                ports.IgnoredResetMs -= milliseconds & ~3u; // 0: never. The lowest bits are a count.
            ports.ObeyedResetMs -= milliseconds;
            ports.CrowdedMs -= milliseconds;
            ports.OverrunMs -= milliseconds;
        }

        AgeNodes(milliseconds, _silenceMemory!.Count);
    }

    /// <summary>The same only for the answers of the nodes below an index.</summary>
    public void AgeNodes(uint milliseconds, int nodes)
    {
        uint ticks = ((_agedMs + milliseconds) >> DebtTickShift) - (_agedMs >> DebtTickShift);
        _agedMs += milliseconds;
        foreach (ref GaleSilence silence in MemoryMarshal.Cast<byte, GaleSilence>(_silenceMemory!.Bytes)[..nodes])
        {
            if (silence is { Clients: 0, AnsweredMs: 0, RefusedMs: 0 })
                continue;
            if (silence.AnsweredMs != 0)
                silence.AnsweredMs -= milliseconds; // 0: never
            silence.SinceMs -= milliseconds;
            silence.AskedMs -= milliseconds;
            silence.RefusedMs -= milliseconds;
            if (_avoidsNodes && silence.DebtUntil != 0)
                silence.DebtUntil -= (ushort)ticks;
        }
    }

    /// <summary>The same for the flows only, which takes much less time.</summary>
    public void AgeFlows(uint milliseconds, GaleFlowState? state = null)
    {
        for (int set = 0; set < Table.Sets; set++)
        {
            Span<GaleProxyCheck> checks = MemoryMarshal.Cast<byte, GaleProxyCheck>(_proxyChecks!.Element(set));
            for (int index = 0; index < GaleLimit.FlowSlots; index++)
            {
                ref GaleFlowSlot slot = ref FlowSet(set).Slot[index];
                if (slot.Protocol == 0 || (state is not null && slot.State != state))
                    continue;
                slot.CreatedMs -= milliseconds;
                slot.LastSeenMs -= milliseconds;
                if (checks[index].SinceMs != 0)
                    checks[index].SinceMs -= milliseconds;
            }
        }
    }

    /// <summary>Returns the data that the programs have stored about a node's answers.</summary>
    internal ref GaleSilence Silence(int node) => ref MemoryMarshal.AsRef<GaleSilence>(_silenceMemory!.Element(node));

    public void Put(IEnumerable<MapContent> contents)
    {
        foreach (MapContent content in contents)
            Put(content);
    }

    /// <summary>Writes the configuration, with the size of this rig's flow table.</summary>
    public void PutConfig(GaleConfig config)
    {
        config.FlowSets = (uint)_table!.Sets;
        config.FlowSeed = FlowSeed;
        config.FlowPortBits = FlowTable.PortBitsFor(config.FlowSets);
        _maps["config"].Update(0u, config);
        _touched.Add(("config", "00000000"));
    }

    public void PutSourcePorts(in GaleSourcePorts ports) => Small.Value.SourcePorts = ports;

    public void PutControlPorts(in GaleControlPorts ports) => Small.Value.ControlPorts = ports;

    /// <summary>Fills a ring. A ring that already has this content is kept, because each replacement waits for all CPUs.</summary>
    public void PutRing(uint number, Func<int, ushort> nodeOfSlot)
    {
        ushort[] slots = new ushort[GaleLimit.RingSlots];
        for (int slot = 0; slot < slots.Length; slot++)
            slots[slot] = nodeOfSlot(slot);
        if (_rings.TryGetValue(number, out ushort[]? present) && slots.AsSpan().SequenceEqual(present))
            return;
        _rings[number] = slots;
        using BpfMap inner = BpfMap.Create(
            BpfMapType.Array, "ring", sizeof(uint), GaleLimit.RingSlots * sizeof(ushort), 1, BpfMap.Mmapable);
        inner.UpdateBytes(new byte[sizeof(uint)], MemoryMarshal.AsBytes<ushort>(slots));
        _maps["rings"].UpdateInner(number, inner);
        _maps["ring_absent"].Update(number, GaleRingAbsent.Of(MemoryMarshal.Cast<ushort, NodeIndex>(slots)));
    }

    /// <summary>
    /// Runs a program once on a frame. For the public side, the program name is always <see cref="GaleObject.XdpPublic"/> and the verdict
    /// is an XDP action, also if it runs in TC.
    /// </summary>
    public virtual (uint Verdict, byte[] Frame) Run(
        string program, ReadOnlySpan<byte> frame, uint flags = 0, ReadOnlySpan<byte> context = default)
    {
        bool inTc = program == GaleObject.XdpPublic && _hook == PublicHook.Tc;
        byte[] after = new byte[frame.Length + 512];
        if (_ignoresWaits)
            UndoWait();
        TestRunResult result = _programs[inTc ? GaleObject.TcPublic : program].TestRun(frame, after, context, flags: flags);
        _ranAt = Environment.TickCount64;
        after = after[..result.DataLength];
        if (program == GaleObject.TcPrivate && IsForThirdParty(frame, after))
            return (result.ReturnValue, WithOuterTag(after));
        if (!inTc)
            return (result.ReturnValue, after);
        uint verdict = Verdict.AsXdp(result.ReturnValue);
        return (verdict, Verdict.Name(program, verdict) == Verdict.Redirect ? AsXdp(frame, after) : after);
    }

    /// <summary>Whether a program runs in TC, where BPF_PROG_TEST_RUN accepts no frame that is too short for its IP header.</summary>
    public bool IsInTc(string program) => program == GaleObject.TcPrivate || _hook == PublicHook.Tc;

    /// <summary>
    /// Returns half-open flows, or all others. Each is listed by direction, and by one only if its source port is another flow's.
    /// </summary>
    public IReadOnlyList<(GaleFlowKey Key, GaleFlow Flow)> Flows(bool halfOpen)
    {
        List<(GaleFlowKey, GaleFlow)> flows = [];
        for (int set = 0; set < Table.Sets; set++)
        {
            for (int slot = 0; slot < GaleLimit.FlowSlots; slot++)
            {
                if (!Table.TryRead(set, slot, out GaleFlowKey key, out GaleFlow flow) || FlowTable.IsHalfOpen(flow.State) != halfOpen)
                    continue;
                if (flow.Direction == GaleFlowDirection.Forward)
                    flows.Add((key, flow));
                GaleFlowKey other = flow.OtherDirection(key.Protocol);
                if (!Table.TryLookUpReverse(other, out GaleFlowKey client, out GaleFlow found) || client != key || found != flow)
                    continue;
                flows.Add((other, flow with
                {
                    Source = key.Destination,
                    SourcePort = key.DestinationPort,
                    Destination = key.Source,
                    DestinationPort = key.SourcePort,
                    Direction = GaleFlowDirection.Reverse,
                }));
            }
        }

        return flows;
    }

    /// <summary>Returns the trace of the last packet. Requires <see cref="LoadTraced"/>.</summary>
    public GaleTrace LastTraced()
    {
        GaleTraceScratch[] perCpu = new GaleTraceScratch[BpfObject.PossibleCpus];
        _maps["trace_scratch"].TryLookUpPerCpu(0u, perCpu.AsSpan()).Should().BeTrue();
        return perCpu.MaxBy(cpu => cpu.Packet.AtNs).Packet;
    }

    /// <summary>
    /// Returns a digest of every map that the replicas share, except rings, to compare them before and after. For arrays, it contains only
    /// the elements that the cases use.
    /// </summary>
    public string Fingerprint()
    {
        using MemoryStream all = new();
        foreach (BpfMappedArray memory in (BpfMappedArray[])[.. _flowMemory, _flowNodeMemory!, _datagramMemory!, _floodMemory!])
            WriteUsed(memory.Bytes, all);
        foreach (string name in _maps.Keys.Except(
            ["rings", "traffic_pages", "block_pages", .. FlowTable.Maps, "flow_nodes", "datagram_nodes", "flow_locks", "traces",
                "client_nodes", "floods",
                "trace_scratch", .. GaleObject.OwnMaps]).Order(StringComparer.Ordinal))
        {
            BpfMap map = _maps[name];
            byte[] value = new byte[map.UserValueSize];
            foreach (byte[] key in Keys(map))
            {
                if (!map.TryLookUpBytes(key, value))
                    continue;
                all.Write(key);
                all.Write(value);
            }
        }

        return Convert.ToHexString(System.Security.Cryptography.SHA256.HashData(all.ToArray()));
    }

    public void Dispose()
    {
        _table?.Dispose();
        _small?.Dispose();
        _floods?.Dispose();
        _floodMemory?.Dispose();
        foreach (BpfMappedArray memory in _flowMemory)
            memory.Dispose();
        _proxyChecks?.Dispose();
        _flowNodeMemory?.Dispose();
        _datagramMemory?.Dispose();
        _silenceMemory?.Dispose();
        _nodePorts?.Dispose();
        _storedSyns?.Dispose();
        _closings?.Dispose();
        foreach (BpfProgram program in _programs.Values)
            program.Dispose();
        foreach (BpfMap map in _maps.Values)
            map.Dispose();
        GC.SuppressFinalize(this);
    }

    private void Put(MapContent content)
    {
        if (content.Ring is { } ring)
        {
            PutRing(ring, slot => content.Nodes![slot % content.Nodes.Length]);
            return;
        }

        if (content.ControlPorts is { } ports)
        {
            GaleControlPorts bits = default;
            foreach (ushort port in ports.Tcp)
                bits.Tcp.Add(port);
            foreach (ushort port in ports.Udp)
                bits.Udp.Add(port);
            PutControlPorts(bits);
            return;
        }

        if (content.Map == "source_ports")
        {
            PutSourcePorts(MemoryMarshal.Read<GaleSourcePorts>(Convert.FromHexString(content.Value!)));
            return;
        }

        BpfMap map = Map(content.Map!);
        byte[] key = Convert.FromHexString(content.Key!);
        if (content.Delete)
        {
            (content.Map == "flow_ports" ? Table.RemovePort(MemoryMarshal.Read<GaleFlowKey>(key)) : Delete(map, key))
                .Should().BeTrue($"the case deletes from {content.Map} what must be there");
            return;
        }

        byte[] value = Convert.FromHexString(content.Value!);
        if (content.Map == "config")
        {
            PutConfig(MemoryMarshal.Read<GaleConfig>(value));
            return;
        }

        map.UpdateBytes(key, value);
        if (!Hashes.Contains(content.Map))
            _touched.Add((content.Map!, content.Key!));
    }

    /// <summary>Whether a node's frame has got the MAC address of neither its sender nor its receiver.</summary>
    private static bool IsForThirdParty(ReadOnlySpan<byte> came, ReadOnlySpan<byte> left) =>
        !left[..6].SequenceEqual(came[..6]) && !left[..6].SequenceEqual(came[6..12]);

    /// <summary>
    /// Converts the result of TC to the frame that XDP would return. It adds the outermost VLAN tag, and the padding of a reset, which the
    /// driver adds in TC.
    /// </summary>
    private byte[] AsXdp(ReadOnlySpan<byte> came, byte[] left)
    {
        if (left.AsSpan(0, 6).SequenceEqual(came[6..12]))
            return left.Length < EthernetMin ? [.. left, .. new byte[Math.Max(0, Math.Min(EthernetMin, came.Length) - left.Length)]] : left;
        return WithOuterTag(left);
    }

    /// <summary>
    /// Adds the outermost VLAN tag of the next hop with the frame's MAC addresses. TC keeps it outside the frame, and BPF_PROG_TEST_RUN
    /// does not return it.
    /// </summary>
    private byte[] WithOuterTag(byte[] left)
    {
        foreach (uint node in HopPlaces)
        {
            _maps["next_hops"].TryLookUp(node, out GaleNextHop hop);
            if (hop.VlanCount == 0
                || !left.AsSpan(0, 12).SequenceEqual(MemoryMarshal.AsBytes(new ReadOnlySpan<GaleNextHop>(in hop)).Slice(MacsAt, 12)))
            {
                continue;
            }

            byte[] tag = [.. hop.VlanCount == 1 ? (ReadOnlySpan<byte>)[0x81, 0x00] : [0x88, 0xa8], .. MemoryMarshal.AsBytes(
                new ReadOnlySpan<GaleNextHop>(in hop)).Slice(TagsAt, 2)];
            return [.. left[..12], .. tag, .. left[12..]];
        }

        return left;
    }

    /// <summary>Writes the parts of a memory that are not zero, with their places. Most of these maps are empty.</summary>
    private static void WriteUsed(ReadOnlySpan<byte> memory, Stream to)
    {
        const int PartSize = 4096;
        for (int at = 0; at < memory.Length; at += PartSize)
        {
            ReadOnlySpan<byte> part = memory[at..Math.Min(at + PartSize, memory.Length)];
            if (!part.ContainsAnyExcept((byte)0))
                continue;
            to.Write(BitConverter.GetBytes(at));
            to.Write(part);
        }
    }

    private static List<byte[]> Keys(BpfMap map) => map.Info.KeySize switch
    {
        4 => Bytes([.. Enumerable.Range(0, (int)Math.Min(map.Info.MaxEntries, ArrayElements)).Select(i => (uint)i)]),
        8 => Bytes(map.Keys<ulong>()),
        16 => Bytes(map.Keys<GaleAddress>()),
        20 => Bytes(map.Keys<GaleServiceKey>()),
        24 => Bytes(map.Keys<GaleRangeKey>()),
        32 => Bytes(map.Keys<GaleRouteKey>()),
        40 => Bytes(map.Keys<GaleFlowKey>()),
        int size => throw new InvalidOperationException($"keys of {size} bytes"),
    };

    private static List<byte[]> Bytes<T>(IReadOnlyList<T> keys)
        where T : unmanaged => [.. keys.Select(k => MemoryMarshal.AsBytes(new ReadOnlySpan<T>(in k)).ToArray())];

    private static bool Delete(BpfMap map, byte[] key) => key.Length switch
    {
        4 => map.Delete(MemoryMarshal.Read<uint>(key)),
        8 => map.Delete(MemoryMarshal.Read<ulong>(key)),
        16 => map.Delete(MemoryMarshal.Read<GaleAddress>(key)),
        20 => map.Delete(MemoryMarshal.Read<GaleServiceKey>(key)),
        24 => map.Delete(MemoryMarshal.Read<GaleRangeKey>(key)),
        32 => map.Delete(MemoryMarshal.Read<GaleRouteKey>(key)),
        40 => map.Delete(MemoryMarshal.Read<GaleFlowKey>(key)),
        int size => throw new InvalidOperationException($"keys of {size} bytes"),
    };
}
