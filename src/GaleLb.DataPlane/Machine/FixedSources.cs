using System.Globalization;
using System.Net;
using System.Net.Sockets;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Netlink;
using GaleLb.DataPlane.Pins;

namespace GaleLb.DataPlane.Machine;

/// <summary>
/// The NAT source addresses of last resort towards nodes on this machine. Their packets never leave it. A route leads answers to the
/// private interface, and a mark in the pin directory names that interface for the next process.
/// </summary>
internal static class FixedSources
{
    private const string MarkPrefix = "fixed-sources-";

    /// <summary>The dummy address of RFC 7600, which no host has.</summary>
    public static readonly IPAddress V4 = IPAddress.Parse("192.0.0.8");

    /// <summary>A unique local address (RFC 4193).</summary>
    public static readonly IPAddress V6 = IPAddress.Parse("fd67:616c:6500::8");

    public static IPAddress Of(AddressFamily family) => family == AddressFamily.InterNetwork ? V4 : V6;

    /// <summary>Adds the route if it is missing. The kernel removes it when the interface goes down, and network managers may.</summary>
    /// <exception cref="BpfException">The kernel refused.</exception>
    public static void AddRoute(AddressFamily family, Link privateLink, PinDirectory pins, NetlinkSocket netlink)
    {
        IPAddress source = Of(family);
        if (Route.Ask(netlink.Request, source) is { Type: RouteType.Unicast, Gateway: null } route && route.Ifindex == privateLink.Ifindex)
            return;
        pins.SetMark(MarkPrefix + privateLink.Ifindex);
        netlink.Request(NetlinkRequests.AddHostRoute(privateLink.Ifindex, source), Ignore, $"route {source} to {privateLink.Name}");
    }

    /// <param name="except">The index of an interface whose routes stay.</param>
    /// <exception cref="BpfException">The kernel refused.</exception>
    public static void RemoveRoutes(PinDirectory pins, NetlinkSocket netlink, int? except = null)
    {
        foreach (string mark in pins.Marks(MarkPrefix).Where(mark => mark != MarkPrefix + except))
        {
            int ifindex = int.Parse(mark[MarkPrefix.Length..], CultureInfo.InvariantCulture);
            RemoveRoute(ifindex, V4, netlink);
            RemoveRoute(ifindex, V6, netlink);
            pins.ClearMark(mark);
        }
    }

    private static void RemoveRoute(int ifindex, IPAddress source, NetlinkSocket netlink)
    {
        try
        {
            netlink.Request(NetlinkRequests.RemoveHostRoute(ifindex, source), Ignore, $"remove the route to {source}");
        }
        catch (BpfException e) when (e.Errno is Errno.ESRCH or Errno.ENODEV or Errno.EOPNOTSUPP)
        {
            // There is no such route, interface or IP version.
        }
    }

    private static void Ignore(in NetlinkMessage message)
    {
    }
}
