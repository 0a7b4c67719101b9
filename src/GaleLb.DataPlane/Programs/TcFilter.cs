using System.Collections.Immutable;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Netlink;
using GaleLb.DataPlane.Pins;

namespace GaleLb.DataPlane.Programs;

/// <summary>
/// A program at the ingress of the interfaces of one side: on each a <see cref="TcSlot"/> with a fixed handle and priority, which is
/// replaced atomically. The program is pinned, so that the next process recognizes its own filters.
/// </summary>
internal sealed class TcFilter(PinDirectory pins, string pin)
{
    private const uint Handle = 1;

    /// <summary>If one interface serves both sides, this filter sees clients' packets first, like XDP.</summary>
    public const uint PublicPriority = 0x6c61;
    public const uint PrivatePriority = 0x6c62;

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
            filter.RefuseForeign(device, former?.Info.Id);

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
            left.Devices = [.. network.Links.Where(link => left.Slot(link).QueryLink() is not null || ids.Contains(left.Query(link)))];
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
            if (Query(device) == _programId)
                return false;
            RefuseForeign(device, _programId);
            // First, because it fails if another process has removed the pins (--detach).
            using BpfProgram program = BpfProgram.OpenPinned(pin);
            using Rollback rollback = new();
            ClsactQdisc.Make(pins, device, rollback);
            Slot(device).Attach(program);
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
            Detach(device);
    }

    public void Detach()
    {
        foreach (Link device in Devices)
            Detach(device);
        PinDirectory.Remove(pin);
    }

    /// <param name="opened">Disposes of the program.</param>
    public IEnumerable<TcPlacement> Placements(Rollback opened)
    {
        BpfProgram program = BpfProgram.OpenPinned(pin);
        opened.DisposeAfter(program);
        return Devices.Select(device => new TcPlacement(device, Slot(device), program));
    }

    private TcSlot Slot(Link device) => new(pins, new TcHook(device.Ifindex, TcAttachPoint.Ingress), Handle, Priority);

    private uint? Query(Link device) => Slot(device).Query();

    private void Detach(Link device)
    {
        Slot(device).Detach();
        MachineFilters.ReleaseClaim(Slot(device));
    }

    /// <summary>Completes a replacement during which the earlier process crashed.</summary>
    private void Settle()
    {
        if (!PinDirectory.Has(Fresh))
            return;
        using BpfProgram program = BpfProgram.OpenPinned(Fresh);
        if (Devices.All(device => Query(device) != program.Info.Id && Slot(device).QueryFilter() != program.Info.Id))
            return;
        foreach (Link device in Devices)
            Slot(device).Attach(program);
        File.Move(Fresh, pin, overwrite: true);
    }

    private void RefuseForeign(Link device, uint? ownId)
    {
        TcSlot slot = Slot(device);
        uint? present = slot.QueryFilter();
        bool isClaimed = MachineFilters.IsClaimedByAnother(slot);
        if (!isClaimed && (present is null || present == ownId))
            return;
        using NetlinkSocket netlink = NetlinkSocket.Open();
        if (isClaimed || BpfFilter.Read(slot.Hook, netlink).Exists(filter => filter.Priority == Priority && filter.IsOfGaleLb))
        {
            throw new DataPlaneException(
                $"interface {device.Name} has the programs of another gale-lb: another replica runs on this machine, or has left them; "
                + $"beside such replicas, the Helm chart runs only gale-kube with `controllerOnly: true`; {OrphanedPrograms.Remedy}");
        }

        throw new DataPlaneException(
            $"interface {device.Name} already has a TC filter of handle {Handle} and priority {Priority} that does not belong to GaleLB "
            + $"(program id {present}); see `tc filter show dev {device.Name} ingress`, or remove it with "
            + $"`tc filter del dev {device.Name} ingress pref {Priority}`");
    }

    private void AttachPinned(BpfProgram program, BpfProgram? former, ImmutableArray<Link> devices, Rollback rollback)
    {
        PinDirectory.Remove(Fresh);
        program.Pin(Fresh);
        rollback.OnFailure(() => PinDirectory.Remove(Fresh));
        foreach (Link device in devices)
        {
            TcSlot slot = Slot(device);
            bool isNew = Query(device) is null;
            slot.Attach(program);
            rollback.OnFailure(isNew ? () => Detach(device) : () => slot.Attach(former!));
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
