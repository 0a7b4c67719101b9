using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Netlink;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Kernel;

/// <summary>
/// A program at the ingress of an interface: a filter of clsact with a fixed handle and priority, which is replaced atomically.
/// The program is pinned, so that the next process recognizes its own filter.
/// </summary>
internal sealed class TcFilter(PinDirectory pins, string pin, Link device, uint attached) : IPublicHook
{
    private const uint Handle = 1;

    /// <summary>If one interface serves both sides, this filter sees clients' packets first, like XDP.</summary>
    private const uint PublicPriority = 0x6c61;
    private const uint PrivatePriority = 0x6c62;

    private readonly Lock _exchange = new();
    private TcFilter? _elsewhere;
    private uint _programId = attached;

    public XdpMode Mode => XdpMode.Tc;

    public Link Device { get; } = device;

    public bool IsAttached
    {
        get
        {
            lock (_exchange)
                return Hook.Query(Handle, Priority) == _programId;
        }
    }

    private TcHook Hook => new(Device.Ifindex, TcAttachPoint.Ingress);

    private uint Priority => pin == pins.TcPublicProgram ? PublicPriority : PrivatePriority;

    /// <param name="pin">
    /// Which of the two filters it is: <see cref="PinDirectory.TcPublicProgram"/> or <see cref="PinDirectory.TcPrivateProgram"/>.
    /// </param>
    /// <exception cref="DataPlaneException">Another program has a filter with the same handle and priority.</exception>
    public static TcFilter Attach(
        BpfProgram program, Link device, NetworkSnapshot network, PinDirectory pins, string pin, Rollback rollback)
    {
        TcFilter filter = new(pins, pin, device, program.Info.Id);
        uint? present = filter.Hook.Query(Handle, filter.Priority);
        if (present is not null)
            Settle(pin, present.Value);
        BpfProgram? former = PinDirectory.Has(pin) ? BpfProgram.OpenPinned(pin) : null;
        if (present is not null && present != former?.Info.Id)
            throw filter.Foreign(present.Value);
        if (present is null)
            filter._elsewhere = FindLeft(pins, pin, network);
        filter.AttachPinned(program, former, rollback, undo: () =>
        {
            if (present is not null)
                filter.Hook.Attach(former!, Handle, filter.Priority);
            else
                filter.Hook.Detach(Handle, filter.Priority);
            former?.Dispose();
        });
        return filter;
    }

    public bool Restore()
    {
        lock (_exchange)
        {
            uint? present = Hook.Query(Handle, Priority);
            if (present == _programId)
                return false;
            if (present is not null)
                throw Foreign(present.Value);
            // First, because it fails if another process has removed the pins (--detach).
            using BpfProgram program = BpfProgram.OpenPinned(pin);
            using Rollback rollback = new();
            ClsactQdisc.Make(pins, Device, rollback);
            Hook.Attach(program, Handle, Priority);
            rollback.Keep();
            return true;
        }
    }

    /// <summary>Replaces <paramref name="former"/> atomically.</summary>
    public void Exchange(BpfProgram program, BpfProgram former)
    {
        lock (_exchange)
        {
            using Rollback rollback = new();
            AttachPinned(program, former, rollback, undo: () => Hook.Attach(former, Handle, Priority));
            _programId = program.Info.Id;
            rollback.Keep();
        }
    }

    /// <summary>Finds the filter of an earlier process by its pinned program. Returns null if that program is not attached.</summary>
    public static TcFilter? FindLeft(PinDirectory pins, string pin, NetworkSnapshot network)
    {
        foreach (string path in (string[])[pin, Fresh(pin)])
        {
            if (!PinDirectory.Has(path))
                continue;
            using BpfProgram program = BpfProgram.OpenPinned(path);
            uint id = program.Info.Id;
            if (network.Links.Select(l => new TcFilter(pins, pin, l, id)).FirstOrDefault(f => f.IsAttached) is { } left)
                return left;
        }

        return null;
    }

    /// <summary>Removes the filter that an earlier process attached to another interface. No pin refers to it any more.</summary>
    public void DetachElsewhere() => _elsewhere?.Hook.Detach(Handle, Priority);

    public void Detach()
    {
        Hook.Detach(Handle, Priority);
        PinDirectory.Remove(pin);
    }

    /// <summary>Does nothing, because the kernel holds the filter.</summary>
    public void Dispose()
    {
    }

    /// <summary>
    /// The temporary pin of a program that is being attached. After a crash at that moment, only this pin identifies the filter.
    /// </summary>
    private static string Fresh(string pin) => pin + "_new";

    /// <summary>Renames the temporary pin of an attached program if the earlier process crashed before doing so.</summary>
    private static void Settle(string pin, uint attached)
    {
        if (!PinDirectory.Has(Fresh(pin)))
            return;
        using BpfProgram program = BpfProgram.OpenPinned(Fresh(pin));
        if (program.Info.Id == attached)
            File.Move(Fresh(pin), pin, overwrite: true);
    }

    private DataPlaneException Foreign(uint present) => new(
        $"interface {Device.Name} already has a TC filter of handle {Handle} and priority {Priority} that does not belong to GaleLB "
        + $"(program id {present}); "
        + $"see `tc filter show dev {Device.Name} ingress`, or remove it with `tc filter del dev {Device.Name} ingress pref {Priority}`; "
        + OrphanedPrograms.Remedy);

    private void AttachPinned(BpfProgram program, BpfProgram? former, Rollback rollback, Action undo)
    {
        string fresh = Fresh(pin);
        PinDirectory.Remove(fresh);
        program.Pin(fresh);
        rollback.OnFailure(() => PinDirectory.Remove(fresh));
        Hook.Attach(program, Handle, Priority);
        rollback.OnFailure(undo);
        File.Move(fresh, pin, overwrite: true);
        rollback.OnFailure(() =>
        {
            PinDirectory.Remove(pin);
            former?.Pin(pin);
        });
    }
}
