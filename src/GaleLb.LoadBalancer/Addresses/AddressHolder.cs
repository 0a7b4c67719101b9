using System.Collections.Immutable;
using System.Net;
using System.Security.Cryptography;
using GaleLb.Consensus;
using GaleLb.DataPlane;
using GaleLb.DataPlane.Addresses;
using GaleLb.Decisions.Leases;
using GaleLb.Decisions.Serving;
using GaleLb.LoadBalancer.Copies;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.Floating;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.Platform;
using GaleLb.Rpc.Client;
using GaleLb.State.Addresses;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using Grpc.Core;

namespace GaleLb.LoadBalancer.Addresses;

/// <summary>
/// Holds the service addresses that the log assigns to this replica: renews their leases through the leader, and passes them to the data
/// plane. Runs with failover = "arp", and for NAT source addresses alone with "bgp".
/// </summary>
/// <param name="configured">The failover_time of this replica's file.</param>
internal sealed class AddressHolder(
    IReplica replica, StateStore store, AddressLeader leader, LeaseHeartbeats heartbeats, PeerNetwork network, IServiceAddresses dataPlane,
    LatestFitness fitness, ICopyFlusher copies, FailoverTime configured, TimeProvider time, ILogger<AddressHolder> log)
    : PeriodicWork(configured.Interval, time, log, Work.Leases)
{
    /// <summary>Several times what another replica takes to announce an address once it has the lease.</summary>
    private static readonly TimeSpan HandOverTime = TimeSpan.FromMilliseconds(100);

    /// <summary>How much longer a stop waits for a handover that has begun, as on a busy machine.</summary>
    private static readonly TimeSpan HandOverExtension = TimeSpan.FromSeconds(2);

    private readonly TaskCompletionSource _released = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly HeldAddresses _held = new(replica.Self, BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(8)));
    private volatile bool _isStopping;
    private volatile bool _isHandingOver;
    private object? _seen;

    /// <summary>
    /// What the last request was about, if the leader answers the same one along with heartbeats. Otherwise, and when anything has changed,
    /// this replica calls it.
    /// </summary>
    private (MemberId Leader, bool Takes, object Assigned, PublicNetworks? Networks, object Offers)? _renewed;
    private long _renewedAt;
    private ClusterNetworks _networks = ClusterNetworks.None;
    private long? _handedOverAt;
    private ImmutableSortedDictionary<string, ServiceRecord>? _services;
    private ImmutableSortedDictionary<IpKey, AddressAssignment>? _assigned;
    private ImmutableArray<KeyValuePair<IpKey, IPAddress>> _addresses = [];
    private ImmutableArray<FloatingDefinition> _definitions = [];
    private HashSet<IPAddress> _floating = [];
    private bool _hasBeenReady;
    private IPAddress[] _logged = [];

    /// <summary>The leases that had not expired when they were last applied.</summary>
    private ServiceAddressLease[] _running = [];
    private bool _isApplied = true;

    /// <summary>The NAT source addresses of this replica that move. It opens connections only while it has them.</summary>
    public required SourceAddresses Sources { get; init; }

    /// <summary>Routers bring clients of all service addresses to each replica, so that only the NAT source addresses move.</summary>
    public required bool OnlySources { get; init; }

    /// <summary>
    /// Whether this replica only votes. It asks for no lease, but says when it last confirmed an earlier leader: after a failure, the next
    /// leader need not wait for leases of that one.
    /// </summary>
    public required bool IsWitness { get; init; }

    /// <inheritdoc cref="LeaseRequest.Machine"/>
    public required ulong MachineToken { get; init; }

    /// <summary>Null if this replica takes no floating addresses.</summary>
    public required FloatingHolder? Floating { get; init; }

    private FailoverTime Granted => store.State.FailoverTimes.Granted;

    /// <summary>The first answer comes with the second heartbeat.</summary>
    private TimeSpan HeartbeatTimeout => Granted.Interval * 3;

    /// <summary>
    /// How long an address that is given up waits for the last copies of its connections. Other leases are not renewed meanwhile.
    /// </summary>
    private TimeSpan FlushTimeout => Granted.ShortLease / 4;

    /// <summary>Begins a round at once whenever the log assigns addresses.</summary>
    public void WakeOnAssignments() => store.WhenChanged(() =>
    {
        // A new assignment takes effect at once.
        if (ReferenceEquals(_seen, store.State.Addresses))
            return;
        _seen = store.State.Addresses;
        Wake();
    });

    /// <summary>Hands all addresses over to other replicas, if there are some that can take them in time.</summary>
    public async Task HandOverAsync(TimeSpan timeout)
    {
        _isStopping = true;
        Wake();
        // Without a leader, nothing is recalled, and on_release runs when this process has gone.
        for (long since = Time.GetTimestamp(); Time.GetElapsedTime(since) < Floating?.ReleaseTime && replica.Status.LeaderContact;)
            await Task.Delay(Granted.Interval, Time);
        if (_hasBeenReady)
            await Task.WhenAny(_released.Task, Task.Delay(timeout, Time));
        if (_isHandingOver && replica.Status.LeaderContact)
            await Task.WhenAny(_released.Task, Task.Delay(HandOverExtension, Time));
        await DisposeAsync();
        if (_hasBeenReady)
            Apply(null);
    }

    /// <summary>Renews the leases once. Returns true if the next request is to follow at once.</summary>
    internal async Task<bool> RenewAsync(CancellationToken stop)
    {
        PublicNetworks? networks = dataPlane.ReadPublicNetworks(fitness.View.Networks.AreSeveral);
        _networks = networks is null ? ClusterNetworks.None : fitness.View.Networks.With([new(replica.Self, networks)]);
        ServingDecision decision = fitness.Decision;
        bool isReady = decision.Unready is null;
        bool isLeaving = _isStopping || (_hasBeenReady && decision.ReleasesAddresses);
        bool takes = !isLeaving && isReady && Sources.AreNamed(store.State);
        // Before, the state may lack addresses that an earlier process held. The kernel must not begin to answer for those.
        _hasBeenReady |= takes || IsWitness;
        if (!_hasBeenReady)
            return false;
        // If it could not be told last time, the kernel may still use what the next request returns.
        if (!_isApplied)
            Apply(_held);
        ReplicaStatus status = replica.Status;
        ImmutableSortedDictionary<string, FloatingOffer> offers = Floating?.Offer(isReady, _isStopping) ?? FloatingOffer.None;
        LeaseRequest request = _held.Ask(takes, status.Term, replica.SinceLeaderBefore(status.Term)) with
        {
            OnlySources = OnlySources,
            Machine = MachineToken,
            Networks = networks,
            Floating = offers,
            FailoverTime = configured,
        };
        object assigned = store.State.Addresses;
        bool isSame = _renewed == (status.Leader, takes, assigned, networks, offers) && _held.IsSettled && !_isStopping;
        // Before the request leaves: the lease counts from here.
        TimeSpan asked = dataPlane.LeaseClock;
        LeaseAnswer? answer = isSame && status.Role == RaftRole.Leader ? leader.AnswerAtOnce(request, leader.Now) : null;
        if (!isSame)
            heartbeats.Stop();
        else if (heartbeats.Take() is { } renewal)
            (answer, asked, _renewedAt) = (renewal.Answer, renewal.AskedAt, Time.GetTimestamp());
        else if (status.Role != RaftRole.Leader && Time.GetElapsedTime(_renewedAt) < HeartbeatTimeout)
            return false;

        if (answer is null)
        {
            TimeSpan called = leader.Now;
            answer = await AskAsync(status, request, stop);
            // On a busy machine, a quorum may answer later than that. What it confirmed before is enough for a shorter lease.
            if (answer is null && status.Role == RaftRole.Leader)
                answer = leader.AnswerAtOnce(request, called, Granted.Lease);
            bool isRepeated = answer is { Recalled.IsEmpty: true };
            _renewed = isRepeated ? (status.Leader, takes, assigned, networks, offers) : null;
            _renewedAt = Time.GetTimestamp();
            if (isRepeated)
                heartbeats.Ask(status.Leader, request with { Returned = [], SinceEarlierLeader = null });
        }

        if (answer is not null)
            _held.Answered(request, KeepSources(Floating?.AwaitPrograms(answer) ?? answer, isLeaving), asked);
        _isHandingOver |= _isStopping && !_held.IsSettled;
        // Nobody has an address from when it is given up here until its new holder announces it.
        if (!_held.IsSettled)
            await Task.WhenAny(copies.FlushAsync(), Task.Delay(FlushTimeout, Time, stop));
        // Before the next request, which returns what is not used any more.
        Apply(_held);
        if (!request.TakesAddresses && _isStopping && IsHandedOver(answer))
            _released.TrySetResult();
        // Returned addresses are free when the leader knows. New ones were assigned while it answered.
        return answer is not null && (!_held.IsSettled || !ReferenceEquals(store.State.Addresses, assigned));
    }

    /// <summary>
    /// Keeps this replica's own source addresses until others have its service addresses: clients' packets come here until then, and it
    /// opens no connections without them. The time counts from when the leader recalls them and the log names the next holders.
    /// </summary>
    private LeaseAnswer KeepSources(LeaseAnswer answer, bool isLeaving)
    {
        bool IsOwnSource(AddressEpoch address) =>
            store.State.Addresses.GetValueOrDefault(IpKey.Of(address.Address))?.Home == replica.Self;
        bool isWaiting = answer.Recalled.IsEmpty
            ? isLeaving || store.State.DrainedMembers.Contains(replica.Self)
            : !answer.Recalled.All(IsOwnSource) || AwaitsNextHolder();
        if (!_held.IsSettled || isWaiting)
            _handedOverAt = Time.GetTimestamp();
        return _handedOverAt is { } at && Time.GetElapsedTime(at) < HandOverTime
            ? answer with { Recalled = answer.Recalled.RemoveAll(IsOwnSource) }
            : answer;
    }

    /// <summary>Returns the address of the replica that holds a service address, if this one has no link to its network.</summary>
    private IPAddress? FindRelay(AddressAssignment? assigned)
    {
        if (assigned is not { IsSource: false } || assigned.Holder == replica.Self || _networks.Serves(replica.Self, assigned.Address))
            return null;
        return IPEndPoint.TryParse(replica.Status.Membership.Find(assigned.Holder)?.Address ?? "", out IPEndPoint? at) ? at.Address : null;
    }

    /// <summary>Whether the log still names this replica for a service address that it has given up.</summary>
    private bool AwaitsNextHolder() => !OnlySources && replica.Status.DiskFailure is null
        && store.State.Addresses.Any(a => !a.Value.IsSource && a.Value.Holder == replica.Self && _held.Until(a.Key) is null);

    /// <summary>Others have all addresses, or there are no others. One that is busy or has just started may take them soon.</summary>
    private bool IsHandedOver(LeaseAnswer? answer) => _held.IsEmpty
        ? _held.IsSettled && store.State.Addresses.Values.All(a => a.Holder != replica.Self)
        : answer is { Recalled.IsEmpty: true } && replica.Status.Membership.Members.Length == 1;

    protected override async ValueTask RoundAsync(CancellationToken stop)
    {
        while (await RenewAsync(stop))
        {
        }
    }

    private async Task<LeaseAnswer?> AskAsync(ReplicaStatus status, LeaseRequest request, CancellationToken stop)
    {
        try
        {
            if (status.Role == RaftRole.Leader)
            {
                using TimeLimit timeout = new(Granted.AnswerTimeout, Time, stop);
                return await leader.AnswerAsync(request, timeout.Token);
            }

            return network.Link(status.Leader) is { } link
                ? LeaseCodec.Read(await Time.CallAsync(
                    Granted.AnswerTimeout,
                    ended => link.UrgentClient.LeaseAddressesAsync(
                        LeaseCodec.Write(request), network.CallerHeader, cancellationToken: ended),
                    stop))
                : null;
        }
        catch (Exception error) when (error is RpcException or ObjectDisposedException or OperationCanceledException
            && !stop.IsCancellationRequested)
        {
            // The next request goes to whoever leads then. The present leases run on.
            return null;
        }
    }

    /// <param name="held">Null: this replica uses none any more.</param>
    private void Apply(HeldAddresses? held)
    {
        State.ClusterState state = store.State;
        if (!ReferenceEquals(state.Services, _services) || !ReferenceEquals(state.Addresses, _assigned) || state.Floating != _definitions)
        {
            (_services, _assigned, _definitions) = (state.Services, state.Addresses, state.Floating);
            _floating = [.. ServiceAddresses.Floating(state)];
            // Until a replica has passed its checks, a floating address is not fenced: keepalived may still serve it.
            IEnumerable<IpKey> unassigned = _floating.Select(IpKey.Of).Except(state.Addresses.Keys);
            _addresses = [.. OnlySources ? ServiceAddresses.Sources(state) : ServiceAddresses.Moving(state).RemoveRange(unassigned)];
        }

        ServiceAddressLease[] leases = new ServiceAddressLease[_addresses.Length];
        for (int i = 0; i < leases.Length; i++)
        {
            (IpKey key, IPAddress address) = _addresses[i];
            AddressAssignment? assigned = state.Addresses.GetValueOrDefault(key);
            TimeSpan until = held?.Until(key) is { } granted && MayUse(address) ? granted : TimeSpan.Zero;
            leases[i] = new ServiceAddressLease(address, until, assigned is { IsSource: true }, assigned?.Epoch.Value ?? 0)
            {
                Relay = FindRelay(assigned),
                IsFloating = _floating.Contains(address),
            };
        }

        _isApplied = false;
        LogAddedAgain(dataPlane.HoldAddresses(leases));
        _isApplied = true;
        LogExpired(leases);
        if (_floating.Count > 0)
            Floating?.Hold(FindFloating(leases));
        IPAddress[] used = [.. leases.Where(l => l.Until > TimeSpan.Zero).Select(l => l.Address)];
        if (used.SequenceEqual(_logged))
            return;
        _logged = used;
        Log.LogInformation(
            "{Kind} addresses on this replica: {Addresses}", OnlySources ? "Source" : "Service",
            used.Length == 0 ? "none" : string.Join(", ", (object[])used));
    }

    private bool MayUse(IPAddress address) =>
        !_floating.Contains(address) || _logged.Contains(address) || Floating?.MayBegin(address) == true;

    /// <summary>The epochs are those of the leases, which can be ahead of the state. An address can be kept beyond its lease.</summary>
    private Dictionary<IPAddress, HeldAddress> FindFloating(ServiceAddressLease[] leases)
    {
        HashSet<IPAddress> applied = [.. leases.Where(l => l.IsFloating && l.Until > TimeSpan.Zero).Select(l => l.Address)];
        ImmutableArray<IPAddress> inUse = dataPlane.HeldAddresses;
        TimeSpan now = dataPlane.LeaseClock;
        return _held.All.Where(one => applied.Contains(one.Address.Address)).ToDictionary(
            one => one.Address.Address,
            one => one.Until < now && inUse.Contains(one.Address.Address) ? one with { Until = now + Granted.Lease } : one);
    }

    private void LogAddedAgain(ImmutableArray<IPAddress> addresses)
    {
        if (addresses.IsEmpty)
            return;
        bool hasPrograms = addresses.Any(address => store.State.FindFloating(address) is { HasPrograms: true });
        Log.LogWarning(
            "{Addresses} had to be added to the interface again, as after a restart of the network{Programs}", string.Join(", ", addresses),
            hasPrograms ? ". on_hold does not run again, so routes that it has added may be missing" : "");
    }

    private void LogExpired(ServiceAddressLease[] next)
    {
        TimeSpan now = dataPlane.LeaseClock;
        if (Array.FindAll(_running, lease => lease.Until <= now) is { Length: > 0 } expired)
        {
            Log.LogWarning(
                "The lease of {Addresses} has expired: no leader with a quorum renewed it in time, or this process was held up",
                string.Join(", ", expired.Select(lease => lease.Address)));
        }
        _running = Array.FindAll(next, lease => lease.Until > now);
    }
}
