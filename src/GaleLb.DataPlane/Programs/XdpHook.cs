using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Netlink;
using GaleLb.DataPlane.Pins;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Programs;

/// <summary>
/// An XDP program on one interface. A pinned link keeps it attached after the process ends; without a pin, it is detached then.
/// </summary>
internal sealed class XdpHook(BpfLink link, string? pin, Link device, BpfProgram program) : IDisposable
{
    private readonly Lock _exchange = new();
    private BpfLink _link = link;
    private BpfProgram _program = program;
    private uint _programId = program.Info.Id;

    public XdpMode Mode { get; } = ModeOf(device.Ifindex, program.Info.Id);

    public bool IsAttached
    {
        get
        {
            lock (_exchange)
            {
                BpfLinkInfo info = _link.ReadInfo();
                return info.Ifindex == device.Ifindex && info.ProgramId == _programId;
            }
        }
    }

    /// <inheritdoc cref="TcFilter.Restore"/>
    public bool Restore()
    {
        lock (_exchange)
        {
            if (IsAttached)
                return false;
            RefuseForeign(device);
            using Rollback rollback = new();
            BpfLink created = Attach(_program, device, Mode);
            rollback.OnFailure(() => TakeOff(created, pin));
            if (pin is not null)
            {
                PinDirectory.Remove(pin);
                created.Pin(pin);
            }

            rollback.Keep();
            _link.Dispose();
            _link = created;
            return true;
        }
    }

    /// <summary>Replaces the program atomically, or names the one that <see cref="Restore"/> attaches.</summary>
    public void Exchange(BpfProgram program)
    {
        lock (_exchange)
        {
            if (IsAttached)
                _link.Update(program);
            (_program, _programId) = (program, program.Info.Id);
        }
    }

    /// <summary>
    /// Takes over the link that an earlier process pinned and replaces its program without a gap. If there is none, attaches a new link.
    /// </summary>
    /// <param name="pin">The path of the pin. Null if the program must be detached when the process ends.</param>
    /// <param name="wanted">The mode. Auto, which only programs of nodes use, selects native XDP, or generic XDP with a warning.</param>
    /// <exception cref="DataPlaneException">Another program is attached, or the mode is not available.</exception>
    public static XdpHook Attach(BpfProgram program, Link device, string? pin, XdpMode wanted, List<string> warnings, Rollback rollback)
    {
        XdpHook? taken = pin is null ? null : TakeOver(program, device, pin, wanted, rollback);
        if (taken is not null)
            return taken;

        RefuseForeign(device);
        BpfLink created = Create(program, device, wanted, warnings);
        rollback.OnFailure(() => TakeOff(created, pin));
        if (pin is not null)
            created.Pin(pin);
        return new XdpHook(created, pin, device, program);
    }

    /// <summary>Whether an earlier process left a program in another mode. It must be detached before this one can be attached.</summary>
    public static bool IsLeftInAnotherMode(string pin, Link device, XdpMode wanted)
    {
        if (!PinDirectory.Has(pin))
            return false;
        using BpfLink left = BpfLink.OpenPinned(pin);
        BpfLinkInfo info = left.ReadInfo();
        return info.Ifindex == device.Ifindex && ModeOf(device.Ifindex, info.ProgramId) is not XdpMode.Off and { } mode && mode != wanted;
    }

    /// <summary>Returns the interface to which the pinned program of an earlier process is attached; null if there is none.</summary>
    public static Link? InterfaceOfLeft(string pin, NetworkSnapshot network)
    {
        if (!PinDirectory.Has(pin))
            return null;
        using BpfLink left = BpfLink.OpenPinned(pin);
        return network.Find(left.ReadInfo().Ifindex);
    }

    /// <summary>Detaches the program that an earlier process has pinned, if there is one.</summary>
    public static void TakeOffLeft(string pin)
    {
        if (PinDirectory.Has(pin))
            TakeOff(BpfLink.OpenPinned(pin), pin);
    }

    /// <summary>As <see cref="TakeOffLeft(string)"/>, and attaches the program again if the start fails.</summary>
    public static void TakeOffLeft(string pin, Rollback rollback)
    {
        if (!PinDirectory.Has(pin))
            return;
        BpfLink left = BpfLink.OpenPinned(pin);
        BpfLinkInfo info = left.ReadInfo();
        XdpMode mode = info.Ifindex == 0 ? XdpMode.Off : ModeOf(info.Ifindex, info.ProgramId);
        TakeOff(left, pin, info.Ifindex, mode, mode == XdpMode.Off ? null : BpfProgram.TryOpenById(info.ProgramId), rollback);
    }

    /// <summary>
    /// Lets the native program that an earlier process has pinned pass all packets, because detaching it would reset the link. Returns
    /// false if the pin is no such program on one of the devices.
    /// </summary>
    /// <param name="rollback">Brings the former program back if the start fails.</param>
    public static bool TryIdleLeft(string pin, BpfProgram pass, IEnumerable<Link> devices, Rollback rollback)
    {
        if (!PinDirectory.Has(pin))
            return false;
        BpfLink left = BpfLink.OpenPinned(pin);
        rollback.DisposeAfter(left);
        BpfLinkInfo info = left.ReadInfo();
        if (!devices.Any(device => device.Ifindex == info.Ifindex) || ModeOf(info.Ifindex, info.ProgramId) != XdpMode.Native)
            return false;
        BpfProgram? former = BpfProgram.TryOpenById(info.ProgramId);
        if (former is not null)
            rollback.DisposeAfter(former);
        // Some drivers reset the link also when a program is replaced.
        if (former?.Info.Name == pass.Info.Name)
            return true;
        left.Update(pass);
        if (former is not null)
            rollback.OnFailure(() => left.Update(former));
        return true;
    }

    public void Detach() => TakeOff(_link, pin);

    /// <summary>Releases the link. A pinned program stays attached.</summary>
    public void Dispose()
    {
        if (pin is null)
            _link.Detach();
        _link.Dispose();
    }

    /// <summary>
    /// Detaches the program explicitly. Closing all descriptors is not enough: the kernel releases the link later, and a process that is
    /// being forked may still hold a copy. The next start would then find an unknown program.
    /// </summary>
    private static void TakeOff(BpfLink link, string? pin)
    {
        link.Detach();
        if (pin is not null)
            PinDirectory.Remove(pin);
        link.Dispose();
    }

    private static void TakeOff(BpfLink link, string pin, int ifindex, XdpMode mode, BpfProgram? former, Rollback rollback)
    {
        TakeOff(link, pin);
        if (mode == XdpMode.Off || former is null)
            return;
        rollback.OnFailure(() =>
        {
            using BpfLink again = BpfLink.AttachXdp(former, ifindex, FlagsOf(mode));
            again.Pin(pin);
        });
    }

    private static XdpHook? TakeOver(BpfProgram program, Link device, string pin, XdpMode wanted, Rollback rollback)
    {
        if (!PinDirectory.Has(pin))
            return null;
        BpfLink taken = BpfLink.OpenPinned(pin);
        BpfLinkInfo info = taken.ReadInfo();
        XdpMode mode = info.Ifindex == device.Ifindex ? ModeOf(device.Ifindex, info.ProgramId) : XdpMode.Off;
        // Without the former program, a failed start leaves the new one attached, which reads the same maps.
        BpfProgram? former = mode == XdpMode.Off ? null : BpfProgram.TryOpenById(info.ProgramId);
        if (wanted != mode)
        {
            // The interface is gone or no longer configured, or the mode has changed. Detach first, because the kernel allows only one mode
            // at a time.
            TakeOff(taken, pin, device.Ifindex, mode, former ?? program, rollback);
            return null;
        }

        taken.Update(program);
        rollback.OnFailure(() =>
        {
            if (former is not null)
                taken.Update(former);
            taken.Dispose();
        });
        return new XdpHook(taken, pin, device, program);
    }

    /// <exception cref="DataPlaneException">The interface has an XDP program that does not belong to GaleLB.</exception>
    /// <param name="ownPins">The paths at which an earlier process may have pinned one of our links.</param>
    public static void RefuseForeign(Link device, params string[] ownPins)
    {
        XdpAttachment present = XdpAttachment.Query(device.Ifindex);
        if (!present.Any || ownPins.Any(pin => IsOn(pin, device)))
            return;
        uint id = Math.Max(Math.Max(present.NativeProgramId, present.GenericProgramId), present.HardwareProgramId);
        using BpfProgram? foreign = BpfProgram.TryOpenById(id);
        throw new DataPlaneException(
            $"interface {device.Name} already has an XDP program that does not belong to GaleLB: id {id}, name "
            + $"{foreign?.Info.Name ?? "unknown"}; "
            + $"see `bpftool net show dev {device.Name}`, and stop the program that owns it or remove it with `ip link set dev "
            + $"{device.Name} xdp off`; "
            + OrphanedPrograms.Remedy);
    }

    private static bool IsOn(string pin, Link device)
    {
        if (!PinDirectory.Has(pin))
            return false;
        using BpfLink left = BpfLink.OpenPinned(pin);
        return left.ReadInfo().Ifindex == device.Ifindex;
    }

    private static BpfLink Create(BpfProgram program, Link device, XdpMode wanted, List<string> warnings)
    {
        try
        {
            return Attach(program, device, wanted == XdpMode.Auto ? XdpMode.Native : wanted);
        }
        catch (NativeXdpException e) when (wanted == XdpMode.Auto)
        {
            warnings.Add($"native XDP is not possible on {device.Name}; the slower generic XDP is used: {e.InnerException?.Message}");
            return Attach(program, device, XdpMode.Generic);
        }
    }

    private static BpfLink Attach(BpfProgram program, Link device, XdpMode mode)
    {
        try
        {
            return BpfLink.AttachXdp(program, device.Ifindex, FlagsOf(mode));
        }
        catch (BpfException e)
        {
            string what = $"XDP cannot be attached to interface {device.Name} (MTU {device.Mtu}): {e.Message}";
            throw mode == XdpMode.Native ? new NativeXdpException($"native {what}", e) : new DataPlaneException($"generic {what}", e);
        }
    }

    private static XdpAttachFlags FlagsOf(XdpMode mode) => mode == XdpMode.Native ? XdpAttachFlags.Native : XdpAttachFlags.Generic;

    private static XdpMode ModeOf(int ifindex, uint programId)
    {
        XdpAttachment present = XdpAttachment.Query(ifindex);
        if (present.NativeProgramId == programId || present.HardwareProgramId == programId)
            return XdpMode.Native;
        return present.GenericProgramId == programId ? XdpMode.Generic : XdpMode.Off;
    }
}
