using System.Net;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Netlink;

namespace GaleLb.DataPlane.Probes;

/// <summary>Collects the signs of life of a machine while a check of it runs.</summary>
public static class LifeSignListener
{
    /// <summary>Sends one echo request, and reads its answer and the kernel's neighbour entry when the check has ended.</summary>
    /// <param name="confirms">
    /// Makes the kernel ask for the MAC address now. Otherwise, its entry counts, which can be a minute old: switches may limit ARP.
    /// </param>
    /// <exception cref="BpfException">The kernel had no memory or file descriptor.</exception>
    public static async Task<MachineSigns> ListenAsync(IPAddress address, bool confirms, Task check)
    {
        using NetlinkSocket netlink = NetlinkSocket.OpenForChanges();
        Route route = Route.Ask(netlink.Request, address);
        if (route.Type == RouteType.Local)
            return new MachineSigns(LifeSigns.Neighbour) { IsLocal = true };
        NeighbourKey? key = route is { Type: RouteType.Unicast, Gateway: null } ? new(route.Ifindex, address) : null;
        if (confirms && ReadEntry() is { IsUsable: true } known)
            Confirm(netlink, known.Key);
        using EchoSocket? echo = EchoSocket.Open(address);
        echo?.Send();

        await check.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);

        Neighbour? entry = ReadEntry();
        bool isResolved = confirms ? entry?.State == NeighbourState.Reachable : entry?.IsUsable == true;
        LifeSigns given = isResolved ? LifeSigns.Neighbour : LifeSigns.None;
        if (echo?.ReadAnswered(countsErrors: true) is [true])
            given |= LifeSigns.Echo;
        return new MachineSigns(given) { IsUnresolved = entry?.State is NeighbourState.Incomplete or NeighbourState.Failed };

        // A fixed entry says nothing about the machine, and must not be changed.
        Neighbour? ReadEntry() =>
            key is { } onLink && Neighbour.Ask(netlink.Request, onLink) is { IsFixed: false } found ? found : null;
    }

    private static void Confirm(NetlinkSocket netlink, NeighbourKey key)
    {
        try
        {
            netlink.Request(NetlinkRequests.ProbeNeighbour(key), (in NetlinkMessage _) => { }, $"confirm {key.Address}");
        }
        catch (BpfException e) when (e.Errno is Errno.ENOENT or Errno.EINVAL or Errno.EPERM)
        {
            // The entry has just become invalid, or this is a witness without CAP_NET_ADMIN. The kernel then asks by its own schedule.
        }
    }
}
