using System.Collections.Immutable;
using System.Net;
using GaleLb.Decisions.Leases;
using GaleLb.State;
using GaleLb.State.Addresses;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;

namespace GaleLb.Decisions.Serving;

/// <summary>One step of <see cref="ServingState"/>: all conditions under which a replica serves clients, in their order.</summary>
/// <remarks>
/// A replica gives clients up only if it cannot forward their packets, or if another replica is known to serve them better. The exception
/// is a replica without a leader that has no working node: it cannot compare itself with the others, and serves nobody anyway.
/// <para>The state has seven timers. Each begins anew when its condition has ended.</para>
/// <code>
/// timer            runs while                                      after             the replica
/// Disk             the disk refuses writes                         DiskFailureTime   is outdated
///                  the disk takes writes                           DiskRecoveryTime  is current again, once it has caught up
/// Session          the sockets show the same of BGP                StragglerTime     takes a client as the proof of a session
/// OutOfTouchSince  it has no leader, and a majority may have one   StaleTableTime    is cut off from services without nodes
/// YieldsSince      another replica serves all at least as well     SettlingTime      releases its addresses
/// AloneSince       it is drained, and no other replica serves      SettlingTime      serves as the last resort
/// SupersededSince  its source addresses seem to be elsewhere       RenewalTime       withdraws its routes (plus Setup.Extension)
/// IsolatedAt       its private network is no longer in doubt       ReturnTime        resets unknown connections again
/// </code>
/// </remarks>
internal sealed class ServingRules(ServingState former, ServingFacts facts)
{
    private const string CutOffReason = "this replica has no leader, and knows no node that answers it";

    /// <summary>Long enough for the introductions of replicas whose disks have failed at the same moment.</summary>
    private static readonly TimeSpan DiskFailureTime = TimeSpan.FromSeconds(3);

    /// <summary>A disk that has a little room now and then must not make routes flap.</summary>
    private static readonly TimeSpan DiskRecoveryTime = TimeSpan.FromSeconds(10);

    /// <summary>Long enough for the withdrawal of routes, and for the introductions of all replicas after a start.</summary>
    private static readonly TimeSpan SettlingTime = TimeSpan.FromMilliseconds(900);

    /// <summary>Long enough for an election, and for the reports of replicas that have lost their leader too.</summary>
    private static readonly TimeSpan RenewalTime = TimeSpan.FromSeconds(4);

    /// <summary>After the repair of a private network, the replicas offer their routes again within this time.</summary>
    private static readonly TimeSpan ReturnTime = TimeSpan.FromSeconds(15);

    /// <summary>After the loss of the private network, a replica notices within this time that no node answers.</summary>
    private static readonly TimeSpan NoticeTime = TimeSpan.FromSeconds(20);

    /// <summary>Longer than elections take, so that they make no route of a service without nodes flap.</summary>
    private static readonly TimeSpan StaleTableTime = TimeSpan.FromSeconds(15);

    /// <summary>For so long after the end of a session, clients may still seem to arrive through it.</summary>
    private static readonly TimeSpan StragglerTime = TimeSpan.FromSeconds(3);

    private ServingSetup Setup => former.Setup;

    private ClusterState State => facts.State;

    private LocalFacts Local => facts.Local;

    private bool IsRouted => Setup is { Mode: AddressMode.Routed, IsWitness: false };

    public ServingState Apply()
    {
        ServingState next = FollowFitness();
        next = DecideReadiness(next);
        next = DecideYielding(next);
        if (IsRouted)
            next = DecideResets(DecideRoutes(next));
        next = DecideRank(next);
        ReplicaFitness own = next.View.Own with
        {
            TakesAddresses = TakesClients(next),
            Rank = next.Decision.Rank,
            Addresses = next.Route.AddTo(facts.Paths.Addresses),
        };
        return next with { View = next.View with { Own = own } };
    }

    // ---- How well the replica would serve.

    private ServingState FollowFitness()
    {
        TimeSpan diskSince = former.Disk.HasFailed == facts.HasDiskFailed ? former.Disk.Since : facts.Now;
        bool isOutdated = IsOutdated(facts.Now - diskSince);
        bool isCurrent = facts is { HasDiskFailed: false, HasLeader: true } && !isOutdated;
        ImmutableSortedDictionary<string, ServiceReach> services = facts.Paths.Services ?? ReplicaFitness.Unknown.Services;
        (BgpSession, TimeSpan Since) session = former.Session.Shown == Local.Session ? former.Session : (Local.Session, facts.Now);
        bool isUnproven = IsSessionUnproven(facts.Now - session.Since);
        ReplicaFitness own = new(TakesAddresses: false, isCurrent, isOutdated, services, facts.TableIndex)
        {
            IsWitness = Setup.IsWitness,
            Calls = facts.Calls,
            LacksSession = Local.Session == BgpSession.Missing || (isUnproven && facts.Others.Values.Any(other => other.HasSession)),
            HasSession = Local.Session == BgpSession.Established,
            Networks = facts.OwnNetworks,
            Addresses = former.Route.AddTo(facts.Paths.Addresses),
            Floating = facts.Floating,
        };
        ProbeHistory probes = former.Probes.Next(own, facts);
        // Refusals of stopped replicas come through the private network, and no majority is left to serve instead.
        bool isInTouch = facts.HasLeader || facts.RulesOutAnotherQuorum;
        TimeSpan? leftAt = isInTouch ? null : former.OutOfTouchSince ?? facts.Now;
        FitnessView view = new(Setup.Self, own, facts.Others)
        {
            Unreached = [.. probes.Answered.Where(service => own.Services[service].IsUnreached && IsFault(service))],
            CutOff = leftAt is { } since ? FindCutOff(own, probes, facts.Now - since) : probes.AnsweredLately.Clear(),
            Drained = State.DrainedMembers,
            Networks = facts.Networks,
        };
        return former with
        {
            Disk = (facts.HasDiskFailed, diskSince),
            Session = session,
            OutOfTouchSince = leftAt,
            Probes = probes,
            View = view,
            Decision = ServingDecision.Starting with { MissesDaemon = isUnproven && Local.Session == BgpSession.NoDaemon },
        };

        // The nodes of a UDP service may drop all TCP, also from one day to the next.
        bool IsFault(string service) => State.FindService(service)?.Definition.Protocol != Protocol.Udp
            || facts.Others.Values.Any(other => other.Of(service).Outdoes(own.Of(service)));
    }

    /// <summary>Whether the sockets cannot tell, and no client has shown since that routers know this replica.</summary>
    /// <param name="lasted">How long the sockets have been as they are now.</param>
    private bool IsSessionUnproven(TimeSpan lasted) => Local.Session is BgpSession.NoDaemon or BgpSession.Possible
        && !facts.Paths.Addresses.Values.Any(address => address.Idle + StragglerTime < lasted);

    /// <param name="lasted">How long the disk has been as it is now.</param>
    private bool IsOutdated(TimeSpan lasted)
    {
        if (!former.View.Own.IsOutdated)
            return facts.HasDiskFailed && lasted >= DiskFailureTime;
        return facts.HasDiskFailed || lasted < DiskRecoveryTime || facts.Others.Values.Any(other => other.TableIndex > facts.TableIndex);
    }

    /// <param name="lasted">How long a majority may have gone on without this replica.</param>
    private ImmutableSortedSet<string> FindCutOff(ReplicaFitness own, ProbeHistory probes, TimeSpan lasted)
    {
        bool hasLostNetwork = own.ReachesNothing && facts.Paths.HearsNoNode;
        // A majority out of its reach has taken over its source addresses, so the nodes answer there.
        bool hasLostSources = Local.Sources == SourceUse.Kept && own.Services.Values.All(reach => reach.IsBlocked);
        bool isProven = probes is { HasPassed: true, AnsweredLately.IsEmpty: false } && (hasLostNetwork || hasLostSources);
        ImmutableSortedSet<string> lost = isProven ? probes.AnsweredLately : probes.AnsweredLately.Clear();
        // A service without nodes must not keep an address. They may have returned, and only a leader could tell this replica so.
        IEnumerable<string> empty = State.Services.Values.Where(service => service.Ring is null).Select(service => service.Name);
        return isProven || lasted >= StaleTableTime ? lost.Union(empty) : lost;
    }

    // ---- Whether it is ready for addresses. Unlike /readyz, that needs a link to clients, and no vote.

    private ServingState DecideReadiness(ServingState next)
    {
        CopyWait copies = former.Copies.Next(Local, facts.HasLeader || OutlastsStoppedReplicas(), Setup.Extension, facts.Now);
        string? unready = FindObstacle(copies);
        copies = copies.NextOfDirect(Local.Copies, isReady: unready is null, facts.Now);
        if (unready is null && !copies.HasDirectFlows)
            unready = "this replica waits for the L2 and L3 connections of the others";
        RouteWait route = unready is null && IsRouted ? former.Route.Next(facts, next.View, Setup.HasSources) : former.Route;
        if (IsRouted && !route.Admits)
            unready ??= "this replica waits for its default route";
        // The answers of nodes would not find its source addresses. A daemon that is only out of sight needs routes to show that it works.
        bool isUnannounced = Local.Session == BgpSession.Missing && next.View.Own.IsUnannounced;
        if (Setup.AnnouncesSources && isUnannounced && next.View.HasRelief)
            unready ??= "the routing daemon has no BGP session, and another replica takes clients";
        ServingDecision decision = next.Decision with { Unready = unready, AwaitingRoute = [.. route.Waiting.Select(one => one.Address)] };
        return next with { Copies = copies, Route = route, Decision = decision };
    }

    private string? FindObstacle(CopyWait copies)
    {
        if (Local.Obstacle is not null)
            return Local.Obstacle;
        if (!Local.HasLink)
            return "an interface has no link";
        return Setup.HasSources && !copies.HasNatFlows ? "this replica waits for the L4 connections of the others" : null;
    }

    /// <summary>
    /// Whether it goes on without a leader, because the other machines show that they have none either. A firewall that rejects looks like
    /// a stop. A majority then ends the routes here by claiming the source addresses, but no claim arrives for those that move by BGP.
    /// </summary>
    private bool OutlastsStoppedReplicas() => facts.RulesOutAnotherQuorum && former.CanRoute.Now && !Setup.AnnouncesSources;

    /// <summary>Whether another replica may leave its clients to this one.</summary>
    private bool TakesClients(ServingState next)
    {
        if (facts.IsStopping || Setup.IsWitness || facts.Paths.Services is null)
            return false;
        return Setup.Mode switch
        {
            AddressMode.Routed => Local.IsAnnouncing && !next.View.Own.LacksSession,
            AddressMode.Leased => next.Decision.Unready is null,
            _ => Local.Obstacle is null,
        };
    }

    // ---- Whether it leaves its clients to others.

    private ServingState DecideYielding(ServingState next)
    {
        FitnessView view = next.View;
        bool isAlone = view.Drained.Contains(Setup.Self) && facts.HasLeader && !view.HasRelief;
        TimeSpan? yieldsSince = YieldsAll(view) ? former.YieldsSince ?? facts.Now : null;
        TimeSpan? aloneSince = isAlone ? former.AloneSince ?? facts.Now : null;
        ServingDecision decision = next.Decision with
        {
            Unfitness = FindUnfitness(view, yieldsAll: yieldsSince is not null),
            ReleasesAddresses = facts.Now - yieldsSince >= SettlingTime,
            IsLastResort = facts.Now - aloneSince >= SettlingTime,
        };
        return next with { YieldsSince = yieldsSince, AloneSince = aloneSince, Decision = decision };
    }

    /// <inheritdoc cref="ServingDecision.ReleasesAddresses"/>
    private bool YieldsAll(FitnessView view)
    {
        ReplicaFitness own = view.Own;
        bool hasYielded = former.YieldsSince is not null;
        // The leader itself moves the source addresses of a replica that reaches nothing.
        bool hasLostSome = hasYielded ? !own.Services.Keys.All(own.Reaches) : view.Unreached.Any(UsesSources) && !own.ReachesNothing;
        // The answers for open connections come to its source addresses, and cannot leave here.
        hasLostSome |= HasLostPublicSide(own) || HasLostRoutedClients(view);
        if (!hasLostSome || ServiceAddresses.NeedSourcesAtHome(State) || !State.Addresses.Values.Any(a => a.Home == Setup.Self))
            return false;
        // An address that is given up has no holder until a quorum has written the next one.
        bool canMove = hasYielded || facts.Members.Voters.Count(voter => view.Of(voter).IsCurrent) >= facts.Members.Quorum;
        return canMove && view.IsReplaced(own.Services.Keys, hasYielded);

        bool UsesSources(string service) => State.FindService(service)?.Definition.Forwarding == ForwardingMode.L4;
    }

    private bool HasLostPublicSide(ReplicaFitness own) =>
        own.Addresses.Values.Count(address => address.IsImpaired) is > 0 and var lost && lost >= former.Addresses.All.Length;

    /// <summary>With BGP, each replica has connections of each L4 address, so the loss of one IP version stalls some.</summary>
    private static bool HasLostRoutedClients(FitnessView view) => view.Own.Addresses.Any(
        own => own.Value.IsImpaired && view.Others.Values.Any(other => other.Addresses.GetValueOrDefault(own.Key).HasDefaultRoute));

    private string? FindUnfitness(FitnessView view, bool yieldsAll)
    {
        if (!view.CutOff.IsEmpty && State.Services.Keys.All(view.CutOff.Contains))
            return "this replica reaches neither a leader nor a node; check its private network";
        if (yieldsAll)
            return "this replica reaches no clients or no node of some services, and another one serves all services at least as well";
        ReplicaFitness own = view.Own;
        bool wasUnfit = former.Decision.Unfitness is not null;
        bool reachesNothing = wasUnfit ? !own.Services.Keys.Any(own.Reaches) : own.ReachesNothing;
        bool isImpaired = own.IsOutdated || reachesNothing;
        if (!isImpaired || !view.IsReplaced(own.Services.Keys, wasUnfit))
            return null;
        return own.IsOutdated
            ? "this replica falls behind because its disk takes no writes, and another one is up to date"
            : "this replica reaches no node, and another one does";
    }

    // ---- Which addresses it offers to the routing daemon.

    private ServingState DecideRoutes(ServingState next)
    {
        // To begin, it needs leases for its source addresses. It can go on with those that it keeps, unless a quorum has given them away.
        next = next with { SupersededSince = IsSuperseded() ? former.SupersededSince ?? facts.Now : null };
        bool mayKeep = former.CanRoute.Now && !(facts.Now - next.SupersededSince >= RenewalTime + Setup.Extension);
        bool hasSources = !Setup.HasSources || Local.Sources >= (mayKeep ? SourceUse.Kept : SourceUse.Leased);
        string? obstacle = next.Decision.Unready ?? (hasSources ? null : "this replica does not have its source addresses");
        string? relief = obstacle is null ? FindRelief(next) : null;
        bool isOffered = obstacle is null && relief is null;
        (bool Now, bool Ever) canRoute = (obstacle is null, former.CanRoute.Ever || obstacle is null);
        ServingDecision decision = next.Decision with { Unrouted = obstacle ?? relief, IsRelieved = relief is not null };
        // During the start, the kernel still forwards for an earlier process, whose addresses may be there.
        if (!canRoute.Ever && Local.KernelTakesFlows)
            return next with { CanRoute = canRoute, Decision = decision };

        ImmutableSortedDictionary<IPAddress, string> withheld = FindWithheld(next.View);
        ImmutableArray<(IPAddress, bool)> routes =
            [.. former.Addresses.All.Select(one => (one.Address, isOffered && !IsWithdrawn(one.Address)))];
        return next with { CanRoute = canRoute, Decision = decision with { Routes = routes, Withheld = withheld } };

        bool IsWithdrawn(IPAddress address) => withheld.ContainsKey(address) || State.WithdrawnAddresses.Contains(address);
    }

    /// <summary>Whether its source addresses seem to be elsewhere. With a leader, the log says so.</summary>
    private bool IsSuperseded()
    {
        if (Local.Sources != SourceUse.Kept || !facts.Others.Values.Any(other => other is { IsCurrent: true, TakesAddresses: true }))
            return false;
        return !facts.HasLeader || State.Addresses.Values.Any(source => source.Home == Setup.Self && source.Holder != Setup.Self);
    }

    /// <summary>Returns why the replica leaves all clients to others. A drained one serves only while no other does.</summary>
    private string? FindRelief(ServingState next)
    {
        if (!next.View.Drained.Contains(Setup.Self))
            return next.YieldsSince is null ? null : "another replica serves all services at least as well";
        bool isRelieved = former.Decision.Unrouted is null ? next.View.HasRelief : !next.Decision.IsLastResort;
        return isRelieved ? "this replica is drained" : null;
    }

    private ImmutableSortedDictionary<IPAddress, string> FindWithheld(FitnessView view)
    {
        ImmutableSortedDictionary<IPAddress, string> before = former.Decision.Withheld, withheld = before.Clear();
        if (before.IsEmpty && view is { Own.IsImpaired: false, CutOff.IsEmpty: true })
            return withheld;
        foreach ((IPAddress address, string[] services) in former.Addresses.All)
        {
            if (services.All(view.CutOff.Contains))
                withheld = withheld.Add(address, CutOffReason);
            else if (view.IsReplaced(services, before.ContainsKey(address), address))
                withheld = withheld.Add(address, "another replica serves it better");
        }

        return withheld;
    }

    /// <summary>
    /// When the private network fails for all replicas, they withdraw their routes and return some seconds apart. Meanwhile routers bring
    /// packets of other replicas' connections here. Without copies, a reset would end connections that the repair lets continue.
    /// Another replica may notice the failure first, so the pause begins as soon as a leader is missing for longer than an election.
    /// </summary>
    private ServingState DecideResets(ServingState next)
    {
        TimeSpan? outOfTouch = facts.Now - next.OutOfTouchSince;
        bool isInDoubt = outOfTouch >= RenewalTime && (outOfTouch < NoticeTime || facts.Paths.HearsNoNode);
        bool isIsolated = !facts.HasLeader && next.View.Own.ReachesNothing;
        TimeSpan? isolatedAt = isIsolated || isInDoubt ? facts.Now : former.IsolatedAt;
        bool pausesResets = !Setup.HasSources && facts.Now - isolatedAt < ReturnTime;
        return next with { IsolatedAt = isolatedAt, Decision = next.Decision with { PausesResets = pausesResets } };
    }

    // ---- How well it would lead. A balancer that the leader does not reach gets no leases and no changes, and its nodes are not heard.

    private ServingState DecideRank(ServingState next)
    {
        FitnessView view = next.View;
        Member[] balancers = [.. facts.Members.Members.Where(IsRunningBalancer)];
        Member[] missed = Array.FindAll(balancers, member => !view.IsLinkedTo(member.Id));
        if (missed.Length == 0)
            return next;
        ReplicaFitness[] reached = [.. balancers.Except(missed).Select(member => view.Reported(member.Id))];
        Member? best = Array.Find(missed, member => ServesWhatNoneOf(reached, view.Reported(member.Id)));
        ServingDecision decision = next.Decision with
        {
            Rank = best is null ? LeaderRank.MissesBalancer : LeaderRank.MissesOnlyServer,
            RankReason = best is null
                ? $"it does not reach the balancer {missed[0].Address}, which runs"
                : $"it does not reach the balancer {best.Address}, and no balancer that it reaches can serve the same clients",
        };
        return next with { Decision = decision };

        bool IsRunningBalancer(Member member) =>
            (member.Id == Setup.Self || view.Others.ContainsKey(member.Id)) && !view.Reported(member.Id).IsWitness;
    }

    private static bool ServesWhatNoneOf(ReplicaFitness[] others, ReplicaFitness one) =>
        one.Services.Keys.Any(service => one.CanServe(service) && !others.Any(other => other.CanServe(service)));
}
