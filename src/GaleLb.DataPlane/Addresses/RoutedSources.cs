using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane.Netlink;

namespace GaleLb.DataPlane.Addresses;

/// <summary>
/// Offers NAT source addresses to the local routing daemon: those that this replica holds, and that are outside its private segment.
/// Answers of nodes can reach these only by a route. Thread-safe.
/// </summary>
internal sealed class RoutedSources : IDisposable
{
    /// <summary>
    /// How long the address of another replica stays after its lease, so that an election changes no route. After that, this replica may
    /// be cut off. The owner may then be back, and the answers to its new connections must not come here.
    /// </summary>
    internal static readonly TimeSpan Grace = TimeSpan.FromSeconds(3);

    private readonly ImmutableArray<IPAddress> _own;
    private readonly PrivateSegment _segment;
    private readonly RoutedAddresses _routed;

    /// <param name="own">
    /// These stay without a lease. No other replica opens connections from them, so this one knows all that get answers there.
    /// </param>
    /// <param name="network">Without the addresses that move.</param>
    /// <param name="extension">Prolongs the lifetime of the addresses, for longer leases.</param>
    public RoutedSources(ImmutableArray<IPAddress> own, Link privateLink, NetworkSnapshot network, TimeSpan extension = default)
    {
        _own = own;
        _segment = new PrivateSegment(privateLink.Ifindex);
        _segment.SetNetwork(network);
        _routed = new RoutedAddresses(RoutedAddresses.LifetimeWithSources + extension);
    }

    /// <inheritdoc cref="RoutedAddresses.Failure"/>
    public string? Failure => _routed.Failure;

    public ImmutableArray<IPAddress> Announced => _routed.InUse;

    /// <inheritdoc cref="PrivateSegment.SetNetwork"/>
    public void SetNetwork(NetworkSnapshot network) => _segment.SetNetwork(network);

    /// <param name="held">The addresses that this replica uses, with a lease or without one.</param>
    public void Apply(IEnumerable<ServiceAddressLease> leases, ImmutableArray<IPAddress> held)
    {
        _routed.Apply([.. leases.Where(lease => lease.IsSource).Select(lease => lease with { Until = AnnouncedUntil(lease) })]);

        TimeSpan AnnouncedUntil(ServiceAddressLease lease)
        {
            if (!held.Contains(lease.Address) || !_segment.IsOutside(lease.Address))
                return TimeSpan.Zero;
            return _own.Contains(lease.Address) ? TimeSpan.MaxValue : lease.Until + Grace;
        }
    }

    public void Dispose() => _routed.Dispose();
}
