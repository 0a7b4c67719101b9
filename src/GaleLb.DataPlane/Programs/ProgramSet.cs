using System.Collections.Immutable;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Machine;
using GaleLb.DataPlane.Maps;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Pins;

namespace GaleLb.DataPlane.Programs;

/// <summary>The loaded programs and maps of one replica. The maps are pinned: created, or taken over from the last process.</summary>
internal sealed class ProgramSet(
    KernelMaps maps, BpfProgram publicSide, BpfProgram? tcBehind, BpfProgram xdpPass, BpfProgram tcPrivate, BpfProgram sweep,
    BpfProgram end, MachinePrograms machine, GaleConfig? former, bool movesFlows) : IDisposable
{
    /// <summary>The template of the inner maps. It is not pinned, because the kernel keeps it inside rings.</summary>
    private const string RingShape = "ring_shape";

    /// <summary>A map that only releases before 0.3.0 pin. Later ones have removed it at their start.</summary>
    private const string OutdatedMap = "node_stats";

    private const string DetachAdvice =
        "run `gale-lb --config FILE --detach`, which ends the connections through this replica, then restart gale-lb";

    public KernelMaps Maps { get; } = maps;

    /// <summary>The program for clients' packets, in XDP or TC (see <see cref="DataPlaneOptions.PublicHook"/>).</summary>
    public BpfProgram Public { get; } = publicSide;

    /// <summary>
    /// The program in TC for packets that XDP has passed, and for those of clients on this machine. Null if <see cref="Public"/> is in TC.
    /// </summary>
    public BpfProgram? TcBehind { get; } = tcBehind;

    public BpfProgram XdpPass { get; } = xdpPass;

    public BpfProgram TcPrivate { get; } = tcPrivate;

    public BpfProgram Sweep { get; } = sweep;

    public BpfProgram End { get; } = end;

    public MachinePrograms Machine { get; } = machine;

    /// <summary>The configuration in the maps of an earlier process; null if there is none.</summary>
    public GaleConfig? Former { get; } = former;

    /// <summary>
    /// The flow table of the earlier process has another size. The maps of the flow table and config are new, and pinned where
    /// <see cref="FlowMigration"/> needs them.
    /// </summary>
    public bool MovesFlows { get; } = movesFlows;

    /// <param name="tcBehind">XDP leaves packets that it cannot forward to a program in TC.</param>
    /// <exception cref="DataPlaneException">A pinned map has another shape, or the kernel rejected the programs. The message contains the
    /// verifier's log.</exception>
    public static ProgramSet Load(DataPlaneOptions options, PinDirectory pins, bool tcBehind, Rollback rollback)
    {
        RefuseOutdated(pins);
        using BpfObject obj = Prepare(GaleObject.Open(options.PublicHook), options, explain: false, tcBehind);
        FlowMigration.RemoveLeft(pins);
        bool movesFlows = FlowMigration.IsNeeded(pins, obj.Map(FlowTable.Buckets).MaxEntries);
        List<string> created = [];
        foreach (BpfMapDefinition map in Pinned(obj))
        {
            string path = pins.Path(map.Name), wanted = PinOf(map);
            if (map.Name == FlowTable.Changes)
                RemoveOther(map, path);
            if (PinDirectory.Has(path))
                CheckPinned(map, path, anySize: wanted != path);
            if (!PinDirectory.Has(wanted))
                created.Add(wanted);
            map.SetPinPath(wanted);
        }

        GaleConfig? former = KernelMaps.ReadConfig(pins);

        rollback.OnFailure(() => created.ForEach(PinDirectory.Remove));
        KeptPrograms kept = new(pins, rollback);
        string[] common = [GaleObject.XdpPass, GaleObject.TcPrivate, GaleObject.Sweep, GaleObject.End];
        string[] onlyInTc =
            [GaleObject.TcPublic, GaleObject.TcLoopback, GaleObject.TcTurn, GaleObject.TcHeld, GaleObject.FenceIn, GaleObject.FenceOut];
        bool hasXdp = options.PublicHook == PublicHook.Xdp;
        ImmutableArray<BpfProgram> programs = kept.Load(obj, hasXdp ? [.. common, GaleObject.XdpPublic] : [.. common, .. onlyInTc]);
        ImmutableArray<BpfProgram> inTc = hasXdp ? LoadBehind() : programs[common.Length..];
        ProgramSet loaded = new(
            new KernelMaps(obj, pins), programs[common.Length], hasXdp ? inTc[0] : null, programs[0], programs[1], programs[2],
            programs[3], new MachinePrograms(inTc[1], inTc[2], inTc[3], inTc[4], inTc[5]), former, movesFlows);
        kept.RemoveOthers();
        return loaded;

        string PinOf(BpfMapDefinition map) => movesFlows ? FlowMigration.Pin(pins, map.Name) : pins.Path(map.Name);

        ImmutableArray<BpfProgram> LoadBehind()
        {
            GaleXdpAhead ahead = tcBehind ? GaleXdpAhead.Partial : GaleXdpAhead.Complete;
            using BpfObject behind = Prepare(GaleObject.Open(PublicHook.Tc), options, explain: false, ahead: ahead);
            foreach (string program in common)
                behind.SkipProgram(program);
            foreach (BpfMapDefinition map in Pinned(behind))
                map.SetPinPath(PinOf(map));
            return kept.Load(behind, onlyInTc);
        }
    }

    /// <summary>Loads the programs with tracing, on the pinned maps. Maps that only these programs use are not pinned.</summary>
    /// <exception cref="DataPlaneException">The kernel rejected the programs. The message contains the verifier's log.</exception>
    public static BpfObject LoadTraced(DataPlaneOptions options, PinDirectory pins, bool explain)
    {
        BpfObject obj = Prepare(GaleObject.OpenTraced(options.PublicHook), options, explain);
        try
        {
            obj.SkipProgram(GaleObject.XdpPass);
            obj.SkipProgram(GaleObject.Sweep);
            obj.SkipProgram(GaleObject.End);
            if (explain)
                obj.Map("traces").SetMaxEntries((uint)Environment.SystemPageSize); // nothing is told
            foreach (BpfMapDefinition map in Pinned(obj))
                map.SetPinPath(pins.Path(map.Name));
            Load(obj);
            return obj;
        }
        catch
        {
            obj.Dispose();
            throw;
        }
    }

    public void Dispose()
    {
        Maps.Dispose();
        Public.Dispose();
        TcBehind?.Dispose();
        XdpPass.Dispose();
        TcPrivate.Dispose();
        Sweep.Dispose();
        End.Dispose();
        Machine.Dispose();
    }

    private static BpfObject Prepare(
        BpfObject obj, DataPlaneOptions options, bool explain, bool tcBehind = false, GaleXdpAhead ahead = GaleXdpAhead.None)
    {
        uint sets = FlowTable.SetsFor(options.EstablishedFlows, options.HalfOpenFlows);
        FlowTable.SetSizes(obj, sets);
        if (options.CopyFlows)
            obj.Map(FlowTable.Changes).SetMaxEntries(sets);
        obj.SetSection(
            GaleObject.Options,
            new GaleOptions
            {
                Explain = explain ? 1u : 0u,
                CoarseClock = BpfObject.HasHelper(BpfFunction.KtimeGetCoarseNs) ? 1u : 0u,
                PrivateHeaderless = options.IsPrivateHeaderless ? 1u : 0u,
                TcBehind = tcBehind ? 1u : 0u,
                XdpAhead = ahead,
                SeveralPublic = options.PublicInterfaces.Length > 1 ? 1u : 0u,
                CopyFlows = options.CopyFlows ? 1u : 0u,
                PrivateV6 = options.PrivateSubnet.Address,
                PrivateV6Mask = options.PrivateSubnet.Mask,
            });
        return obj;
    }

    /// <summary>Returns the maps of an object that outlive the process.</summary>
    public static IEnumerable<BpfMapDefinition> Pinned(BpfObject obj) =>
        obj.Maps.Where(map => !map.IsSection && map.Name != RingShape && !BelongsToProcess(map));

    /// <exception cref="DataPlaneException">The kernel rejected the programs. The message contains the verifier's log.</exception>
    public static void Load(BpfObject obj)
    {
        try
        {
            obj.Load();
        }
        catch (BpfException e) when (e.Errno == Errno.EPERM)
        {
            throw new DataPlaneException(
                $"the kernel does not let this process load packet programs (CAP_BPF, CAP_NET_ADMIN): {e.Message}", e);
        }
        catch (BpfException e)
        {
            throw new DataPlaneException($"the kernel refused the packet programs: {e.Message}", e);
        }
    }

    /// <summary>
    /// Removes the pin of a map that has another size, and whose content nobody needs. Attached programs continue to use it until they are
    /// replaced.
    /// </summary>
    private static void RemoveOther(BpfMapDefinition wanted, string path)
    {
        if (!PinDirectory.Has(path))
            return;
        BpfMapInfo have;
        using (BpfMap pinned = BpfMap.OpenPinned(path))
            have = pinned.Info;
        if (!IsAlike(have, wanted) || have.MaxEntries != wanted.MaxEntries)
            PinDirectory.Remove(path);
    }

    private static bool BelongsToProcess(BpfMapDefinition map) =>
        GaleObject.TraceMaps.Contains(map.Name) || GaleObject.OwnMaps.Contains(map.Name);

    private static bool IsAlike(BpfMapInfo have, BpfMapDefinition wanted)
    {
        bool entrySizesMatch = have.KeySize == wanted.KeySize && have.ValueSize == wanted.ValueSize;
        return have.Type == wanted.Type && entrySizesMatch && have.Flags == wanted.Flags;
    }

    private static void CheckPinned(BpfMapDefinition wanted, string path, bool anySize)
    {
        using BpfMap pinned = BpfMap.OpenPinned(path);
        BpfMapInfo have = pinned.Info;
        if (IsAlike(have, wanted) && (anySize || have.MaxEntries == wanted.MaxEntries))
            return;

        throw new DataPlaneException(
            $"the pinned map {path} belongs to another version of gale-lb "
            + $"({Shape(have.Type, have.KeySize, have.ValueSize, have.MaxEntries)}; "
            + $"this one needs {Shape(wanted.Type, wanted.KeySize, wanted.ValueSize, wanted.MaxEntries)}) and cannot be reused: "
            + DetachAdvice);
    }

    private static void RefuseOutdated(PinDirectory pins)
    {
        if (PinDirectory.Has(pins.Path(OutdatedMap)))
        {
            throw new DataPlaneException(
                $"the maps in {pins.Root} belong to a gale-lb before 0.3.0 and cannot be reused: "
                + $"upgrade to 0.5.0 first, or {DetachAdvice}");
        }
    }

    private static string Shape(BpfMapType type, int keySize, int valueSize, uint entries) =>
        $"{type}, {entries} entries, {keySize}-byte keys, {valueSize}-byte values";
}
