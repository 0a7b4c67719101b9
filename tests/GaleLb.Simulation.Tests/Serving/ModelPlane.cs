using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane;
using GaleLb.DataPlane.Addresses;
using GaleLb.DataPlane.Netlink;
using GaleLb.Decisions.Serving;
using GaleLb.State.Addresses;

namespace GaleLb.Simulation.Tests.Serving;

/// <summary>The addresses in the kernel of one replica, and the sockets of its routing daemon.</summary>
internal sealed class ModelPlane(Site site, Machine machine) : IServiceAddresses
{
    /// <summary>How long the routing daemon still announces another replica's source address after its lease.</summary>
    private static readonly TimeSpan SourceRouteTime = TimeSpan.FromSeconds(3);

    /// <summary>The end of the lease that each source address had when another machine claimed it.</summary>
    private readonly Dictionary<IPAddress, TimeSpan> _claimed = [];
    private ServiceAddressLease[] _routed = [];

    public TimeSpan LeaseClock => machine.Clock;

    public bool CanHoldAddresses => !site.Layout.IsWitness(machine.Number);

    public ImmutableArray<IPAddress> HeldAddresses => [.. machine.Kernel.Leases.Keys.Concat(_routed.Select(one => one.Address)).Where(Has)];

    public ImmutableArray<AddressConflict> AddressConflicts => [];

    public IEnumerable<IPAddress> Leased => machine.Kernel.Leases.Keys.Where(IsLeased);

    /// <summary>Whether the kernel uses an address. With BGP, it keeps a source address after its lease until it hears a claim.</summary>
    public bool Has(IPAddress address)
    {
        if (!machine.Kernel.Leases.TryGetValue(address, out TimeSpan until))
            return Array.Exists(_routed, route => route.Address.Equals(address) && route.Until > LeaseClock);
        return until > LeaseClock || (site.Layout.IsRouted && _claimed.GetValueOrDefault(address) != until);
    }

    /// <summary>Whether a source address is where the routing daemon finds it.</summary>
    public bool Routes(IPAddress source) => machine.Kernel.Leases.TryGetValue(source, out TimeSpan until)
        && (until + SourceRouteTime > LeaseClock || site.Layout.SourcesOf(machine.Number).Contains(source));

    public SourceUse UseOf(ImmutableArray<IPAddress> sources)
    {
        if (sources.IsEmpty || !sources.All(Has))
            return SourceUse.Absent;
        return sources.All(IsLeased) ? SourceUse.Leased : SourceUse.Kept;
    }

    public void HearClaim(IPAddress source) => _claimed[source] = machine.Kernel.Leases.GetValueOrDefault(source);

    public void RouteAddresses(IReadOnlyCollection<ServiceAddressLease> leases) => _routed = [.. leases];

    public BgpSockets ReadBgpSockets() =>
        new(Listens: true, site.World.Links.HasSession(machine.Number) || site.Bug == ServingBug.IgnoreSessions ? 1 : 0);

    public PublicNetworks? ReadPublicNetworks(bool evenOne) => null;

    /// <summary>The model has no open connections.</summary>
    public void PauseResets()
    {
    }

    /// <inheritdoc cref="PauseResets"/>
    public void ExpectCopies()
    {
    }

    public ImmutableArray<IPAddress> HoldAddresses(IReadOnlyList<ServiceAddressLease> leases) => throw new NotSupportedException();

    public string? FenceFloating() => throw new NotSupportedException();

    private bool IsLeased(IPAddress address) => machine.Kernel.Left(address) > TimeSpan.Zero;
}
