using System.Collections.Immutable;
using System.Net;
using GaleLb.State;
using GaleLb.State.Addresses;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Nodes;

namespace GaleLb.Decisions.Leases;

/// <summary>
/// The leader's side of address leases: grants them to the replicas that the log names, and assigns an address to another replica once
/// nobody can have a lease for it. Volatile. Not thread-safe. <c>now</c> is the leader's monotonic clock.
/// </summary>
/// <remarks>
/// No two replicas hold an address at the same time while the rates of their clocks differ by at most 10 %, because
/// <list type="bullet">
/// <item>a lease counts from the moment when its holder asked, or from an earlier one at which a quorum confirmed the leader that grants
/// it. So the leader of that moment grants it;</item>
/// <item>the leader reassigns an address only <see cref="FailoverTimes.InForce"/> after its last grant and after the last one that an
/// earlier leader can have given, and grants nothing more in the epoch that it ends;</item>
/// <item>a decision of another term than its entry has no effect (<see cref="AssignAddress.Term"/>).</item>
/// </list>
/// </remarks>
public sealed partial class AddressLeases
{
    /// <summary>How long the first assignment waits for replicas that have not asked yet, so that the addresses are spread.</summary>
    private static readonly TimeSpan GatheringMax = TimeSpan.FromSeconds(3);

    private readonly SortedDictionary<MemberId, (TimeSpan At, bool Takes, bool OnlySources)> _asked = [];
    private readonly Dictionary<IpKey, Grant> _granted = [];
    private readonly NodeLosses _losses = new();

    /// <summary>
    /// Epochs in which nothing is granted any more, because their holder returned the address or another one is to get it.
    /// </summary>
    private readonly Dictionary<IpKey, (LogIndex Epoch, AssignmentReason Reason)> _closed = [];

    /// <summary>When each replica last confirmed an earlier leader.</summary>
    private readonly Dictionary<MemberId, TimeSpan> _earlierLeaderAt = [];

    /// <summary>When this leader first saw the present assignment of each address.</summary>
    private readonly Dictionary<IpKey, (LogIndex Epoch, TimeSpan At)> _seen = [];

    /// <summary>
    /// Returned service addresses whose clients may still come to the former holder. The next one has announced an address when it asks
    /// again after its first lease.
    /// </summary>
    private readonly Dictionary<IpKey, (MemberId From, bool IsGranted)> _inTransit = [];

    /// <summary>
    /// Replicas without their NAT source addresses. They cannot open connections, so service addresses are of no use to them.
    /// </summary>
    private HashSet<MemberId> _withoutSource = [];

    /// <summary>All addresses that move, as of these parts of the state.</summary>
    private ImmutableSortedDictionary<IpKey, IPAddress> _addresses = ImmutableSortedDictionary<IpKey, IPAddress>.Empty;
    private ILookup<IpKey, string> _servicesAt = ServiceAddresses.ServicesAt(ClusterState.Empty);
    private object? _servicesOf, _addressesOf;
    private ImmutableArray<MemberId> _drained = [];
    private bool _needsSourcesAtHome;
    private Term? _term;
    private TimeSpan _leadsSince;

    /// <summary>No lease of an earlier leader counts from a later moment.</summary>
    private TimeSpan _earlierGrantsAt;

    /// <summary>When the last request was answered, and when the first one was after a pause.</summary>
    private TimeSpan _answeredAt, _answersSince;

    /// <summary>The last term in which this replica granted leases; null before the first.</summary>
    public Term? Term => _term;

    /// <summary>How well each replica serves clients. It decides only which replica gets an address, never when a lease is over.</summary>
    public required Func<MemberId, ReplicaFitness> FitnessOf { get; init; }

    /// <summary>Begins to grant leases. Called once this replica is the leader, or later.</summary>
    public void BecomeLeader(Term term, TimeSpan now)
    {
        _asked.Clear();
        _configured.Clear();
        _machines.Clear();
        _offers.Clear();
        _canWrite = false;
        _granted.Clear();
        _closed.Clear();
        _earlierLeaderAt.Clear();
        _seen.Clear();
        _inTransit.Clear();
        _losses.Clear();
        _addressesOf = null;
        _term = term;
        _leadsSince = now;
        (_earlierGrantsAt, _earlierWait) = (now, FailoverTime.Longest.Wait);
        _answeredAt = _answersSince = now;
    }

    /// <summary>
    /// Answers a request; null if this replica does not lead in <paramref name="term"/>, or has answered a later request of the same
    /// replica.
    /// </summary>
    /// <param name="term">
    /// The term in which a quorum has confirmed this leader. The leases count from then, or from when their holder asked.
    /// </param>
    /// <param name="state">Has all that was committed before this term.</param>
    /// <param name="now">When the request arrived, or later.</param>
    public LeaseAnswer? Answer(Term term, ClusterState state, LeaseRequest request, TimeSpan now)
    {
        if (_term != term || (_asked.TryGetValue(request.From, out (TimeSpan At, bool Takes, bool OnlySources) last) && last.At > now))
            return null;
        _asked[request.From] = (now, request.TakesAddresses, request.OnlySources);
        _configured[request.From] = request.FailoverTime;
        _machines[request.From] = request.Machine;
        _offers[request.From] = request.Floating;
        FollowNetworks(request, now);
        // A replica may have asked one interval before the last answer, so a shorter pause than Silence can make it look silent.
        if (now > _answeredAt + Silence - _times.Granted.Interval)
            _answersSince = now;
        if (now > _answeredAt)
            _answeredAt = now;
        if (request.Term == term && request.SinceEarlierLeader is { } since && !MayBeCopy(state, request))
            _earlierLeaderAt[request.From] = now - new TimeSpan(since.Ticks * 10 / 11);
        foreach (AddressEpoch returned in request.Returned)
            Return(state, request, returned);
        Follow(state, now);
        ImmutableArray<AddressEpoch>.Builder granted = ImmutableArray.CreateBuilder<AddressEpoch>();
        ImmutableArray<AddressEpoch>.Builder recalled = ImmutableArray.CreateBuilder<AddressEpoch>();
        bool isLeaving = IsLeaving(request, isSource: false, now), sourcesLeave = IsLeaving(request, isSource: true, now);
        bool ownSourcesLeave = sourcesLeave && !NeedsOwnSources(state, request);
        if (IsUselessForSources(request.From, now))
            sourcesLeave = ownSourcesLeave = true;
        foreach ((IpKey key, AddressAssignment assigned) in state.Addresses)
        {
            bool acceptsAddress = assigned.IsSource || !request.OnlySources;
            if (assigned.Holder != request.From || IsClosed(key, assigned.Epoch) || !acceptsAddress)
                continue;
            if (IsOfAnotherMachine(key, assigned, request, now))
                continue;
            AddressEpoch held = new(assigned.Address, assigned.Epoch);
            granted.Add(held);
            _granted[key] = new Grant(request.From, request.Instance, request.Machine, now);
            if (_inTransit.Remove(key, out (MemberId From, bool IsGranted) transit) && !transit.IsGranted)
                _inTransit[key] = transit with { IsGranted = true };
            bool leavesAsSource = assigned.Home == request.From ? ownSourcesLeave : sourcesLeave;
            if (_networks.AreSeveral && !assigned.IsSource)
                isLeaving = GivesWay(request, assigned.Address, now);
            bool leaves = assigned.IsSource ? leavesAsSource : isLeaving;
            bool isRecalled = _floatingAt.TryGetValue(key, out FloatingDefinition? floating)
                ? ChoiceFor(state, floating, now).To != request.From
                : IsWanted(assigned, now) || leaves;
            if (isRecalled)
                recalled.Add(held);
        }

        return new LeaseAnswer(granted.ToImmutable(), recalled.ToImmutable()) { Duration = _times.Granted.Lease };
    }

    /// <summary>The assignments to propose now. Repeated until they are in the state.</summary>
    /// <param name="members">
    /// Read only if an address may be free. The first assignments wait for voters that have not asked yet.
    /// </param>
    public ImmutableArray<AssignAddress> Decide(ClusterState state, Func<Membership> members, TimeSpan now)
    {
        // Below the floor, this would end the epochs of addresses whose next assignment cannot be committed yet.
        if (_term is not { } term || state.IsBelowFloor || _asked.Count == 0)
            return [];
        Follow(state, now);
        if (AreAllGranted(now))
            return NameMachines(state, term);
        Membership membership = members();
        FollowEarlierLeaders(membership);
        ImmutableArray<AssignAddress>.Builder decided = ImmutableArray.CreateBuilder<AssignAddress>();
        Dictionary<MemberId, int> load = Load(state);
        foreach ((IpKey key, IPAddress address) in _addresses)
        {
            AddressAssignment? present = state.Addresses.GetValueOrDefault(key);
            bool isDue = present is null ? HaveAllAsked(membership.Voters, now) : HasHadTime(key, present, now);
            if (!isDue || !IsFree(key, now))
                continue;
            AssignmentReason reason = ReasonToAssign(key, present);
            bool floats = _floatingAt.ContainsKey(key);
            MemberId? chosen = floats ? ChooseFloatingHolder(state, key, present, now) : ChooseHolder(key, present, load, now);
            if (chosen is not { } to || (to.IsNone && !floats))
                continue;
            // Only the replica that an operator has named keeps a floating address against failback.
            if (floats && present is { Next.IsNone: false })
                reason = to == present.Next ? AssignmentReason.Moved : AssignmentReason.HandedOver;
            if (present is not null)
                _closed[key] = (present.Epoch, reason);
            load[to] = load.GetValueOrDefault(to) + 1;
            decided.Add(new AssignAddress(address, present?.Epoch ?? LogIndex.Zero, to, reason, term, _machines.GetValueOrDefault(to)));
        }

        return decided.ToImmutable();
    }

    /// <summary>Whether a lease that this leader has granted for an address may still last.</summary>
    public bool IsLeased(IPAddress address, TimeSpan now) => _granted.ContainsKey(IpKey.Of(address)) && !IsFree(IpKey.Of(address), now);

    /// <summary>Records what a replica has found when its clients got no answers. Returns whether it has lost its nodes.</summary>
    public bool Compared(MemberId holder, ReachComparison comparison, TimeSpan now) => _losses.Add(holder, comparison, now);

    /// <summary>
    /// The moves to propose now, of service addresses that another replica serves better than their holder. A holder gives an address up
    /// only when such a move is committed. An address would then be down until its next assignment is committed too, so nothing moves
    /// unless a quorum can write.
    /// </summary>
    public ImmutableArray<MoveAddress> FindBetterHolders(ClusterState state, Func<Membership> members, TimeSpan now)
    {
        bool isAnyImpaired = _asked.Keys.Any(m => Fitness(m).IsImpaired);
        if (!isAnyImpaired && state.Floating.IsEmpty)
            return [];
        Membership membership = members();
        _canWrite = membership.Voters.Count(v => Fitness(v).IsCurrent) >= membership.Quorum;
        if (!_canWrite || !isAnyImpaired)
            return [];
        Follow(state, now);
        Dictionary<MemberId, int> load = Load(state);
        ImmutableArray<MoveAddress>.Builder moves = ImmutableArray.CreateBuilder<MoveAddress>();
        foreach ((IpKey key, AddressAssignment assigned) in state.Addresses)
        {
            if (!_servicesAt.Contains(key) || IsWanted(assigned, now) || IsClosed(key, assigned.Epoch))
                continue;
            MemberId[] better =
            [
                .. Takers(assigned.Holder, isSource: false, now, assigned.Address)
                    .Where(m => IsBetter(m, assigned.Holder, key, isSource: false)),
            ];
            if (Fittest(better, key, assigned, load) is not { } to)
                continue;
            load[to] = load.GetValueOrDefault(to) + 1;
            moves.Add(new MoveAddress(assigned.Address, to));
        }

        return moves.ToImmutable();
    }

    /// <summary>
    /// Shortens the wait for leases of earlier leaders. Those needed a quorum for each grant, so nobody asked for one later than the
    /// last moment at which any member of a present quorum confirmed such a leader.
    /// </summary>
    private void FollowEarlierLeaders(Membership members)
    {
        TimeSpan[] times = [.. members.Voters.Where(_earlierLeaderAt.ContainsKey).Select(v => _earlierLeaderAt[v]).Order()];
        int quorum = members.Quorum;
        if (times.Length >= quorum && times[quorum - 1] < _earlierGrantsAt)
            _earlierGrantsAt = times[quorum - 1];
    }

    private AssignmentReason ReasonToAssign(IpKey key, AddressAssignment? present)
    {
        if (present is null or { Holder.IsNone: true })
            return AssignmentReason.First;
        if (_closed.TryGetValue(key, out (LogIndex Epoch, AssignmentReason Reason) closed) && closed.Epoch == present.Epoch)
            return closed.Reason;
        return AssignmentReason.HolderLost;
    }

    /// <summary>Returns the replica that gets a free address; <see cref="MemberId.None"/> if the address is not assigned now.</summary>
    private MemberId ChooseHolder(IpKey key, AddressAssignment? present, Dictionary<MemberId, int> load, TimeSpan now)
    {
        if (present is null)
            return Fittest(Takers(except: MemberId.None, isSource: false, now, _addresses[key]), key, present, load) ?? MemberId.None;
        if (IsWanted(present, now))
            return present.Next;
        if (present.Holder.IsNone)
            return MemberId.None; // A new source address, which no connection has yet.
        if (HasBooted(present, now))
            return present.Holder;
        if (Fittest(Takers(except: present.Holder, present.IsSource, now, present.Address), key, present, load) is { } successor)
            return successor;
        return CanHold(present.Holder, present.IsSource, now) ? present.Holder : MemberId.None;
    }

    /// <summary>
    /// Ends the lease at once, if it is the last one that was granted. A late request of an earlier process ends nothing.
    /// </summary>
    private void Return(ClusterState state, LeaseRequest request, AddressEpoch returned)
    {
        IpKey key = IpKey.Of(returned.Address);
        if (state.Addresses.GetValueOrDefault(key) is not { } assigned
            || !_granted.TryGetValue(key, out Grant last))
        {
            return;
        }

        bool isCurrentAssignment = assigned.Epoch == returned.Epoch && assigned.Holder == request.From;
        bool wasGrantedToSender = last.To == request.From && last.Instance == request.Instance;
        if (!isCurrentAssignment || !wasGrantedToSender)
            return;

        _closed[key] = (returned.Epoch, assigned.Next.IsNone ? AssignmentReason.HandedOver : AssignmentReason.Moved);
        _granted[key] = last with { At = TimeSpan.MinValue };
        if (!assigned.IsSource)
            _inTransit[key] = (request.From, IsGranted: false);
    }

    private bool IsLeaving(LeaseRequest request, bool isSource, TimeSpan now) =>
        request.TakesAddresses ? IsRelieved(request.From, isSource, now) : CanAnotherTake(request.From, isSource, now);

    /// <summary>Whether new clients may still come to a replica that leaves. Without its source addresses, it would refuse them.</summary>
    private bool NeedsOwnSources(ClusterState state, LeaseRequest request)
    {
        if (request.TakesAddresses && KeepsSourcesWhileDrained(request.From))
            return true;
        return !request.OnlySources && state.Addresses.Any(a => _servicesAt.Contains(a.Key) && HasClients(a.Key, a.Value));

        bool HasClients(IpKey key, AddressAssignment assigned) =>
            assigned.Holder == request.From || _inTransit.GetValueOrDefault(key).From == request.From;
    }

    /// <summary>The leader cannot know when routers, or clients of a replica's own address, stop sending new connections.</summary>
    private bool KeepsSourcesWhileDrained(MemberId member) =>
        _needsSourcesAtHome || _asked.GetValueOrDefault(member).OnlySources || IsLastInANetwork(member);

    private bool IsClosed(IpKey key, LogIndex epoch) =>
        _closed.TryGetValue(key, out (LogIndex Epoch, AssignmentReason Reason) closed) && closed.Epoch >= epoch;

    /// <summary>Whether this leader has given a lease that still lasts for each address, as while nothing fails.</summary>
    private bool AreAllGranted(TimeSpan now)
    {
        foreach ((IpKey key, _) in _addresses)
        {
            if (!_granted.ContainsKey(key) || IsFree(key, now))
                return false;
        }

        return true;
    }

    /// <summary>
    /// Whether no replica can have a lease for the address. A grant in this term was given to the only holder since the term began, so a
    /// returned address needs no wait for earlier leaders.
    /// </summary>
    private bool IsFree(IpKey key, TimeSpan now) => _granted.TryGetValue(key, out Grant last)
        ? last.At == TimeSpan.MinValue || now > last.At + _times.InForce.Wait
        : now > _earlierGrantsAt + _earlierWait;

    /// <summary>
    /// Whether the holder had time to ask since it got the address. If it has given the address up, the target of its move needs that time.
    /// No replica could ask while this leader had no quorum or no processor.
    /// </summary>
    private bool HasHadTime(IpKey key, AddressAssignment present, TimeSpan now)
    {
        bool hasListened = now > _answersSince + Silence;
        if (IsClosed(key, present.Epoch))
            return hasListened || present.Next.IsNone || CanHold(present.Next, isSource: true, now);
        return hasListened && now > _seen[key].At + Silence;
    }

    private bool HaveAllAsked(ImmutableArray<MemberId> voters, TimeSpan now) =>
        now > _leadsSince + GatheringMax || voters.All(_asked.ContainsKey);

    private void Follow(ClusterState state, TimeSpan now)
    {
        _drained = state.DrainedMembers;
        _losses.Expire(now);
        FollowTimes(state);
        FollowFloating(state);
        if (ReferenceEquals(state.Services, _servicesOf) && ReferenceEquals(state.Addresses, _addressesOf))
            return;
        (_servicesOf, _addressesOf) = (state.Services, state.Addresses);
        _addresses = ServiceAddresses.Moving(state);
        _servicesAt = ServiceAddresses.ServicesAt(state);
        _needsSourcesAtHome = ServiceAddresses.NeedSourcesAtHome(state);
        _withoutSource = [.. state.Addresses.Values.Where(a => a.IsSource && a.Holder != a.Home).Select(a => a.Home)];
        foreach ((IpKey key, AddressAssignment assigned) in state.Addresses)
        {
            if (!_seen.TryGetValue(key, out (LogIndex Epoch, TimeSpan At) seen) || seen.Epoch != assigned.Epoch)
                _seen[key] = (assigned.Epoch, now);
        }
    }

    /// <summary>Whether an address is to move, and the replica that gets it is ready and would not lose it again.</summary>
    private bool IsWanted(AddressAssignment assigned, TimeSpan now)
    {
        bool ignoresDrain = assigned.IsSource && (assigned.Holder.IsNone || KeepsSourcesWhileDrained(assigned.Next));
        bool isNextReady = ignoresDrain
            ? IsReady(assigned.Next, isSource: true, now)
            : CanTake(assigned.Next, assigned.IsSource, now, assigned.Address);
        // The next one would lose it to any better replica, not only to the present holder.
        if (!isNextReady || (assigned is { IsSource: true, Holder.IsNone: false } && IsUselessForSources(assigned.Next, now)))
            return false;
        (ReplicaFitness holder, ReplicaFitness next) = (Fitness(assigned.Holder), Fitness(assigned.Next));
        return !CanTake(assigned.Holder, assigned.IsSource, now, assigned.Address) || !(assigned.IsSource
            ? holder.ReplacesSourceOf(next, hasReplaced: true)
            : holder.Replaces(next, _servicesAt[IpKey.Of(assigned.Address)], assigned.Address));
    }

    private ReplicaFitness Fitness(MemberId member) => _losses.AddTo(member, FitnessOf(member));

    /// <summary>Whether a replica can continue no connection, and another one can.</summary>
    private bool IsUselessForSources(MemberId holder, TimeSpan now) =>
        Fitness(holder) is { ReachesNothing: true } fitness
        && Takers(holder, isSource: true, now).Any(m => Fitness(m).ReplacesSourceOf(fitness));

    private bool IsBetter(MemberId member, MemberId than, IpKey key, bool isSource) => isSource
        ? Fitness(member).ReplacesSourceOf(Fitness(than)) || Fitness(member).Replaces(Fitness(than), Fitness(than).Services.Keys)
        : Fitness(member).Replaces(Fitness(than), _servicesAt[key], _addresses.GetValueOrDefault(key));

    /// <param name="address">The address in question; null if its network does not matter.</param>
    private bool CanTake(MemberId member, bool isSource, TimeSpan now, IPAddress? address = null) =>
        IsReady(member, isSource, now, address) && !IsRelieved(member, isSource, now, address);

    /// <summary>Whether a replica is drained, and one that is not can hold addresses in its place.</summary>
    private bool IsRelieved(MemberId member, bool isSource, TimeSpan now, IPAddress? address = null) =>
        _drained.Contains(member) && IsUndrainedReady(isSource, now, address);

    private bool IsUndrainedReady(bool isSource, TimeSpan now, IPAddress? address) =>
        _asked.Keys.Any(m => !_drained.Contains(m) && IsReady(m, isSource, now, address));

    private bool IsReady(MemberId member, bool isSource, TimeSpan now, IPAddress? address = null)
    {
        if (!CanHold(member, isSource, now) || !_asked[member].Takes)
            return false;
        if (isSource)
            return true;
        return !_withoutSource.Contains(member) && (address is null || _networks.Serves(member, address));
    }

    private bool CanAnotherTake(MemberId than, bool isSource, TimeSpan now, IPAddress? address = null) =>
        _asked.Keys.Any(m => m != than && CanTake(m, isSource, now, address));

    private bool CanHold(MemberId member, bool isSource, TimeSpan now)
    {
        if (!_asked.TryGetValue(member, out (TimeSpan At, bool Takes, bool OnlySources) asked))
            return false;
        bool hasAskedRecently = now <= asked.At + Silence;
        return hasAskedRecently && (isSource || !asked.OnlySources);
    }

    /// <summary>The replicas that are ready for one more address.</summary>
    private MemberId[] Takers(MemberId except, bool isSource, TimeSpan now, IPAddress? address = null) =>
        [.. _asked.Keys.Where(m => m != except && CanTake(m, isSource, now, address))];

    /// <summary>The candidate with the fewest addresses, among those that no other one serves better; null without candidates.</summary>
    private MemberId? Fittest(MemberId[] candidates, IpKey key, AddressAssignment? present, Dictionary<MemberId, int> load) =>
        candidates.Length == 0 ? null : candidates.MinBy(
            m => (candidates.Any(other => IsBetter(other, m, key, present is { IsSource: true })), CountUnserved(m, present),
                !_losses.HasReached(m), CountDoubted(m, key), load.GetValueOrDefault(m)));

    /// <summary>Counts the services of an address of which no node answers a candidate. That counts before it has lasted.</summary>
    private int CountDoubted(MemberId member, IpKey key) => Fitness(member).Services.Count(
        service => service.Value.Answering == 0 && (!_servicesAt.Contains(key) || _servicesAt[key].Contains(service.Key)));

    /// <summary>The number of addresses of each replica.</summary>
    private static Dictionary<MemberId, int> Load(ClusterState state) =>
        state.Addresses.Values.CountBy(a => a.Holder).ToDictionary();

    private readonly record struct Grant(MemberId To, ulong Instance, ulong Machine, TimeSpan At);
}
