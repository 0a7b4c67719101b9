using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane.Addresses;
using GaleLb.DataPlane.Machine;
using GaleLb.DataPlane.Maps;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Netlink;
using GaleLb.DataPlane.Pins;

namespace GaleLb.DataPlane.Programs;

/// <summary>
/// Finds and removes programs that are still attached without a running gale-lb: after a crash, or after a stop unless on_exit
/// is "detach".
/// </summary>
public static class OrphanedPrograms
{
    /// <summary>
    /// Advice for messages about an attached program without a pin. Such a program is usually from this replica, before its data_directory
    /// was emptied.
    /// </summary>
    internal const string Remedy = "to remove the programs of a stopped gale-lb: `gale-lb --config FILE --detach`";

    /// <summary>
    /// Detaches the programs and removes the pins, which ends all flows through this replica. No running gale-lb may use them; the
    /// caller checks that. Instances on other interfaces keep theirs.
    /// </summary>
    /// <param name="pinPath">The directory that contains one subdirectory per member.</param>
    /// <param name="interfaces">The names of the interfaces. Pins of interfaces that no longer exist are removed too.</param>
    /// <returns>The removed directories; may be empty.</returns>
    /// <exception cref="DataPlaneException">A program or pin could not be removed.</exception>
    public static ImmutableArray<string> Detach(string pinPath, params string[] interfaces)
    {
        try
        {
            using NetlinkSocket netlink = NetlinkSocket.Open();
            NetworkSnapshot network = NetworkSnapshot.Read(netlink);
            ImmutableArray<string>.Builder removed = ImmutableArray.CreateBuilder<string>();
            foreach (PinDirectory pins in PinDirectory.Below(pinPath))
            {
                if (!IsOn(interfaces, pins, network))
                    continue;
                Detach(pins, network, netlink);
                removed.Add(pins.Root);
            }

            return removed.ToImmutable();
        }
        catch (Exception e) when (e is BpfException or UnauthorizedAccessException or IOException)
        {
            throw new DataPlaneException($"the programs pinned below {pinPath} cannot be removed: {e.Message}", e);
        }
    }

    /// <summary>Returns commands that delete all filters of GaleLB from the interfaces, also those whose pins are lost.</summary>
    /// <exception cref="DataPlaneException">The filters cannot be read.</exception>
    public static ImmutableArray<string> ListDeletions(params string[] interfaces)
    {
        try
        {
            using NetlinkSocket netlink = NetlinkSocket.Open();
            IEnumerable<Link> devices = interfaces.Distinct().Select(NetworkSnapshot.Read(netlink).Find).OfType<Link>();
            return
            [
                .. from device in devices
                   from point in new[] { TcAttachPoint.Ingress, TcAttachPoint.Egress }
                   from filter in BpfFilter.Read(new TcHook(device.Ifindex, point), netlink).Where(one => one.IsOfGaleLb)
                   let direction = point == TcAttachPoint.Ingress ? "ingress" : "egress"
                   select $"tc filter del dev {device.Name} {direction} pref {filter.Priority}",
            ];
        }
        catch (BpfException e)
        {
            throw new DataPlaneException(e.Message, e);
        }
    }

    /// <summary>
    /// Removes the programs of a stopped gale-lb with another member id from these interfaces. That is usually this replica before its
    /// data_directory was emptied. Programs of a crashed member stay, since it may restart.
    /// </summary>
    /// <param name="own">The directory of the member that is starting.</param>
    internal static void DetachStopped(PinDirectory own, NetworkSnapshot network, params string[] interfaces)
    {
        foreach (PinDirectory pins in PinDirectory.Below(Path.GetDirectoryName(own.Root)!))
        {
            if (pins.Root == own.Root || !KernelMaps.IsStopped(pins) || !IsOn(interfaces, pins, network))
                continue;
            using NetlinkSocket netlink = NetlinkSocket.Open();
            Detach(pins, network, netlink);
        }
    }

    /// <summary>Detaches the programs, beginning with the public interface, and removes all pins.</summary>
    private static void Detach(PinDirectory pins, NetworkSnapshot network, NetlinkSocket netlink)
    {
        RemoveMovingAddresses(pins, network);
        MachineFilters.DetachAll(pins);
        FixedSources.RemoveRoutes(pins, netlink);
        foreach (string pin in pins.FindXdpPublicLinks())
            XdpHook.TakeOffLeft(pin);
        XdpHook.TakeOffLeft(pins.XdpPrivateLink);
        TcFilter.FindLeft(pins, pins.TcPublicProgram, network).Detach();
        TcFilter.FindLeft(pins, pins.TcPrivateProgram, network).Detach();
        ClsactQdisc.Remove(pins, network, netlink);
        pins.RemoveAll();
    }

    /// <summary>
    /// A crashed process leaves them for some seconds, and only the programs keep the kernel from answering for them. Those on the
    /// loopback interface may belong to a gale-node.
    /// </summary>
    private static void RemoveMovingAddresses(PinDirectory pins, NetworkSnapshot network)
    {
        ImmutableHashSet<IPAddress> leased = KernelMaps.ReadLeasedAddresses(pins);
        using TemporaryAddresses addresses = new(InterfaceAddress.MovingLifetime);
        foreach (InterfaceAddress left in network.Addresses.Where(found => found.IsMoving && leased.Contains(found.Address)))
        {
            if (left.Ifindex != Link.LoopbackIfindex)
                addresses.Remove(left.Ifindex, left.Address);
        }
    }

    private static bool IsOn(string[] interfaces, PinDirectory pins, NetworkSnapshot network)
    {
        if (!pins.IsOfThisNamespace)
            return false;
        // Ignore the pass program: it is attached to the device below a VLAN, which other instances may use too.
        Link?[] links =
        [
            .. pins.FindXdpPublicLinks().Select(pin => XdpHook.InterfaceOfLeft(pin, network)),
            .. TcFilter.FindLeft(pins, pins.TcPublicProgram, network).Devices,
            .. TcFilter.FindLeft(pins, pins.TcPrivateProgram, network).Devices,
        ];
        return links.All(p => p is null) || links.Any(p => interfaces.Contains(p?.Name));
    }
}
