using System.Collections.Immutable;
using System.Globalization;
using GaleLb.DataPlane.Machine;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Netlink;
using GaleLb.DataPlane.Pins;

namespace GaleLb.DataPlane.Programs;

/// <summary>
/// Attaches <see cref="MachinePrograms"/> as TC filters. A mark in the pin directory names each one for the next process. Their handle is
/// the lowest index of a public interface, because several replicas on one machine share the loopback interface. Not thread-safe.
/// </summary>
internal sealed class MachineFilters(
    MachinePrograms programs, PinDirectory pins, Link loopback, ImmutableArray<Link> publicLinks, Link privateLink, bool refusesOtherPorts)
{
    private const string MarkPrefix = "filter-";

    /// <summary>After the filters of <see cref="TcFilter"/>.</summary>
    private const uint IngressPriority = 0x6c63, EgressPriority = 0x6c64;

    /// <summary>Ahead of them.</summary>
    private const uint FencePriority = 0x6c60;

    /// <summary>Handles from this one on belong to claims.</summary>
    private const uint ClaimHandles = 0x7fff0000;

    private readonly record struct Filter(TcHook Hook, uint Handle, bool IsFence)
    {
        public uint Priority => (IsFence, Hook.Point) switch
        {
            (true, _) => FencePriority,
            (_, TcAttachPoint.Ingress) => IngressPriority,
            _ => EgressPriority,
        };

        public string Mark => $"{MarkPrefix}{Hook.Ifindex}-{(int)Hook.Point}-{Handle}{(IsFence ? "-1" : "")}";

        public TcSlot Slot(PinDirectory pins) => new(pins, Hook, Handle, Priority);

        public static Filter OfClaim(TcSlot slot) => new(slot.Hook, ClaimHandles + slot.Priority, IsFence: false);

        public static Filter OfMark(string mark)
        {
            int[] numbers = [.. mark[MarkPrefix.Length..].Split('-').Select(n => int.Parse(n, CultureInfo.InvariantCulture))];
            return new Filter(new TcHook(numbers[0], (TcAttachPoint)numbers[1]), (uint)numbers[2], IsFence: numbers.Length > 3);
        }
    }

    private sealed record Placement(Link Device, Filter Filter, BpfProgram Program);

    private Placement OfLoopback => At(loopback, TcAttachPoint.Egress, programs.Loopback);

    private IEnumerable<Placement> OfSharedMachine => LinksWithHeaders
        .SelectMany(side => new[] { At(side, TcAttachPoint.Ingress, programs.Held), At(side, TcAttachPoint.Egress, programs.Turn) });

    private IEnumerable<Placement> OfOtherPorts =>
        refusesOtherPorts ? LinksWithHeaders.Select(side => At(side, TcAttachPoint.Ingress, programs.Held)) : [];

    private IEnumerable<Link> LinksWithHeaders =>
        PublicLinks.WithoutDeleted(publicLinks).Append(privateLink).Where(side => !side.IsHeaderless).DistinctBy(side => side.Ifindex);

    private IEnumerable<Placement> OfFence =>
        PublicLinks.WithoutDeleted(publicLinks).Concat([privateLink, loopback]).DistinctBy(side => side.Ifindex).SelectMany(FenceAt);

    /// <summary>Removes all filters that the marks name.</summary>
    public static void DetachAll(PinDirectory pins) => Detach(pins, pins.Marks(MarkPrefix).Select(Filter.OfMark));

    /// <summary>Also finds the links of an earlier process, such as a fence that is not needed yet.</summary>
    public static bool HasLink(PinDirectory pins, uint programId) =>
        pins.Marks(MarkPrefix).Any(mark => Filter.OfMark(mark).Slot(pins).QueryLink() == programId);

    /// <summary>Attaches an idle filter, which shows other replicas that a slot is in use although its program is at TCX.</summary>
    public static void Claim(Link device, TcSlot slot)
    {
        Filter claim = Filter.OfClaim(slot);
        if (claim.Slot(slot.Pins).QueryFilter() is not null)
            return;
        using BpfProgram idle = BpfProgram.LoadConstant("gale_tc_claim", drops: false);
        ClsactQdisc.Make(slot.Pins, device);
        slot.Pins.SetMark(claim.Mark);
        claim.Slot(slot.Pins).Attach(idle);
    }

    public static void ReleaseClaim(TcSlot slot) => Detach(slot.Pins, slot.Pins.Marks(Filter.OfClaim(slot).Mark).Select(Filter.OfMark));

    public static bool IsClaimedByAnother(TcSlot slot) =>
        !slot.Pins.HasMark(Filter.OfClaim(slot).Mark) && Filter.OfClaim(slot).Slot(slot.Pins).QueryFilter() is not null;

    /// <inheritdoc cref="Attach"/>
    public void AttachLoopback(NetlinkSocket netlink) => Attach([OfLoopback], netlink);

    /// <inheritdoc cref="Attach"/>
    public void AttachShared(NetlinkSocket netlink) => Attach(OfSharedMachine, netlink);

    /// <inheritdoc cref="Attach"/>
    public void CloseOtherPorts(NetlinkSocket netlink) => Attach(OfOtherPorts, netlink, needsEgress: false);

    /// <inheritdoc cref="Attach"/>
    public void AttachFence(NetlinkSocket netlink) => Attach(OfFence, netlink);

    public IEnumerable<TcPlacement> Placements(bool isShared, bool hasFence)
    {
        Placement[] wanted = [OfLoopback, .. isShared ? OfSharedMachine : OfOtherPorts, .. hasFence ? OfFence : []];
        return wanted.Select(one => new TcPlacement(one.Device, one.Filter.Slot(pins), one.Program));
    }

    public void DetachUnused(bool isShared, bool hasFence)
    {
        TcSlot[] used = [.. Placements(isShared, hasFence).Select(placement => placement.Slot)];
        Detach(pins, pins.Marks(MarkPrefix).Select(Filter.OfMark)
            .Where(one => one.Handle < ClaimHandles && !used.Contains(one.Slot(pins))));
    }

    private static void Detach(PinDirectory pins, IEnumerable<Filter> filters)
    {
        foreach (Filter filter in filters)
        {
            filter.Slot(pins).Detach();
            pins.ClearMark(filter.Mark);
        }
    }

    /// <summary>Attaches what is missing, and replaces the programs of an earlier process.</summary>
    /// <exception cref="DataPlaneException">An interface has an unfit qdisc.</exception>
    /// <exception cref="BpfException">The kernel refused.</exception>
    private void Attach(IEnumerable<Placement> placements, NetlinkSocket netlink, bool needsEgress = true)
    {
        foreach ((Link device, Filter filter, BpfProgram program) in placements)
        {
            if (filter.Slot(pins).Query() == program.Info.Id)
                continue;
            using Rollback rollback = new();
            ClsactQdisc.Make(pins, device, rollback);
            if (needsEgress && !ClsactQdisc.HasEgress(device, netlink))
            {
                throw new DataPlaneException(
                    $"{device.Name} has the qdisc ingress, which takes no filters at egress; gale-lb adds clsact after: "
                    + $"tc qdisc del dev {device.Name} ingress");
            }

            pins.SetMark(filter.Mark);
            filter.Slot(pins).Attach(program);
            rollback.Keep();
        }
    }

    private Placement[] FenceAt(Link device) =>
    [
        At(device, TcAttachPoint.Ingress, programs.FenceIn, isFence: true),
        At(device, TcAttachPoint.Egress, programs.FenceOut, isFence: true),
    ];

    private Placement At(Link device, TcAttachPoint point, BpfProgram program, bool isFence = false) =>
        new(device, new Filter(new TcHook(device.Ifindex, point), (uint)publicLinks.Min(link => link.Ifindex), isFence), program);
}
