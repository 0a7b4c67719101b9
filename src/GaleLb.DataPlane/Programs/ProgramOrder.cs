using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Netlink;

namespace GaleLb.DataPlane.Programs;

internal sealed record TcPlacement(Link Device, TcSlot Slot, BpfProgram Program);

/// <summary>
/// Keeps the TC programs ahead of other programs at TCX, which can hide packets from all filters. See docs/internals/tcx.md. Not
/// thread-safe.
/// </summary>
internal sealed class ProgramOrder
{
    /// <summary>Each is overtaken only once, so that two programs do not take turns for ever.</summary>
    private readonly HashSet<(TcHook Hook, uint Id)> _overtaken = [];

    /// <summary>Moves the attached programs of one hook if necessary, and returns the names of the programs that still run ahead.</summary>
    public IEnumerable<string> Arrange(TcHook hook, IEnumerable<TcPlacement> placements, NetlinkSocket netlink)
    {
        TcPlacement[] own = [.. placements.OrderBy(one => one.Slot.Priority)];
        uint[] chain = Tcx.Query(hook);
        if (chain.Length == 0)
        {
            return BpfFilter.Read(hook, netlink).Where(filter => !filter.IsOfGaleLb && filter.Priority < own[^1].Slot.Priority)
                .Select(filter => $"{filter.Name} (priority {filter.Priority})");
        }

        own = [.. own.Where(one => one.Slot.Query() == one.Program.Info.Id)];
        uint[] ids = [.. own.Select(one => one.Program.Info.Id)];
        uint[] ahead = [.. chain.Reverse().SkipWhile(id => !ids.Contains(id)).Except(ids)];
        ahead = [.. ahead.Where(id => !MachineFilters.HasLink(own[0].Slot.Pins, id))];
        bool overtakes = ahead.Any(id => !_overtaken.Contains((hook, id)));
        uint previous = 0;
        foreach ((_, TcSlot slot, BpfProgram program) in own)
        {
            if (overtakes || !chain.Contains(program.Info.Id))
                slot.MoveToTcx(program, previous);
            if (slot.QueryFilter() == program.Info.Id && slot.QueryLink() is not null)
                hook.Detach(slot.Handle, slot.Priority);
            previous = program.Info.Id;
        }

        _overtaken.UnionWith(ahead.Select(id => (hook, id)));
        foreach (TcPlacement side in own.Where(one => one.Slot.Priority is TcFilter.PublicPriority or TcFilter.PrivatePriority))
            MachineFilters.Claim(side.Device, side.Slot);
        return overtakes ? [] : ahead.Select(BpfProgram.Describe);
    }
}
