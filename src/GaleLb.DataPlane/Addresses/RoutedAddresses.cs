using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Netlink;

namespace GaleLb.DataPlane.Addresses;

/// <summary>
/// Keeps addresses on the loopback interface, where a local routing daemon finds and announces them. They have a lifetime there:
/// the addresses of a process that restarts stay, and those of a process that does not return go. Thread-safe.
/// </summary>
public sealed class RoutedAddresses : IDisposable
{
    /// <summary>How long the addresses stay without their process. A restart takes much less.</summary>
    public static readonly TimeSpan Lifetime = TimeSpan.FromSeconds(30);

    /// <summary>
    /// The same if this replica's NAT source address moves: without its process it loses that, and opens no connections. The others
    /// continue those that exist.
    /// </summary>
    internal static readonly TimeSpan LifetimeWithSources = TimeSpan.FromSeconds(2);

    /// <summary>The time in which routers learn that the addresses are gone.</summary>
    public static readonly TimeSpan Withdrawal = TimeSpan.FromMilliseconds(500);

    private readonly Lock _gate = new();
    private readonly TemporaryAddresses _present;
    private readonly HashSet<IPAddress> _inUse = [];

    /// <summary>Addresses that an earlier process may have left, and that no lease will name.</summary>
    private readonly HashSet<IPAddress> _abandoned = [];
    private volatile string? _failure;

    /// <param name="limit">The time after which the packet programs open no connections without their process; null for never.</param>
    internal RoutedAddresses(TimeSpan? limit) =>
        _present = new TemporaryAddresses(limit < Lifetime ? limit.Value : Lifetime, isAnnounced: true);

    /// <summary>Why an address could not be added or removed; null if that worked the last time.</summary>
    internal string? Failure => _failure;

    internal ImmutableArray<IPAddress> InUse
    {
        get
        {
            lock (_gate)
                return [.. _inUse];
        }
    }

    /// <summary>Removes the addresses of a stopped process. Returns when routers know.</summary>
    /// <exception cref="DataPlaneException">The kernel refused.</exception>
    public static void RemoveLeft(TimeProvider time)
    {
        try
        {
            using TemporaryAddresses left = new(Lifetime, isAnnounced: true);
            if (left.RemoveAll(Link.LoopbackIfindex))
                Task.Delay(Withdrawal, time).GetAwaiter().GetResult();
        }
        catch (BpfException e)
        {
            throw new DataPlaneException($"service addresses cannot be removed from lo: {e.Message}", e);
        }
    }

    public void Dispose()
    {
        lock (_gate)
            _present.Dispose();
    }

    internal static bool MayHaveAdded(InterfaceAddress address) => address is { Ifindex: Link.LoopbackIfindex, HasLifetime: true };

    /// <summary>Lets the next <see cref="Apply"/> remove addresses of an earlier process, unless it has leases for them.</summary>
    internal void Abandon(IEnumerable<IPAddress> addresses)
    {
        lock (_gate)
            _abandoned.UnionWith(addresses);
    }

    internal void Apply(IReadOnlyCollection<ServiceAddressLease> leases)
    {
        lock (_gate)
        {
            TimeSpan now = BootClock.Now;
            HashSet<IPAddress> wanted = [.. leases.Where(l => l.Until > now).Select(l => l.Address)];
            string? problem = null;
            foreach (IPAddress address in leases.Select(l => l.Address).Union(_inUse).Union(_abandoned).ToArray())
            {
                try
                {
                    if (wanted.Contains(address))
                    {
                        _present.Keep(Link.LoopbackIfindex, address, now);
                        _inUse.Add(address);
                    }
                    else
                    {
                        _present.Remove(Link.LoopbackIfindex, address);
                        _inUse.Remove(address);
                        _abandoned.Remove(address);
                    }
                }
                catch (BpfException e)
                {
                    problem = e.Message;
                }
            }

            _failure = problem;
        }
    }
}
