using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Maps;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Netlink;

namespace GaleLb.DataPlane.Addresses;

/// <summary>
/// Puts the leases of addresses into effect: writes them for the packet programs, keeps held addresses on their interface, and announces
/// them. Service addresses are on a public interface, NAT source addresses on the private one. The addresses on the interface have a
/// lifetime, so that a killed process leaves none behind. On a shared machine they are on no interface, and the packet programs answer
/// for them. Thread-safe.
/// </summary>
internal sealed partial class MovingAddresses : IDisposable
{
    /// <summary>
    /// How long a replica that has handed an address over still opens connections for it: much longer than the new holder takes to announce
    /// it. Neighbours send packets here until then.
    /// </summary>
    private static readonly TimeSpan HandOverTime = TimeSpan.FromSeconds(1);

    private sealed class Held(TimeSpan now, Segment segment)
    {
        public Segment Segment { get; } = segment;

        public AnnouncementSchedule Announcements { get; set; } = new(now);

        public bool WasOnInterface { get; set; }
    }

    private readonly Lock _gate = new();
    private readonly KernelMaps _maps;
    private readonly List<Segment> _segments = [];
    private readonly ImmutableArray<Segment> _public;
    private readonly Segment _private;
    private readonly GaleLeaseFlag _flags;
    private readonly bool _expectsCopies;
    private readonly ResetPause _resets;
    private readonly Dictionary<GaleAddress, Held> _held = [];

    /// <summary>What is in the map, but for claims.</summary>
    private readonly Dictionary<GaleAddress, GaleLease> _written = [];
    private readonly Dictionary<GaleAddress, ulong> _epochs = [];
    private readonly ImmutableArray<IPAddress>.Builder _addedAgain = ImmutableArray.CreateBuilder<IPAddress>();
    private readonly NetlinkSocket _requests = NetlinkSocket.Open();
    private readonly TemporaryAddresses _addresses;
    private readonly TimeSpan _lifetime;
    private ImmutableHashSet<IPAddress> _known;

    /// <summary>The addresses that were applied last; null before the first time.</summary>
    private IPAddress[]? _last;
    private ImmutableArray<GaleAddress> _lastKeys;
    private bool _hasApplied;
    private volatile bool _isShared;
    private volatile string? _failure;

    /// <param name="network">Without the addresses that move.</param>
    /// <param name="flags">Of all leases.</param>
    /// <param name="expectsCopies">Other replicas copy their connections to this one.</param>
    /// <param name="extension">Prolongs the lifetime of the addresses, for longer leases.</param>
    /// <exception cref="BpfException">The kernel refused.</exception>
    public MovingAddresses(
        KernelMaps maps, NetworkSnapshot network, ImmutableArray<Link> publicLinks, Link privateLink, GaleLeaseFlag flags,
        bool expectsCopies, ResetPause resets, TimeSpan extension)
    {
        (_maps, _flags, _expectsCopies, _resets) = (maps, flags, expectsCopies, resets);
        _lifetime = InterfaceAddress.MovingLifetime + extension;
        _addresses = new TemporaryAddresses(_lifetime);
        try
        {
            foreach (Link link in publicLinks)
                _segments.Add(new Segment(link, network, isWatched: !flags.HasFlag(GaleLeaseFlag.Routed)));
            _public = [.. _segments];
            _segments.Add(_private = new Segment(privateLink, network, isWatched: expectsCopies));
            ReadRoutes();
            UpdateNetworks(BootClock.Now);
        }
        catch
        {
            Dispose();
            throw;
        }

        // An earlier process may have held addresses, and its leases may still run.
        foreach (GaleAddress address in maps.AddressLeases.Keys<GaleAddress>())
        {
            if (maps.AddressLeases.TryLookUp(address, out GaleLease lease))
                _written[address] = lease;
        }

        _known = [.. _written.Keys.Select(a => a.ToIPAddress())];
    }

    /// <summary>All service addresses that move, wherever they are. None of them is this machine's own.</summary>
    public ImmutableHashSet<IPAddress> Known => Volatile.Read(ref _known);

    /// <summary>
    /// The NAT source addresses that this replica has a lease for. One that it only keeps may have another holder, whose flows are the
    /// valid ones.
    /// </summary>
    public ImmutableHashSet<GaleAddress> Sources
    {
        get
        {
            ulong now = (ulong)BootClock.Now.Ticks * 100;
            lock (_gate)
                return [.. _held.Keys.Where(a => _written[a].Flags.HasFlag(GaleLeaseFlag.Source) && _written[a].UntilNs >= now)];
        }
    }

    /// <summary>The NAT source addresses of all replicas. Until leases are applied, those that an earlier process knew.</summary>
    public ImmutableHashSet<GaleAddress> AllSources
    {
        get
        {
            lock (_gate)
                return [.. _written.Where(a => a.Value.Flags.HasFlag(GaleLeaseFlag.Source)).Select(a => a.Key)];
        }
    }

    /// <summary>All addresses that move, each with the interface at which this replica would hold it, if that exists.</summary>
    public ImmutableArray<NeighbourKey> Interfaces
    {
        get
        {
            lock (_gate)
                return [.. _written.SelectMany(a => PlaceOf(a.Key.ToIPAddress(), a.Value))];
        }
    }

    /// <summary>Those that this replica uses now.</summary>
    public ImmutableArray<IPAddress> InUse
    {
        get
        {
            lock (_gate)
                return [.. _held.Keys.Select(a => a.ToIPAddress())];
        }
    }

    /// <summary>
    /// Whether clients can reach any public interface, as far as this machine knows. If routers bring them here, the way to the nodes
    /// counts too: without it, this replica loses only its source addresses.
    /// </summary>
    public bool HasCarrier
    {
        get
        {
            lock (_gate)
                return _public.Any(s => s.HasLink(_requests)) && (!_flags.HasFlag(GaleLeaseFlag.Routed) || _private.HasLink(_requests));
        }
    }

    /// <summary>Why an address could not be added or announced; null if that worked the last time.</summary>
    public string? Failure => _failure;

    /// <summary>Other machines that have lately answered for addresses of this replica.</summary>
    public ImmutableArray<AddressConflict> Conflicts => [.. _segments.SelectMany(segment => segment.Watch?.Conflicts ?? [])];

    /// <summary>Uses the present MAC addresses and permanent addresses of the interfaces from now on.</summary>
    /// <param name="network">Without the addresses that move.</param>
    public void SetNetwork(NetworkSnapshot network)
    {
        foreach (Segment segment in _segments)
            segment.SetNetwork(network);
        _hasNetworkChanged = true;
    }

    /// <summary>Removes the addresses from the interfaces, also those of an earlier process, or puts the held ones there again.</summary>
    /// <exception cref="BpfException">The kernel refused.</exception>
    public void ShareMachine(bool isShared)
    {
        lock (_gate)
        {
            TimeSpan now = BootClock.Now;
            _isShared = isShared;
            foreach (NeighbourKey moving in Interfaces.Where(one => isShared && !Floats(one.Address)))
                _addresses.Remove(moving.Ifindex, moving.Address);
            foreach ((GaleAddress address, Held mine) in _held)
            {
                mine.WasOnInterface = false;
                // The kernel may still have a neighbour entry for a former holder.
                if (isShared)
                    mine.Announcements = new AnnouncementSchedule(now);
                else
                    Keep(mine, address.ToIPAddress(), now);
            }
        }
    }

    /// <summary>Whether a service address is the NAT source of its connections to nodes on this machine.</summary>
    public bool IsLocalSource(IPAddress address)
    {
        bool needsOne = _isShared && !_expectsCopies;
        return needsOne && SegmentOf(address, isSource: false).Ifindex == _private.Ifindex
            && _private.Own.Any(own => own.HasInSubnet(address));
    }

    /// <inheritdoc cref="IServiceAddresses.ExpectCopies"/>
    public void ExpectCopies() => ExpectCopies(BootClock.Now);

    /// <summary>Applies the leases of all service addresses that move. Called often, also if nothing has changed.</summary>
    /// <returns>The held addresses that were missing on their interface.</returns>
    public ImmutableArray<IPAddress> Apply(IReadOnlyList<ServiceAddressLease> leases)
    {
        lock (_gate)
        {
            TimeSpan now = BootClock.Now;
            string? problem = null;
            if (_flags.HasFlag(GaleLeaseFlag.Keep))
                _maps.KeepUntil.Update(0u, (ulong)(now + _lifetime).Ticks * 100);
            bool isOther = !AreLast(leases);
            ImmutableArray<GaleAddress> keys = isOther ? [.. leases.Select(l => GaleAddress.From(l.Address))] : _lastKeys;
            if (isOther)
            {
                _last = null; // until all is done
                Volatile.Write(ref _known, Known.Union(leases.Select(l => l.Address)));
                foreach (GaleAddress gone in _written.Keys.Except(keys).ToArray())
                {
                    string? refusal = Release(gone);
                    problem ??= refusal;
                    _maps.AddressLeases.Delete(gone);
                    _written.Remove(gone);
                }
            }

            // Without its source address, this replica refuses new connections. So that one is taken first and given up last.
            foreach (bool isFirst in (ReadOnlySpan<bool>)[true, false])
            {
                for (int i = 0; i < keys.Length; i++)
                {
                    if ((leases[i].IsSource == leases[i].Until > TimeSpan.Zero) != isFirst)
                        continue;
                    string? refusal = Apply(keys[i], leases[i], now);
                    problem ??= refusal;
                }
            }

            // A replica has failed or is back, and routers notice that at about the same time.
            bool haveMoved = false;
            foreach (ServiceAddressLease lease in _flags.HasFlag(GaleLeaseFlag.Routed) ? leases : [])
            {
                GaleAddress address = GaleAddress.From(lease.Address);
                haveMoved |= _epochs.TryGetValue(address, out ulong epoch) && epoch != lease.Epoch;
                _epochs[address] = lease.Epoch;
            }

            // The programs expect copies from the start. The first leases are applied when this replica has them.
            if (haveMoved || !_hasApplied)
                ExpectCopies(now);
            if (!_hasApplied)
                _maps.SetFlag(GaleConfigFlag.Released, on: false);
            _hasApplied = true;
            if (isOther)
            {
                _maps.SetFlag(GaleConfigFlag.Leases, !keys.IsEmpty);
                _last = [.. leases.Select(l => l.Address)];
                _lastKeys = keys;
                Volatile.Write(ref _known, [.. _last]);
            }

            _resets.EndIfDue(now);
            UpdateRelayFlag();
            foreach (Segment segment in _segments)
            {
                string? unasked = segment.RunWatch(now);
                problem ??= unasked;
            }

            _failure = problem;
            return _addedAgain.DrainToImmutable();
        }
    }

    /// <summary>
    /// Removes all addresses at a clean stop, also those of an earlier process, and leaves them to the kernel until leases are applied
    /// again. Another program can then have them.
    /// </summary>
    /// <param name="answersForLoopback">The kernel answers ARP requests for addresses on the loopback interface.</param>
    /// <exception cref="BpfException">The kernel refused. The remaining addresses stay fenced.</exception>
    public void ReleaseAll(bool answersForLoopback)
    {
        const GaleLeaseFlag Kept = GaleLeaseFlag.Source | GaleLeaseFlag.Routed | GaleLeaseFlag.Relayed;
        lock (_gate)
        {
            _held.Clear();
            foreach (NeighbourKey moving in Interfaces)
                _addresses.Remove(moving.Ifindex, moving.Address);
            ILookup<IPAddress, int> present = NetworkSnapshot.Read(_requests).Addresses.ToLookup(a => a.Address, a => a.Ifindex);
            _maps.SetFlag(GaleConfigFlag.Released, _written.Count > 0);
            foreach ((GaleAddress address, GaleLease lease) in _written)
            {
                GaleLeaseFlag flags = (lease.Flags & Kept) | GaleLeaseFlag.Released;
                // During a restart, the node on this machine must neither attract clients nor take those of other nodes.
                if (present[address.ToIPAddress()].Distinct().ToArray() is [Link.LoopbackIfindex])
                    flags |= GaleLeaseFlag.OnLoopback | (address.IsIPv4 && answersForLoopback ? GaleLeaseFlag.Hidden : GaleLeaseFlag.None);
                _maps.AddressLeases.Update(address, lease with { UntilNs = 0, Flags = flags });
            }
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            foreach (Segment segment in _segments)
                segment.Dispose();
            _addresses.Dispose();
            _requests.Dispose();
        }
    }

    /// <summary>Returns what went wrong, or null.</summary>
    private string? Apply(GaleAddress address, ServiceAddressLease lease, TimeSpan now)
    {
        bool isHeld = lease.Until > TimeSpan.Zero;
        ulong claimedNs = isHeld && _maps.AddressLeases.TryLookUp(address, out GaleLease present) ? ClaimOf(present) : 0;
        bool isClaimed = claimedNs != 0;
        Segment segment = SegmentOf(lease.Address, lease.IsSource);
        GaleLease next = ToMapValue(address, lease, now) with { Ifindex = HasSeveral && !lease.IsSource ? (uint)segment.Ifindex : 0 };

        // A renewed lease forgets the claim. One that is over keeps it, since that ends the use of the address.
        if (!_written.TryGetValue(address, out GaleLease before) || before != next)
        {
            _maps.AddressLeases.Update(address, isClaimed && before.UntilNs == next.UntilNs ? next with { ClaimedNs = claimedNs } : next);
            _written[address] = next;
        }

        bool keepsAfterExpiry = _flags.HasFlag(GaleLeaseFlag.Keep) && !isClaimed;
        if (!isHeld || (now > lease.Until && !keepsAfterExpiry))
            return lease.IsFloating ? ReleaseFloating(address, lease, segment, now) : Release(address);
        if (_held.TryGetValue(address, out Held? elsewhere) && elsewhere.Segment != segment && Release(address) is { } refusal)
            return refusal;
        if (!_held.TryGetValue(address, out Held? mine))
        {
            _held[address] = mine = new Held(now, segment);
            ExpectCopies(now);
        }

        segment.Watch?.History.Hold(lease.Address, lease.Until, now);
        // This replica may be cut off, and others open connections meanwhile.
        if (now > lease.Until)
            ExpectCopies(now);
        try
        {
            if (!_isShared || lease.IsFloating)
                Keep(mine, lease.Address, now);
            // Without a lease, a source address may be another replica's, which has not been heard here yet.
            if ((now <= lease.Until || !lease.IsSource) && mine.Announcements.IsDue(now, isClaimed))
                segment.Announce(lease.Address);
            return null;
        }
        catch (BpfException e)
        {
            return e.Message;
        }
    }

    private GaleLease ToMapValue(GaleAddress address, ServiceAddressLease lease, TimeSpan now)
    {
        if (lease.IsFloating)
            return new GaleLease { UntilNs = (ulong)lease.Until.Ticks * 100, Flags = _flags | GaleLeaseFlag.Floating };
        GaleLeaseFlag flags = _flags | (lease.IsSource ? GaleLeaseFlag.Source : GaleLeaseFlag.None);
        if (lease.Until > TimeSpan.Zero)
        {
            flags |= IsLocalSource(lease.Address) ? GaleLeaseFlag.LocalSource : GaleLeaseFlag.None;
            return new GaleLease { UntilNs = (ulong)lease.Until.Ticks * 100, Flags = flags };
        }

        // The new holder can continue connections only if they are copied.
        if (lease.IsSource || !_expectsCopies)
            return new GaleLease { Flags = flags };
        if (lease.Relay is { } holder && FindRelay(holder, now) is > 0 and ulong mac)
            return new GaleLease { ClaimedNs = mac, Flags = GaleLeaseFlag.Relayed };
        if (!_written.TryGetValue(address, out GaleLease last) || last.UntilNs <= (ulong)now.Ticks * 100)
            return new GaleLease { Flags = flags };
        return last.Flags == GaleLeaseFlag.Leaving
            ? last
            : new GaleLease { UntilNs = (ulong)(now + HandOverTime).Ticks * 100, Flags = GaleLeaseFlag.Leaving };
    }

    private static ulong ClaimOf(GaleLease lease) => lease.Flags.HasFlag(GaleLeaseFlag.Relayed) ? 0 : lease.ClaimedNs;

    /// <summary>Whether the leases are for the same addresses as last time, as usual.</summary>
    private bool AreLast(IReadOnlyList<ServiceAddressLease> leases)
    {
        if (_last is null || _last.Length != leases.Count)
            return false;
        for (int i = 0; i < _last.Length; i++)
        {
            if (!_last[i].Equals(leases[i].Address))
                return false;
        }

        return true;
    }

    private NeighbourKey[] PlaceOf(IPAddress address, GaleLease lease) =>
        SegmentOf(address, lease.Flags.HasFlag(GaleLeaseFlag.Source)) is { Exists: true } segment ? [new(segment.Ifindex, address)] : [];

    private void ExpectCopies(TimeSpan now)
    {
        if (_expectsCopies)
            _resets.Begin(now);
    }

    private void Keep(Held mine, IPAddress address, TimeSpan now)
    {
        Segment segment = mine.Segment;
        if (HasSeveral && address.AddressFamily == AddressFamily.InterNetwork && segment != _private)
            segment.KeepRoutes(_requests);
        if (_addresses.Keep(segment.Ifindex, address, now) == KeptAddress.Added && mine.WasOnInterface)
            _addedAgain.Add(address);
        mine.WasOnInterface = true;
    }

    /// <summary>Removes an address from the interface if this process has put it there.</summary>
    private string? Release(GaleAddress address)
    {
        if (!_held.Remove(address, out Held? mine))
            return null;
        mine.Segment.Watch?.History.Release(address.ToIPAddress());
        return Remove(mine.Segment, address.ToIPAddress());
    }
}
