using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Netlink;
using GaleLb.State.Addresses;

namespace GaleLb.DataPlane.Addresses;

/// <content>Which public interface a service address belongs to, and what happens when that has no link.</content>
internal sealed partial class MovingAddresses
{
    /// <summary>Of one interface. Each lease request has them.</summary>
    private const int SubnetsMax = 256;

    private static readonly TimeSpan LinkInterval = TimeSpan.FromMilliseconds(200);

    /// <summary>The MAC addresses of the replicas that get answers of nodes from this one, as in a frame; 0 if unknown.</summary>
    private readonly Dictionary<IPAddress, (ulong Mac, TimeSpan ReadAt)> _relays = [];
    private volatile ILookup<int, IPNetwork>? _routes;
    private volatile bool _needsRoutes;
    private volatile bool _hasNetworkChanged;
    private volatile ImmutableSortedDictionary<string, IPNetwork> _lostSubnets = ImmutableSortedDictionary<string, IPNetwork>.Empty;
    private PublicNetworks? _networks;
    private TimeSpan _networksAt;
    private bool _isRelaying;

    public IEnumerable<string> SubnetWarnings => _lostSubnets.Select(lost =>
        $"{lost.Key} has lost its subnet {lost.Value}, so answers cannot leave there; restore its address or route, or restart gale-lb "
        + "if you have removed it on purpose");

    /// <summary>Whether service addresses move on more than one interface.</summary>
    private bool HasSeveral => _public.Length > 1 && !_flags.HasFlag(GaleLeaseFlag.Routed);

    /// <inheritdoc cref="IServiceAddresses.ReadPublicNetworks"/>
    public PublicNetworks? ReadNetworks(bool evenOne)
    {
        _needsRoutes = evenOne && !_flags.HasFlag(GaleLeaseFlag.Routed);
        if (!_needsRoutes && !HasSeveral)
            return null;
        lock (_gate)
        {
            UpdateNetworks(BootClock.Now);
            return _networks;
        }
    }

    /// <summary>Called every second, by a thread for which leases do not wait.</summary>
    /// <exception cref="BpfException">The kernel refused.</exception>
    public void ReadRoutes()
    {
        if (_needsRoutes || HasSeveral)
            _routes = AttachedSubnets.Read();
    }

    /// <inheritdoc cref="Probes.IPublicObserver.InterfaceOf"/>
    public string InterfaceOf(IPAddress service) => SegmentOf(service, isSource: false).Name;

    /// <summary>Whether neighbours may be told that an address is here.</summary>
    public bool MayClaim(IPAddress address)
    {
        GaleAddress key = GaleAddress.From(address);
        lock (_gate)
        {
            return !_written.TryGetValue(key, out GaleLease lease)
                || (_held.ContainsKey(key) && lease.UntilNs > (ulong)BootClock.Now.Ticks * 100);
        }
    }

    public void AnnounceAgain(IPAddress service)
    {
        lock (_gate)
            _held.GetValueOrDefault(GaleAddress.From(service))?.Announcements = new AnnouncementSchedule(BootClock.Now);
    }

    private void UpdateNetworks(TimeSpan now)
    {
        if (_routes is not { } routes || (!_hasNetworkChanged && now < _networksAt + LinkInterval))
            return;
        (_hasNetworkChanged, _networksAt) = (false, now);
        ImmutableArray<PublicNetwork> next = Describe(routes);
        if (_networks is null || !next.SequenceEqual(_networks.Interfaces))
            _networks = new PublicNetworks(next);
    }

    private ImmutableArray<PublicNetwork> Describe(ILookup<int, IPNetwork> routes) =>
        [.. _public.Select((segment, i) => Describe(segment, routes[segment.Ifindex], _networks?.Interfaces[i]))];

    /// <summary>Returns <paramref name="last"/> if nothing has changed.</summary>
    private PublicNetwork Describe(Segment segment, IEnumerable<IPNetwork> routed, PublicNetwork? last)
    {
        IEnumerable<IPNetwork> ownSubnets = segment.Own
            .Where(own => own.IsGlobal && own.PrefixLength < own.Address.GetAddressBytes().Length * 8)
            .Select(own => new IPNetwork(own.Address, own.PrefixLength));
        IEnumerable<IPNetwork> found =
            ownSubnets.Union(routed.Where(subnet => subnet.BaseAddress is { IsIPv6LinkLocal: false, IsIPv6Multicast: false }));
        bool hasLink = segment.HasLink(_requests);
        // Addresses and routes may go with the link, and return later than it. Its service addresses belong to no other interface then.
        IPNetwork[] kept =
        [
            .. (last?.Subnets ?? [])
                .Where(former => !hasLink || found.All(subnet => subnet.BaseAddress.AddressFamily != former.BaseAddress.AddressFamily)),
        ];
        ImmutableArray<IPNetwork> subnets = [.. kept.Union(found).Take(SubnetsMax)];
        bool lacksSubnets = HasSeveral && hasLink && kept.Length > 0;
        _lostSubnets = lacksSubnets ? _lostSubnets.SetItem(segment.Name, kept[0]) : _lostSubnets.Remove(segment.Name);
        // Without any of its subnets, no answer leaves by this interface. Another replica should take its addresses.
        hasLink &= !lacksSubnets || found.Any();
        if (hasLink && last is { HasLink: false })
            AnnounceAgain(segment);
        return last?.HasLink == hasLink && last.Subnets.SequenceEqual(subnets) ? last : new PublicNetwork(segment.Name, hasLink, subnets);
    }

    private void AnnounceAgain(Segment segment)
    {
        foreach (Held mine in _held.Values.Where(held => held.Segment == segment))
            mine.Announcements = new AnnouncementSchedule(BootClock.Now);
    }

    private Segment SegmentOf(IPAddress address, bool isSource)
    {
        if (isSource)
            return _private;
        return _networks is { } networks ? _public[networks.Interfaces.IndexOf(networks.InterfaceOf(address))] : _public[0];
    }

    /// <summary>Returns the MAC address of another replica, or 0. The kernel knows it, because replicas talk all the time.</summary>
    private ulong FindRelay(IPAddress replica, TimeSpan now)
    {
        if (_relays.TryGetValue(replica, out (ulong Mac, TimeSpan ReadAt) known) && now < known.ReadAt + LinkInterval)
            return known.Mac;
        ulong mac = ReadNeighbour(replica) is { IsUsable: true, Mac: { } found } ? found.AsInFrame() : known.Mac;
        _relays[replica] = (mac, now);
        return mac;
    }

    private Neighbour? ReadNeighbour(IPAddress address)
    {
        Neighbour? found = null;
        try
        {
            _requests.Request(
                NetlinkRequests.GetNeighbour(new NeighbourKey(_private.Ifindex, address)),
                (in NetlinkMessage m) => found = Neighbour.Parse(m.Payload), $"read the MAC address of {address}");
        }
        catch (BpfException e) when (e.Errno is Errno.ENOENT or Errno.ENODEV)
        {
            return null; // It is no neighbour, so the answers take this machine's routes.
        }

        return found;
    }

    private void UpdateRelayFlag()
    {
        bool isRelaying = _relays.Count > 0 && _written.Values.Any(lease => lease.Flags.HasFlag(GaleLeaseFlag.Relayed));
        if (isRelaying != _isRelaying)
            _maps.SetFlag(GaleConfigFlag.Relays, isRelaying);
        _isRelaying = isRelaying;
    }
}
