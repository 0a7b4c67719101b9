using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Pins;

namespace GaleLb.DataPlane.Programs;

/// <summary>The place of one program in TC: a filter, or a pinned TCX link once <see cref="ProgramOrder"/> has moved it.</summary>
internal sealed record TcSlot(PinDirectory Pins, TcHook Hook, uint Handle, uint Priority)
{
    /// <summary>Other releases find the links by this prefix, so it never changes.</summary>
    public const string LinkPrefix = KeptPrograms.Prefix + "tcx-";

    private string Pin => Pins.Path($"{LinkPrefix}{Hook.Ifindex}-{(int)Hook.Point}-{Priority}-{Handle}");

    /// <summary>Returns the id of the attached program; null if there is none.</summary>
    public uint? Query()
    {
        lock (Pins.LinkChanges)
            return QueryLink() ?? QueryFilter();
    }

    public uint? QueryFilter() => Hook.Query(Handle, Priority);

    public uint? QueryLink()
    {
        using BpfLink? link = OpenLink();
        return link?.ReadInfo().ProgramId;
    }

    /// <summary>Replaces the program without a gap, or attaches it as a filter.</summary>
    public void Attach(BpfProgram program)
    {
        using BpfLink? link = OpenLink();
        if (link is null || QueryFilter() is not null)
            Hook.Attach(program, Handle, Priority);
        link?.Update(program);
    }

    /// <inheritdoc cref="Tcx.Attach"/>
    public void MoveToTcx(BpfProgram program, uint afterId)
    {
        lock (Pins.LinkChanges)
        {
            using BpfLink? former = OpenLink();
            using BpfLink link = former is null ? Tcx.Attach(Hook, program, afterId) : Tcx.Move(Hook, former, program, afterId);
            PinDirectory.Remove(Pin);
            link.Pin(Pin);
            former?.Detach();
        }
    }

    public void Detach()
    {
        Hook.Detach(Handle, Priority);
        using BpfLink? link = OpenLink();
        link?.Detach();
        if (PinDirectory.Has(Pin))
            PinDirectory.Remove(Pin);
    }

    /// <summary>Returns null unless there is an attached link.</summary>
    private BpfLink? OpenLink()
    {
        BpfLink? link = PinDirectory.Has(Pin) ? BpfLink.OpenPinned(Pin) : null;
        if (link?.ReadInfo().Ifindex == Hook.Ifindex)
            return link;
        link?.Dispose();
        return null;
    }
}
