using System.Collections.Immutable;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Netlink;

namespace GaleLb.DataPlane.Kernel;

/// <summary>
/// A program at the ingress of the interfaces of one side: on each a filter of clsact with a fixed handle and priority, which is replaced
/// atomically. The program is pinned, so that the next process recognizes its own filters.
/// </summary>
internal sealed class TcFilter(PinDirectory pins, string pin)
{
    private const uint Handle = 1;

    /// <summary>If one interface serves both sides, this filter sees clients' packets first, like XDP.</summary>
    private const uint PublicPriority = 0x6c61;
    private const uint PrivatePriority = 0x6c62;

    private readonly Lock _exchange = new();
    private ImmutableArray<Link> _elsewhere = [];
    private uint _programId;

    public ImmutableArray<Link> Devices { get; private set; } = [];

    private uint Priority => pin == pins.TcPublicProgram ? PublicPriority : PrivatePriority;

    /// <summary>
    /// The temporary pin of a program that is being attached. After a crash at that moment, only this pin identifies some filters.
    /// </summary>
    private string Fresh => pin + "_new";

    /// <param name="pin">
    /// Which of the two filters it is: <see cref="PinDirectory.TcPublicProgram"/> or <see cref="PinDirectory.TcPrivateProgram"/>.
    /// </param>
    /// <exception cref="DataPlaneException">Another program has a filter with the same handle and priority.</exception>
    public static TcFilter Attach(
        BpfProgram program, ImmutableArray<Link> devices, NetworkSnapshot network, PinDirectory pins, string pin, Rollback rollback)
    {
        TcFilter filter = FindLeft(pins, pin, network);
        filter.Settle();
        filter._elsewhere = [.. filter.Devices.ExceptBy(devices.Select(device => device.Ifindex), device => device.Ifindex)];
        filter.Devices = devices;
        BpfProgram? former = PinDirectory.Has(pin) ? BpfProgram.OpenPinned(pin) : null;
        if (former is not null)
            rollback.DisposeAfter(former);
        foreach (Link device in devices)
        {
            if (filter.Query(device) is { } present && present != former?.Info.Id)
                throw filter.Foreign(device, present);
        }

        // The other interfaces get the program too, so that the pin identifies their filters until these are removed.
        filter.AttachPinned(program, former, [.. devices, .. filter._elsewhere], rollback);
        return filter;
    }

    /// <summary>Finds the filters of an earlier process by its pinned programs. There may be none.</summary>
    public static TcFilter FindLeft(PinDirectory pins, string pin, NetworkSnapshot network)
    {
        TcFilter left = new(pins, pin);
        List<uint?> ids = [];
        foreach (string path in new[] { pin, left.Fresh }.Where(PinDirectory.Has))
        {
            using BpfProgram program = BpfProgram.OpenPinned(path);
            ids.Add(program.Info.Id);
        }

        if (ids.Count > 0)
            left.Devices = [.. network.Links.Where(link => ids.Contains(left.Query(link)))];
        return left;
    }

    public bool IsAttached(Link device)
    {
        lock (_exchange)
            return Query(device) == _programId;
    }

    /// <summary>Attaches the program again if another program has detached it. Returns false if it is still attached.</summary>
    /// <exception cref="DataPlaneException">Another program has taken its place.</exception>
    public bool Restore(Link device)
    {
        lock (_exchange)
        {
            uint? present = Query(device);
            if (present == _programId)
                return false;
            if (present is not null)
                throw Foreign(device, present.Value);
            // First, because it fails if another process has removed the pins (--detach).
            using BpfProgram program = BpfProgram.OpenPinned(pin);
            using Rollback rollback = new();
            ClsactQdisc.Make(pins, device, rollback);
            Hook(device).Attach(program, Handle, Priority);
            rollback.Keep();
            return true;
        }
    }

    /// <summary>Replaces <paramref name="former"/> on all interfaces that have it, or on none.</summary>
    public void Exchange(BpfProgram program, BpfProgram former)
    {
        lock (_exchange)
        {
            using Rollback rollback = new();
            AttachPinned(program, former, [.. Devices.Where(IsAttached)], rollback);
            rollback.Keep();
        }
    }

    /// <summary>Removes the filters that an earlier process attached to other interfaces.</summary>
    public void DetachElsewhere()
    {
        foreach (Link device in _elsewhere)
            Hook(device).Detach(Handle, Priority);
    }

    public void Detach()
    {
        foreach (Link device in Devices)
            Hook(device).Detach(Handle, Priority);
        PinDirectory.Remove(pin);
    }

    private static TcHook Hook(Link device) => new(device.Ifindex, TcAttachPoint.Ingress);

    private uint? Query(Link device) => Hook(device).Query(Handle, Priority);

    /// <summary>Completes a replacement during which the earlier process crashed.</summary>
    private void Settle()
    {
        if (!PinDirectory.Has(Fresh))
            return;
        using BpfProgram program = BpfProgram.OpenPinned(Fresh);
        if (Devices.All(device => Query(device) != program.Info.Id))
            return;
        foreach (Link device in Devices)
            Hook(device).Attach(program, Handle, Priority);
        File.Move(Fresh, pin, overwrite: true);
    }

    private DataPlaneException Foreign(Link device, uint present) => new(
        $"interface {device.Name} already has a TC filter of handle {Handle} and priority {Priority} that does not belong to GaleLB "
        + $"(program id {present}); "
        + $"see `tc filter show dev {device.Name} ingress`, or remove it with `tc filter del dev {device.Name} ingress pref {Priority}`; "
        + OrphanedPrograms.Remedy);

    private void AttachPinned(BpfProgram program, BpfProgram? former, ImmutableArray<Link> devices, Rollback rollback)
    {
        PinDirectory.Remove(Fresh);
        program.Pin(Fresh);
        rollback.OnFailure(() => PinDirectory.Remove(Fresh));
        foreach (Link device in devices)
        {
            TcHook hook = Hook(device);
            bool isNew = Query(device) is null;
            hook.Attach(program, Handle, Priority);
            rollback.OnFailure(isNew ? () => hook.Detach(Handle, Priority) : () => hook.Attach(former!, Handle, Priority));
        }

        File.Move(Fresh, pin, overwrite: true);
        rollback.OnFailure(() =>
        {
            PinDirectory.Remove(pin);
            former?.Pin(pin);
        });
        _programId = program.Info.Id;
    }
}
