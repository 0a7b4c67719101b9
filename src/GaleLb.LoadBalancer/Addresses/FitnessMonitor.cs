using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using GaleLb.Consensus;
using GaleLb.DataPlane;
using GaleLb.Decisions.Leases;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.Floating;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.LoadBalancer.Paths;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Addresses;
using GaleLb.State.Log;
using ServiceReach = GaleLb.Decisions.Leases.ServiceReach;

namespace GaleLb.LoadBalancer.Addresses;

/// <summary>Determines the fitness of this replica, and reads that of the others from their introductions.</summary>
/// <param name="takesAddresses">Whether this replica is ready for clients, whatever its fitness.</param>
/// <param name="paths">Null if this replica watches no paths.</param>
/// <param name="floating">Null if this replica takes no floating addresses.</param>
internal sealed class FitnessMonitor(
    IStatusSource replica, IStateSource store, ITableSource tables, PeerNetwork network, IServiceAddresses dataPlane, IPathReach? paths,
    FloatingHolder? floating, Func<bool> takesAddresses, LatestFitness latest, TimeProvider time, ILogger<FitnessMonitor> log)
    : PeriodicWork(TimeSpan.FromMilliseconds(500), time, log, Work.Nodes)
{
    /// <summary>Long enough for the introductions of replicas whose disks have failed at the same moment.</summary>
    private static readonly TimeSpan DiskFailureTime = TimeSpan.FromSeconds(3);

    /// <summary>A disk that has a little room now and then must not make routes flap.</summary>
    private static readonly TimeSpan DiskRecoveryTime = TimeSpan.FromSeconds(10);

    /// <summary>Long enough for the withdrawal of routes, and for the introductions of all replicas after a start.</summary>
    private static readonly TimeSpan SettlingTime = TimeSpan.FromMilliseconds(900);

    private readonly ConditionalWeakTable<Introduction, ReplicaFitness> _read = [];

    /// <summary>The services of which a node has answered a probe of any replica.</summary>
    private readonly HashSet<string> _answered = new(StringComparer.Ordinal);

    /// <summary>
    /// The same since this replica last had a leader. A firewall may have begun to drop all probes long before. A service also counts if
    /// it was still waiting for its first probe then, which takes minutes where nodes have many services.
    /// </summary>
    private readonly HashSet<string> _answeredLately = new(StringComparer.Ordinal);

    /// <summary>Whether a probe of this replica has ever passed. A firewall may admit its clients, but only the probes of others.</summary>
    private bool _hasPassed;
    private (bool HasFailed, long Since) _disk;
    private long? _yieldsSince, _aloneSince;

    /// <summary>Returns the fitness of the replicas that can be reached now. Thread-safe.</summary>
    public ImmutableDictionary<MemberId, ReplicaFitness> ReadOthers() => network.Directory.All
        .Where(peer => peer is { Refusal: null, Introduction: not null } && network.IsReachable(peer))
        .DistinctBy(peer => peer.Id)
        .ToImmutableDictionary(peer => peer.Id, peer => _read.GetValue(peer.Introduction!, FitnessCodec.Read));

    protected override ValueTask RoundAsync(CancellationToken stop)
    {
        ReplicaStatus now = replica.Status;
        LogIndex index = tables.View.KernelIndex;
        ImmutableDictionary<MemberId, ReplicaFitness> others = ReadOthers();
        bool hasFailed = now.DiskFailure is not null;
        bool isOutdated = IsOutdated(hasFailed, hasCaughtUp: others.Values.All(other => other.TableIndex <= index));
        ImmutableSortedDictionary<string, ServiceReach>? services = paths is null ? ReplicaFitness.Unknown.Services : paths.ReadReach();
        ReplicaFitness own = new(
            services is not null && takesAddresses(), !hasFailed && !isOutdated && now.LeaderContact, isOutdated,
            services ?? ReplicaFitness.Unknown.Services, index)
        {
            Networks = dataPlane.ReadPublicNetworks(latest.View.Networks.AreSeveral),
            Addresses = paths?.Access ?? ReplicaFitness.Unknown.Addresses,
            Floating = floating?.Offers ?? FloatingOffer.None,
        };
        ClusterState state = store.State;
        FitnessView view = new(now.Self, own, others)
        {
            Unreached = FindUnreached(own, others.Values, state),
            CutOff = FindCutOff(own, [.. others.Values], now),
            Drained = state.DrainedMembers,
        };
        bool yieldsAll = YieldsAll(view, state, now.Membership);
        view = view with
        {
            Networks = CollectNetworks(now, own),
            YieldsAll = yieldsAll,
            ReleasesAddresses = HasSettled(yieldsAll, ref _yieldsSince),
            IsLastResort = HasSettled(view.Drained.Contains(now.Self) && now.LeaderContact && !view.HasRelief, ref _aloneSince),
        };
        latest.Publish(view with { Unfitness = FindUnfitness(view, state, wasUnfit: latest.View.Unfitness is not null) });
        return ValueTask.CompletedTask;
    }

    private ClusterNetworks CollectNetworks(ReplicaStatus now, ReplicaFitness own)
    {
        ImmutableDictionary<MemberId, PublicNetworks> all = ImmutableDictionary<MemberId, PublicNetworks>.Empty;
        foreach (Member member in now.Membership.Members)
        {
            if ((member.Id == now.Self ? own : LastOf(member.Id))?.Networks is { } networks)
                all = all.Add(member.Id, networks);
        }

        return all.IsEmpty ? ClusterNetworks.None : ClusterNetworks.None.With(all);

        ReplicaFitness? LastOf(MemberId member) =>
            network.Directory.Find(member)?.Introduction is { } last ? _read.GetValue(last, FitnessCodec.Read) : null;
    }

    private bool HasSettled(bool holds, ref long? since)
    {
        since = holds ? since ?? Time.GetTimestamp() : null;
        return since is { } at && Time.GetElapsedTime(at) >= SettlingTime;
    }

    private bool YieldsAll(FitnessView view, ClusterState state, Membership members)
    {
        ReplicaFitness own = view.Own;
        bool hasYielded = latest.View.YieldsAll;
        // The leader itself moves the source addresses of a replica that reaches nothing.
        bool hasLostSome = hasYielded ? !own.Services.Keys.All(own.Reaches) : view.Unreached.Any(UsesSources) && !own.ReachesNothing;
        // The answers for open connections come to its source addresses, and cannot leave here.
        hasLostSome |= HasLostPublicSide(own, state) || HasLostRoutedClients(view);
        if (!hasLostSome || ServiceAddresses.NeedSourcesAtHome(state) || !state.Addresses.Values.Any(a => a.Home == view.Self))
            return false;
        // An address that is given up has no holder until a quorum has written the next one.
        bool canMove = hasYielded || members.Voters.Count(voter => view.Of(voter).IsCurrent) >= members.Quorum;
        return canMove && view.IsReplaced(own.Services.Keys, hasYielded);

        bool UsesSources(string service) => state.FindService(service)?.Definition.Forwarding == State.Forwarding.ForwardingMode.L4;
    }

    /// <summary>With BGP, each replica has connections of each L4 address, so the loss of one IP version stalls some.</summary>
    private static bool HasLostRoutedClients(FitnessView view) => view.Own.Addresses.Any(
        own => own.Value.IsImpaired && view.Others.Values.Any(other => other.Addresses.GetValueOrDefault(own.Key).HasDefaultRoute));

    private static bool HasLostPublicSide(ReplicaFitness own, ClusterState state) =>
        own.Addresses.Values.Count(address => address.IsImpaired) is > 0 and var lost && lost >= ServiceAddresses.Of(state).Count;

    private static string? FindUnfitness(FitnessView view, ClusterState state, bool wasUnfit)
    {
        if (!view.CutOff.IsEmpty && state.Services.Keys.All(view.CutOff.Contains))
            return "this replica reaches neither a leader nor a node; check its private network";
        if (view.YieldsAll)
            return "this replica reaches no clients or no node of some services, and another one serves all services at least as well";
        ReplicaFitness own = view.Own;
        bool reachesNothing = wasUnfit ? !own.Services.Keys.Any(own.Reaches) : own.ReachesNothing;
        bool isImpaired = own.IsOutdated || reachesNothing;
        if (!isImpaired || !view.IsReplaced(own.Services.Keys, wasUnfit))
            return null;
        return own.IsOutdated
            ? "this replica falls behind because its disk takes no writes, and another one is up to date"
            : "this replica reaches no node, and another one does";
    }

    private bool IsOutdated(bool hasFailed, bool hasCaughtUp)
    {
        if (hasFailed != _disk.HasFailed)
            _disk = (hasFailed, Time.GetTimestamp());
        TimeSpan lasted = Time.GetElapsedTime(_disk.Since);
        return latest.View.Own.IsOutdated ? hasFailed || lasted < DiskRecoveryTime || !hasCaughtUp : hasFailed && lasted >= DiskFailureTime;
    }

    private static bool HasPassed(ServiceReach reach) => reach.Answering > 0 && reach.Span != ProbeSpan.Empty;

    private ImmutableHashSet<string> FindCutOff(ReplicaFitness own, ReplicaFitness[] others, ReplicaStatus now)
    {
        _hasPassed |= own.Services.Values.Any(HasPassed);
        if (now.LeaderContact && others.Length > 0)
            _answeredLately.Clear();
        if (now.LeaderContact && paths is not null)
            _answeredLately.UnionWith(paths.Unprobed);
        _answeredLately.IntersectWith(own.Services.Keys);
        _answeredLately.UnionWith(own.Services.Keys.Where(service => others.Append(own).Any(one => HasPassed(one.Of(service)))));
        bool hasLostNodes = _answeredLately.Count > 0 && own.ReachesNothing && paths is { HearsNoNode: true };
        // Refusals of stopped replicas come through the private network, and no majority is left to serve instead.
        bool isInTouch = now.LeaderContact || network.RulesOutAnotherQuorum(now);
        if (isInTouch || !hasLostNodes || !_hasPassed)
            return [];
        // A service without nodes must not keep an address that it shares.
        IEnumerable<string> withoutNodes = tables.View.Table.Services.GroupBy(row => row.Name)
            .Where(rows => rows.All(row => row.Ring is null)).Select(rows => rows.Key);
        return [.. _answeredLately, .. withoutNodes];
    }

    private ImmutableArray<string> FindUnreached(ReplicaFitness own, IEnumerable<ReplicaFitness> others, ClusterState state)
    {
        _answered.RemoveWhere(service => !own.Services.ContainsKey(service));
        _answered.UnionWith(own.Services.Keys.Where(service => others.Append(own).Any(one => HasPassed(one.Of(service)))));
        return [.. _answered.Where(service => own.Services[service].IsUnreached && IsFault(service)).Order(StringComparer.Ordinal)];

        // The nodes of a UDP service may drop all TCP, also from one day to the next.
        bool IsFault(string service) => state.FindService(service)?.Definition.Protocol != State.Forwarding.Protocol.Udp
            || others.Any(other => other.Of(service).Outdoes(own.Of(service)));
    }
}
