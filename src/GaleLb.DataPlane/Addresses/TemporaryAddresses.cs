using System.Net;
using System.Net.Sockets;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Netlink;

namespace GaleLb.DataPlane.Addresses;

/// <summary>What <see cref="TemporaryAddresses.Keep"/> has found.</summary>
public enum KeptAddress
{
    /// <summary>The address was on the interface.</summary>
    Present,

    /// <summary>The address was missing and has been added.</summary>
    Added,

    /// <summary>The address has no lifetime, so it belongs to the host's own configuration.</summary>
    Permanent,
}

/// <summary>
/// Keeps addresses on interfaces of this machine. They have a lifetime, so that a killed process leaves none behind. Addresses that another
/// program removes return within a second. Not thread-safe.
/// </summary>
/// <param name="isHostOnly">The kernel must not choose the addresses as the source of its own connections.</param>
/// <param name="isAnnounced">
/// A routing daemon is to find the addresses. FRR 10 counts an IPv6 address as connected only if it has a prefix route.
/// </param>
public sealed class TemporaryAddresses(TimeSpan lifetime, bool isHostOnly = false, bool isAnnounced = false) : IDisposable
{
    /// <summary>Reading a full BGP table would take seconds.</summary>
    private const int RoutesMax = 10_000;

    private static readonly TimeSpan ReadInterval = TimeSpan.FromSeconds(1);

    private readonly NetlinkSocket _requests = NetlinkSocket.OpenForChanges();

    /// <summary>When each address was last given its lifetime.</summary>
    private readonly Dictionary<(int Ifindex, IPAddress Address), TimeSpan> _renewed = [];

    /// <summary>The addresses of this machine, and whether they have a lifetime.</summary>
    private readonly Dictionary<(int Ifindex, IPAddress Address), bool> _present = [];
    private TimeSpan? _readAt;

    /// <summary>Adds an address if it is missing, and extends its lifetime. Called at least every second.</summary>
    /// <param name="now">On any clock that does not go back.</param>
    /// <exception cref="BpfException">The kernel refused.</exception>
    public KeptAddress Keep(int ifindex, IPAddress address, TimeSpan now)
    {
        if (_readAt is null || now >= _readAt + ReadInterval)
            Read(now);
        bool isPresent = _present.TryGetValue((ifindex, address), out bool hasLifetime);
        if (isPresent && !hasLifetime)
        {
            _renewed.Remove((ifindex, address));
            return KeptAddress.Permanent;
        }

        if (!isPresent || !_renewed.TryGetValue((ifindex, address), out TimeSpan last) || IsDue(last, now))
        {
            _requests.Request(
                NetlinkRequests.PutAddress(ifindex, address, lifetime, isHostOnly, hasPrefixRoute: isAnnounced), Ignore,
                $"add the address {address} to interface {ifindex}");
            _renewed[(ifindex, address)] = now;
            _present[(ifindex, address)] = true;
        }

        return isPresent ? KeptAddress.Present : KeptAddress.Added;
    }

    /// <summary>Removes an address, also one that an earlier process has left. Returns false if there is none with a lifetime.</summary>
    /// <exception cref="BpfException">The kernel refused.</exception>
    public bool Remove(int ifindex, IPAddress address)
    {
        if (_readAt is null)
            Read(TimeSpan.Zero);
        bool wasKept = _renewed.Remove((ifindex, address));
        bool isPresent = _present.GetValueOrDefault((ifindex, address)) && _present.Remove((ifindex, address));
        bool wasThere = isPresent
            && Delete(NetlinkRequests.RemoveAddress(ifindex, address), $"remove the address {address} from interface {ifindex}");
        bool hasOwnRoute = isAnnounced && address.AddressFamily == AddressFamily.InterNetworkV6;
        if (hasOwnRoute && (isPresent || wasKept))
            RemoveRoute(ifindex, address);
        return wasThere;
    }

    /// <summary>Removes all addresses of an interface that have a lifetime. Returns whether there were any.</summary>
    /// <exception cref="BpfException">The kernel refused.</exception>
    public bool RemoveAll(int ifindex)
    {
        Read(TimeSpan.Zero);
        bool hasRemoved = false;
        foreach ((_, IPAddress address) in _present.Keys.Where(a => a.Ifindex == ifindex).ToArray())
            hasRemoved |= Remove(ifindex, address);
        return hasRemoved;
    }

    public void Dispose() => _requests.Dispose();

    /// <summary>
    /// A renewal also adds a missing address, and the kernel does not say so. It therefore follows a reading if the next one is too late.
    /// </summary>
    private bool IsDue(TimeSpan renewedAt, TimeSpan now)
    {
        TimeSpan due = renewedAt + (lifetime / 4);
        return now >= due || (_readAt > renewedAt && _readAt + ReadInterval > due);
    }

    private bool Delete(byte[] request, string what)
    {
        try
        {
            _requests.Request(request, Ignore, what);
            return true;
        }
        catch (BpfException e) when (e.Errno is Errno.EADDRNOTAVAIL or Errno.ESRCH or Errno.ENODEV)
        {
            return false; // It is gone already, or its interface is.
        }
    }

    private void Read(TimeSpan now)
    {
        _present.Clear();
        _requests.Request(
            NetlinkRequests.DumpAddresses(),
            (in NetlinkMessage message) =>
            {
                if (message.Type != NetlinkType.NewAddress || InterfaceAddress.Parse(message.Payload) is not { } found)
                    return;
                // The same address can be there twice, with different subnets.
                (int, IPAddress) key = (found.Ifindex, found.Address);
                _present[key] = found.HasLifetime && _present.GetValueOrDefault(key, true);
            },
            "list the addresses of the network interfaces");
        if (_readAt is null && isAnnounced)
            RemoveLeftRoutes();
        _readAt = now;
    }

    /// <summary>Removes the routes of addresses that have expired while no process ran.</summary>
    private void RemoveLeftRoutes()
    {
        List<IPAddress> routed = [];
        using NetlinkSocket socket = NetlinkSocket.OpenForChanges();
        socket.RequestEach(
            NetlinkRequests.DumpRoutes(isIPv6: true),
            (in NetlinkMessage message) =>
            {
                if (RouteEntry.Parse(message.Payload) is { IsOfLoopbackAddress: true } route)
                    routed.Add(new IPAddress(route.Destination.ToBytes()));
            },
            "list the routes", RoutesMax);
        foreach (IPAddress address in routed.Where(address => !_present.ContainsKey((Link.LoopbackIfindex, address))))
            RemoveRoute(Link.LoopbackIfindex, address);
    }

    /// <summary>Older kernels keep the route of an address that is gone. This machine could not reach it at other replicas.</summary>
    private void RemoveRoute(int ifindex, IPAddress address) =>
        Delete(NetlinkRequests.RemovePrefixRoute(ifindex, address), $"remove the route to {address} from interface {ifindex}");

    private static void Ignore(in NetlinkMessage message)
    {
    }
}
