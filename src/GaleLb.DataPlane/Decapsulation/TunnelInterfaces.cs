using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane.Netlink;

namespace GaleLb.DataPlane.Decapsulation;

/// <summary>Why a node decapsulates on an interface.</summary>
public enum TunnelRole
{
    /// <summary>The interface has the address of the node.</summary>
    Addressed,

    /// <summary>The route to a replica uses the interface.</summary>
    Routed,

    /// <summary>No route to a replica uses the interface now, but a neighbour may deliver the node's packets there.</summary>
    Possible,
}

/// <param name="Index">A recreated interface has the same name, but another index.</param>
public readonly record struct TunnelInterface(string Name, int Index, TunnelRole Role);

/// <summary>
/// Finds the interfaces at which the replicas' packets can arrive at a node. Whoever can send a tunnel packet to one of them can choose the
/// client's address, so those of containers and of unrelated networks are left out.
/// </summary>
public static class TunnelInterfaces
{
    private const int LoopbackIndex = 1;
    private const int RouteHeadSize = 12; // struct rtmsg

    /// <param name="own">The address of the node.</param>
    /// <param name="routed">The interfaces of the routes to the replicas.</param>
    public static ImmutableArray<TunnelInterface> Choose(NetworkSnapshot network, IPAddress own, IReadOnlySet<int> routed)
    {
        ILookup<int, InterfaceAddress> addresses = network.Addresses.ToLookup(address => address.Ifindex);
        bool hasRoutedAddress = network.Links.Any(link => HasOwn(link) && ReceivesNothing(network, link));
        ImmutableArray<TunnelInterface>.Builder chosen = ImmutableArray.CreateBuilder<TunnelInterface>();
        foreach (Link link in network.Links.Where(link => !ReceivesNothing(network, link)))
        {
            if (HasOwn(link))
                chosen.Add(new(link.Name, link.Ifindex, TunnelRole.Addressed));
            else if (routed.Contains(link.Ifindex))
                chosen.Add(new(link.Name, link.Ifindex, TunnelRole.Routed));
            else if (IsUplink(link) && (hasRoutedAddress || SharesSubnet(link)))
                chosen.Add(new(link.Name, link.Ifindex, TunnelRole.Possible));
        }

        return chosen.ToImmutable();

        bool HasOwn(Link link) => addresses[link.Ifindex].Any(address => own.Equals(address.Address));

        bool SharesSubnet(Link link) => addresses[link.Ifindex].Any(address => address.HasInSubnet(own));

        bool IsUplink(Link link)
        {
            if (!link.IsUp || !addresses.Contains(link.Ifindex) || network.Find(link.Master) is { Kind: not "vrf" })
                return false;
            // A node in a container has such devices. Their ends on the host are in no subnet.
            return link.Kind is "veth" or "macvlan" or "ipvlan"
                ? addresses[link.Ifindex].Any(one => one.IsGlobal && one.PrefixLength < 8 * one.Address.GetAddressBytes().Length)
                : network.ReceiversOf(link).Any(receiver => receiver.Kind.Length == 0);
        }
    }

    /// <summary>Returns the interfaces of all paths of the kernel's route from the node to a replica.</summary>
    /// <remarks>
    /// If a real interface has the node's address, a default route counts only if it uses that interface. Otherwise a public interface
    /// would take tunnel packets whenever the private one loses its route.
    /// </remarks>
    /// <exception cref="Native.BpfException">The kernel cannot be asked.</exception>
    public static HashSet<int> OfRoute(NetlinkSocket socket, NetworkSnapshot network, IPAddress own, IPAddress replica)
    {
        const int FlagsOffset = 24; // rtm_flags, behind struct nlmsghdr
        const uint WholeRoute = 0x2000; // RTM_F_FIB_MATCH
        IPAddress? source = own.AddressFamily == replica.AddressFamily ? own : null;
        HashSet<int> all = [];
        bool isDefault = false;
        if (Route.Ask(AskForWholeRoute, replica, source: source) is not { Type: RouteType.Unicast } whole)
            return [];
        // A route by a next-hop object may name no interface.
        if (all.Count == 0)
            all.Add(whole.Ifindex != 0 ? whole.Ifindex : Route.Ask(socket.Request, replica, source: source).Ifindex);
        int[] addressed =
        [
            .. network.Addresses.Where(address => own.Equals(address.Address)).Select(address => address.Ifindex)
                .Where(index => network.Find(index) is { } link && !ReceivesNothing(network, link)),
        ];
        return isDefault && addressed.Length > 0 && !all.Overlaps(addressed) ? [] : all;

        void AskForWholeRoute(byte[] request, NetlinkSocket.Receiver receive, string what)
        {
            BinaryPrimitives.WriteUInt32LittleEndian(request.AsSpan(FlagsOffset), WholeRoute);
            socket.Request(request, Read, what);

            void Read(in NetlinkMessage message)
            {
                receive(message);
                AddPaths(message, all);
                isDefault = message.Payload is [_, 0, ..]; // rtm_dst_len
            }
        }
    }

    private static bool ReceivesNothing(NetworkSnapshot network, Link link) =>
        link.Kind == "bridge" ? !network.PortsOf(link).Any() : link is { Ifindex: LoopbackIndex } or { Kind: "dummy" or "vrf" };

    private static void AddPaths(in NetlinkMessage message, HashSet<int> interfaces)
    {
        const int Multipath = 9; // RTA_MULTIPATH
        if (message.Type != NetlinkType.NewRoute || message.Payload.Length < RouteHeadSize)
            return;
        NetlinkAttributes attributes = new(message.Payload[RouteHeadSize..]);
        while (attributes.MoveNext())
        {
            // A struct rtnexthop has the layout of an attribute whose value begins with the index of the interface.
            NetlinkAttributes paths = new(attributes.Type == Multipath ? attributes.Value : []);
            while (paths.MoveNext() && paths.Value.Length >= sizeof(int))
                interfaces.Add(BinaryPrimitives.ReadInt32LittleEndian(paths.Value));
        }
    }
}
