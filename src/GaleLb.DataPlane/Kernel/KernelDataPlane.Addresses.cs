using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane.Addresses;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Netlink;
using GaleLb.DataPlane.NextHops;
using GaleLb.DataPlane.Planning;

namespace GaleLb.DataPlane.Kernel;

/// <content>This machine's addresses, and those that move between replicas.</content>
public sealed partial class KernelDataPlane
{
    private volatile Action? _networkChanged;

    public void WhenNetworkChanged(Action changed)
    {
        lock (_gate)
            _networkChanged += changed;
    }

    public bool IsOwnAddress(IPAddress address) => _binding.IsOwn(address);

    public TimeSpan LeaseClock => BootClock.Now;

    public bool CanHoldAddresses => _moving?.HasCarrier ?? _routed is not null;

    public State.Addresses.PublicNetworks? ReadPublicNetworks(bool evenOne) => _moving?.ReadNetworks(evenOne);

    public ImmutableArray<IPAddress> HeldAddresses => [.. _moving?.InUse ?? [], .. _routed?.InUse ?? []];

    public ImmutableArray<AddressConflict> AddressConflicts => _moving?.Conflicts ?? [];

    public void RouteAddresses(IReadOnlyCollection<ServiceAddressLease> leases) => _routed?.Apply(leases);

    public void ExpectCopies() => _moving?.ExpectCopies();

    public BgpSockets ReadBgpSockets() => BgpSockets.Read();

    public void HoldAddresses(IReadOnlyList<ServiceAddressLease> leases)
    {
        if (_moving is null)
            return;
        _moving.Apply(leases);
        // If leases are not applied for so long, as after a pause of this process, another replica may have the NAT source addresses.
        _copier?.Hold(_moving.Sources, BootClock.Now + _options.FailoverTime.ShortLease);
        _routedSources?.Apply(leases, _moving.InUse);
    }

    /// <summary>An earlier process may have moved addresses. From now on they may be this machine's own.</summary>
    private void ForgetLeases()
    {
        BpfMap leases = _programs.Maps.AddressLeases;
        foreach (GaleAddress address in leases.Keys<GaleAddress>())
            leases.Delete(address);
    }

    private void FollowNetwork(NetworkSnapshot network)
    {
        WriteMachine(network);
        if (_moving is not null)
            network = network.WithoutMoving();
        _networkChanged?.Invoke();
        // A recreated interface (ifdown and ifup of a VLAN or bond, a reloaded driver) has no programs, and the maps refer to the old one.
        // A restart repairs both, but only once the interface exists again.
        foreach (Link link in _publicLinks.Append(_privateLink))
        {
            if (network.Find(link.Name) is { } now && now.Ifindex != link.Ifindex)
                _fatal.TrySetResult($"interface {link.Name} was recreated and has no packet programs; restart gale-lb to attach them");
        }

        _moving?.Follow(network);
        _routedSources?.Follow(network);

        // Addresses can change at any time, through router advertisements or DHCP. Services of self use all of them.
        lock (_gate)
        {
            if (_stopping)
                return;
            FollowSources(network);
            LocalBinding next = Bind(network);
            if (next.SelfAddresses.ToHashSet().SetEquals(_binding.SelfAddresses) && next.HostAddresses.SetEquals(_binding.HostAddresses))
                return;
            if (_table is not null)
                Apply(_table, next);
            _binding = next;
        }
    }

    /// <summary>Makes NAT and tunnels use the present addresses of the private interface, unless the configuration names others.</summary>
    private void FollowSources(NetworkSnapshot network)
    {
        if (!_options.SourceAddresses.IsEmpty && !_options.CopyFlows)
            return;
        ImmutableArray<IPAddress> present = ConfigValue.OwnSources(
            _privateLink, _moving is null ? network : network.Without(_moving.Known));
        // The first one of a family is the source of tunnels, so the order must last. Flows may still use an address that is missing.
        ImmutableArray<IPAddress> next = ConfigValue.LimitSources(
            [.. _privateSources.Intersect(present), .. present.Except(_privateSources),
                .. _ownPrivate.Follow(present, NowMs()).Except(present)]);
        if (next.IsEmpty || next.SequenceEqual(_privateSources))
            return;
        _programs.Maps.ChangeConfig(config => _options.CopyFlows
            ? ConfigValue.WithSources(config, _options, _options.SourceAddresses, next)
            : ConfigValue.WithSources(config, _options, next));
        if (!_options.CopyFlows)
            _nextHops.SetSources(NatSources.Found(next));
        _privateSources = next;
    }

    private LocalBinding Bind(NetworkSnapshot network) => new(
        _options.SelfAddresses.IsEmpty
            ? _own.Follow(FixedPublicAddresses(network), NowMs())
            : _options.SelfAddresses)
    {
        HostAddresses =
        [
            .. network.Addresses.Where(a => !(_options.RoutesAddresses && RoutedAddresses.MayHaveAdded(a))).Select(a => a.Address)
                .Where(a => !a.IsIPv6LinkLocal && _moving?.Known.Contains(a) != true),
        ],
        ControlPorts = _options.ControlPorts,
        ProtectedPorts = _options.ProtectedPorts,
    };

    private IEnumerable<IPAddress> FixedPublicAddresses(NetworkSnapshot network) => _publicLinks
        .SelectMany(link => network.AddressesOf(link.Ifindex)).Select(a => a.Address)
        .Where(a => !a.IsIPv6LinkLocal && !a.Equals(Segment.Placeholder) && _moving?.Known.Contains(a) != true);
}
