using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Maps;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Pins;

namespace GaleLb.DataPlane.Programs;

/// <summary>
/// Moves the flows of an earlier process to a new table, because that process had another size. Packets are forwarded meanwhile:
/// <list type="number">
/// <item>
/// The maps of the flow table and config, which together tell where a flow is, are created beside the pinned ones. Attached programs
/// continue to use those.
/// </item>
/// <item><see cref="Begin"/> moves all flows.</item>
/// <item>
/// The new programs replace the former ones. A response for a connection that is opened at this moment may be lost, and is repeated.
/// </item>
/// <item><see cref="End"/> pins the new maps in the place of the former ones and moves what was opened or changed since the first time.
/// Until then a segment without a flow is dropped, and so repeated, but not refused.</item>
/// </list>
/// </summary>
internal sealed class FlowMigration
{
    private const string Config = "config";
    private const string New = "_new";

    private readonly PinDirectory _pins;
    private readonly KernelMaps _maps;
    private readonly GaleConfig _config;
    private readonly uint _formerSets;
    private readonly BpfProgram _program;
    private readonly BpfMap _counts;

    /// <param name="maps">With the new flow table.</param>
    /// <param name="config">The configuration after the migration.</param>
    public FlowMigration(PinDirectory pins, KernelMaps maps, GaleConfig config, Rollback rollback)
    {
        _pins = pins;
        _maps = maps;
        _config = config;
        using BpfObject obj = GaleObject.OpenMove();
        foreach (BpfMapDefinition map in ProgramSet.Pinned(obj).Where(m => m.Name != FlowTable.Changes))
            map.SetPinPath(Pin(pins, map.Name));
        FlowTable.SetSizes(obj, maps.Flows.Info.MaxEntries);
        foreach ((string name, string former) in new[] { ("former_table", FlowTable.Buckets), ("former_addresses", FlowTable.Addresses) })
        {
            using BpfMap pinned = BpfMap.OpenPinned(pins.Path(former));
            _formerSets = pinned.Info.MaxEntries;
            obj.Map(name).SetMaxEntries(_formerSets);
            obj.Map(name).SetPinPath(pins.Path(former));
        }

        // A missing map has nothing to move, and must not stop the start.
        foreach ((string name, string former) in new[] { ("former_starts", FlowTable.ProxyStarts), ("former_cookies", FlowTable.Cookies) })
        {
            if (!PinDirectory.Has(pins.Path(former)))
                continue;
            using BpfMap pinned = BpfMap.OpenPinned(pins.Path(former));
            obj.Map(name).SetMaxEntries(pinned.Info.MaxEntries);
            obj.Map(name).SetPinPath(pins.Path(former));
        }

        obj.Load();
        rollback.DisposeAfter(_program = obj.OpenProgram(GaleObject.Move));
        rollback.DisposeAfter(_counts = obj.OpenMap("move"));
    }

    /// <summary>Whether an earlier process left a flow table that has another size.</summary>
    public static bool IsNeeded(PinDirectory pins, uint sets)
    {
        if (!PinDirectory.Has(pins.Path(Config)) || !PinDirectory.Has(pins.Path(FlowTable.Buckets)))
            return false;
        using BpfMap pinned = BpfMap.OpenPinned(pins.Path(FlowTable.Buckets));
        return pinned.Info.MaxEntries != sets;
    }

    /// <summary>Where a map is pinned until the migration has ended.</summary>
    public static string Pin(PinDirectory pins, string map) => pins.Path(IsMoved(map) ? map + New : map);

    /// <summary>Removes the remains of a migration that was interrupted by a crash.</summary>
    public static void RemoveLeft(PinDirectory pins)
    {
        foreach (string map in Moved)
            PinDirectory.Remove(pins.Path(map + New));
    }

    /// <summary>Before any new program is attached.</summary>
    public void Begin()
    {
        _maps.Config.Update(0u, _config with { Flags = _config.Flags | GaleConfigFlag.Moving });
        Move();
    }

    /// <summary>Once all new programs are attached.</summary>
    /// <returns>The number of flows that did not fit.</returns>
    public ulong End(Rollback rollback)
    {
        foreach (string name in Moved)
        {
            KeepOnFailure(name, rollback);
            File.Move(_pins.Path(name + New), _pins.Path(name), overwrite: true);
        }

        ulong lost = Move();
        _maps.Config.Update(0u, _config);
        return lost;
    }

    private static IEnumerable<string> Moved => [.. FlowTable.Maps, Config];

    private static bool IsMoved(string map) => Moved.Contains(map);

    /// <summary>Restores a pin, if the start fails after it was replaced.</summary>
    private void KeepOnFailure(string name, Rollback rollback)
    {
        string path = _pins.Path(name);
        BpfMap? former = PinDirectory.Has(path) ? BpfMap.OpenPinned(path) : null;
        if (former is not null)
            rollback.DisposeAfter(former);
        rollback.OnFailure(() =>
        {
            PinDirectory.Remove(path);
            former?.Pin(path);
        });
    }

    private ulong Move()
    {
        ulong end = FlowSweeper.PositionAfter(_formerSets);
        _counts.Update(0u, default(GaleMove));
        GaleMove moved;
        do
        {
            FlowSweeper.RunStep(_program);
            _counts.TryLookUp(0u, out moved);
        }
        while (moved.Next < end);
        return moved.Lost;
    }
}
