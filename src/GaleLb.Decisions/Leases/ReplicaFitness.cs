using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Addresses;
using GaleLb.State.Log;
using GaleLb.State.Nodes;

namespace GaleLb.Decisions.Leases;

/// <summary>How many nodes of a service a replica reaches.</summary>
/// <param name="Probed">The number of nodes to which it connects periodically.</param>
/// <param name="Answering">The number of those that have answered each of the last attempts.</param>
/// <param name="IsUnreached">No node has answered any of the last attempts.</param>
public readonly record struct ServiceReach(int Probed, int Answering, bool IsUnreached)
{
    /// <summary>No node has answered on the clients' path for some time, although they may answer the replica's own address.</summary>
    public bool IsBlocked { get; init; }

    /// <summary>When probes have shown this.</summary>
    public ProbeSpan Span { get; init; } = ProbeSpan.ThreeRounds;

    /// <summary>Whether a recent <see cref="ReachComparison"/> has shown this. Only the leader knows that.</summary>
    internal bool IsCompared { get; init; }

    public bool IsLost => IsUnreached || IsBlocked;

    /// <summary>Whether a node has answered a probe. Nodes also count as answering before their first one.</summary>
    public bool HasPassed => Answering > 0 && Span != ProbeSpan.Empty;

    /// <summary>Whether probes of this replica have passed while those of another one were failing.</summary>
    public bool Outdoes(ServiceReach other) => other.IsLost && Answering > 0 && IsSimultaneous(other);

    private bool IsSimultaneous(ServiceReach other) => (IsCompared && other.IsCompared) || Span.Overlaps(other.Span);
}

/// <summary>How long ago the first and the last of some probes with the same result were sent.</summary>
public readonly record struct ProbeSpan(TimeSpan Since, TimeSpan Last)
{
    /// <summary>The ages in the report of another replica can be too small by this time.</summary>
    public static readonly TimeSpan ReportDelay = TimeSpan.FromSeconds(2);

    public static readonly ProbeSpan Empty = new(TimeSpan.Zero, TimeSpan.Zero), ThreeRounds = new(TimeSpan.FromSeconds(6), TimeSpan.Zero);

    public bool Overlaps(ProbeSpan other) => Last + ReportDelay <= other.Since && other.Last + ReportDelay <= Since;
}

/// <summary>How well a replica serves clients. An address leaves its holder only for a replica that serves its services better.</summary>
/// <remarks>
/// A fault counts against a holder only once it has lasted for several reports or a <see cref="ReachComparison"/>, but against a candidate
/// at once. So nothing moves when all replicas get the same fault or recover from it, whichever of them notices that first.
/// </remarks>
/// <param name="TakesAddresses">It is ready to hold service addresses, or announces them.</param>
/// <param name="IsCurrent">Its disk takes writes, and it follows a leader.</param>
/// <param name="IsOutdated">Its disk has refused writes for some seconds, and it has not caught up since.</param>
/// <param name="Services">The services that have nodes in its table.</param>
/// <param name="TableIndex">The log index of the table in its kernel.</param>
public sealed record ReplicaFitness(
    bool TakesAddresses, bool IsCurrent, bool IsOutdated, ImmutableSortedDictionary<string, ServiceReach> Services, LogIndex TableIndex)
{
    public static ReplicaFitness Unknown { get; } = new(
        TakesAddresses: false, IsCurrent: false, IsOutdated: false, ImmutableSortedDictionary<string, ServiceReach>.Empty, LogIndex.Zero);

    public bool IsWitness { get; init; }

    /// <summary>Null if it does not say, as before its first decision.</summary>
    public LeaderRank? Rank { get; init; }

    /// <summary>The other replicas to which its calls get through.</summary>
    public ImmutableArray<MemberId> Calls { get; init; } = [];

    /// <summary>Whether its routing daemon has no BGP session, or shows none while that of another replica does.</summary>
    public bool LacksSession { get; init; }

    /// <summary>Whether the sockets of its machine show a BGP session.</summary>
    public bool HasSession { get; init; }

    /// <inheritdoc cref="LeaseRequest.Networks"/>
    public PublicNetworks? Networks { get; init; }

    public ImmutableSortedDictionary<string, FloatingOffer> Floating { get; init; } = FloatingOffer.None;

    /// <summary>The service addresses about which it has something to say.</summary>
    public ImmutableSortedDictionary<IPAddress, AddressAccess> Addresses { get; init; } =
        ImmutableSortedDictionary.Create<IPAddress, AddressAccess>(IpKey.Order);

    /// <summary>Whether it has a fault for which an address may leave it.</summary>
    public bool IsImpaired => IsOutdated || Services.Values.Any(s => s.IsLost) || Addresses.Values.Any(address => address.IsImpaired);

    /// <summary>Whether routers seem not to know it. With graceful restart, they still send clients without a session.</summary>
    public bool IsUnannounced => LacksSession && !Addresses.Values.Any(address => address.Idle < TimeSpan.FromSeconds(3));

    /// <summary>Whether it reaches no node of any service.</summary>
    public bool ReachesNothing => !Services.IsEmpty && Services.Values.All(s => s.IsUnreached);

    /// <summary>Whether this replica is free of one of the holder's faults, and serves each of these services at least as well.</summary>
    /// <param name="address">Null for all addresses.</param>
    public bool Replaces(ReplicaFitness holder, IEnumerable<string> services, IPAddress? address = null)
    {
        if (!TakesAddresses || holder.Keeps(this, services, address))
            return false;
        bool isMoreCurrent = holder.IsOutdated && IsCurrent && TableIndex >= holder.TableIndex;
        bool hasAdvantage = isMoreCurrent || HasBetterAccess(holder, address) || services.Any(s => Of(s).Outdoes(holder.Of(s)));
        return hasAdvantage && services.All(s => HasNoNodes(s) || ReachesAsLargeAShare(Of(s), holder.Of(s)));
    }

    /// <summary>
    /// Whether a replica that has withdrawn an address for this one should leave it withdrawn. Less is required than by
    /// <see cref="Replaces"/>, so that routes do not flap. Two replicas never meet this condition for each other.
    /// </summary>
    public bool StillReplaces(ReplicaFitness holder, IEnumerable<string> services, IPAddress? address = null)
    {
        if (!TakesAddresses || holder.Keeps(this, services, address))
            return false;
        // A replica that reports no measure may withdraw for its disk all the same.
        bool isBetterItself = (holder.IsOutdated && !IsOutdated)
            || Compare(holder, address, (own, theirs) => own.Relieves(theirs) || (own.LosesLess(theirs) && !IsOutdated));
        bool hasAdvantage = isBetterItself || services.Any(s => holder.Services.ContainsKey(s) && !holder.Reaches(s) && Reaches(s));
        return hasAdvantage && services.All(s => HasNoNodes(s) || Reaches(s) || !holder.Reaches(s));
    }

    /// <summary>Whether this replica can continue connections from a NAT source address, and its holder can continue none.</summary>
    /// <param name="hasReplaced">This replica has the address. The other one gets it back only when it reaches a node reliably.</param>
    public bool ReplacesSourceOf(ReplicaFitness holder, bool hasReplaced = false)
    {
        if (!TakesAddresses || !Services.Keys.Any(Reaches))
            return false;
        if (hasReplaced)
            return !holder.Services.IsEmpty && !holder.Services.Keys.Any(holder.Reaches);
        return holder.ReachesNothing && Services.Any(s => !holder.Services.ContainsKey(s.Key) || s.Value.Outdoes(holder.Of(s.Key)));
    }

    public bool Reaches(string service) => Of(service).Answering > 0;

    /// <summary>Whether it reaches both the clients and a node of a service, whether it takes addresses now or not.</summary>
    public bool CanServe(string service) => Reaches(service) && !LacksSession && !Addresses.Values.Any(address => address.IsImpaired);

    /// <summary>Whether clients of an address, or of any if it is null, reach this replica clearly better than the other one.</summary>
    public bool HasBetterAccess(ReplicaFitness other, IPAddress? address) =>
        Compare(other, address, static (own, theirs) => own.Relieves(theirs) || own.CarriesMore(theirs));

    public ServiceReach Of(string service) => Services.GetValueOrDefault(service);

    /// <summary>Whether clients reach this holder so much better that it stays. A sound link is of no use without nodes.</summary>
    private bool Keeps(ReplicaFitness other, IEnumerable<string> services, IPAddress? address) =>
        Compare(other, address, static (own, theirs) => own.Relieves(theirs))
        || (Compare(other, address, static (own, theirs) => own.LosesLess(theirs)) && !services.Any(s => ReachesLess(other, s)));

    private bool ReachesLess(ReplicaFitness other, string service) => !HasNoNodes(service) && !Reaches(service) && other.Reaches(service);

    private bool Compare(ReplicaFitness other, IPAddress? address, Func<AddressAccess, AddressAccess, bool> isBetter) => address is null
        ? other.Addresses.Keys.Any(each => Compare(other, each, isBetter))
        : isBetter(Addresses.GetValueOrDefault(address), other.Addresses.GetValueOrDefault(address));

    /// <summary>A holder that still has nodes for such a service has an old table.</summary>
    private bool HasNoNodes(string service) => !IsOutdated && !Services.ContainsKey(service);

    /// <summary>Compares the shares of answering nodes. Without probed nodes, the share is zero.</summary>
    private static bool ReachesAsLargeAShare(ServiceReach one, ServiceReach other) =>
        one.Probed == 0
            ? other.Probed == 0 || other.Answering == 0
            : other.Probed == 0 || (long)one.Answering * other.Probed >= (long)other.Answering * one.Probed;
}
