using System.Collections.Immutable;
using GaleLb.State.Log;

namespace GaleLb.Consensus.Bootstrapping;

/// <summary>The next step of a replica without a cluster.</summary>
/// <param name="Membership">The members of the cluster to create; null to wait.</param>
/// <param name="Reason">What the replica waits for, as a message; empty if it does not wait.</param>
public readonly record struct BootstrapDecision(Membership? Membership, string Reason);

/// <summary>Settings of the bootstrap. Timeouts are by the driver's clock.</summary>
public sealed record BootstrapOptions
{
    /// <summary>How long a majority waits for the remaining replicas, so that placeholder members are rarely needed.</summary>
    public TimeSpan Grace { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How long the entries of a first leader may take to arrive before a replica without a log stops to campaign beside it.
    /// </summary>
    public TimeSpan Arrival { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How long a refusal counts unless it is repeated. It outlasts a restart of the replica that refuses.</summary>
    public TimeSpan RefusalMemory { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Whether this replica never creates a cluster, and waits to be added to one.</summary>
    public bool JoinsOnly { get; init; }
}

/// <summary>
/// Decides when a replica with an empty data directory bootstraps a cluster, and for whose bootstrap it votes. Pure: takes
/// introductions and time, returns decisions. Used only while there is neither a log nor a snapshot. docs/decisions/0004
/// explains why it is safe.
/// </summary>
/// <param name="newId">Creates random ids for placeholder members.</param>
public sealed class BootstrapPolicy(
    MemberId self, string ownAddress, IEnumerable<string> addresses, BootstrapOptions options, Func<MemberId> newId)
{
    private readonly BootstrapCandidates _candidates = new(self, ownAddress, addresses, options.JoinsOnly);
    private readonly SortedDictionary<string, MemberId> _vacantIds = new(StringComparer.Ordinal);
    private TimeSpan? _majoritySince;
    private Membership? _bootstrapping;

    /// <summary>Whether a running attempt must stop, for example because a cluster was found or the configured lists differ.</summary>
    public bool MustGiveUp => _candidates.Obstacle() is not null;

    /// <summary>Whether a listed replica runs, and does not say whether it has a cluster.</summary>
    public bool IsRefused => _candidates.IsRefused;

    /// <summary>The other replicas that have a log. An empty replica may vote for them.</summary>
    public Membership Members =>
        new(_candidates.Members.DistinctBy(peer => peer.Id).Select(peer => new Member(peer.Id, peer.Address, MemberRole.Voter)));

    /// <summary>Records the introduction of a replica. It replaces an earlier one from the same address.</summary>
    public void Introduced(PeerIntroduction peer) => _candidates.Take(peer);

    /// <inheritdoc cref="IReplica.Refused"/>
    public void Refused(string address, string reason, TimeSpan now) => _candidates.TakeRefusal(address, reason, now);

    public BootstrapDecision Decide(TimeSpan now)
    {
        _candidates.ForgetRefusals(before: now - options.RefusalMemory);
        if (_candidates.Obstacle() is { } obstacle)
        {
            _majoritySince = null;
            _bootstrapping = null;
            return new BootstrapDecision(null, obstacle);
        }

        ImmutableArray<PeerIntroduction?> candidates = _candidates.Candidates();
        TimeSpan due = Due(candidates, now);
        if (now < due)
        {
            return new BootstrapDecision(null, $"a majority is present; waits briefly for {_candidates.Absent(candidates)}");
        }

        Membership membership = MembershipOf(candidates);
        if (membership.Equals(_bootstrapping))
            return new BootstrapDecision(null, "bootstrap: waits for votes");
        _bootstrapping = membership;
        return new BootstrapDecision(membership, "bootstrap: waits for votes");
    }

    private TimeSpan Due(ImmutableArray<PeerIntroduction?> candidates, TimeSpan now)
    {
        _majoritySince ??= now;
        return _majoritySince.Value + (BootstrapCandidates.IsComplete(candidates) ? TimeSpan.Zero : options.Grace);
    }

    private Membership MembershipOf(ImmutableArray<PeerIntroduction?> candidates)
    {
        List<Member> members = new(candidates.Length);
        for (int i = 0; i < candidates.Length; i++)
        {
            string address = _candidates.Addresses[i];
            members.Add(candidates[i] is { } peer
                ? new Member(peer.Id, address, MemberRole.Voter)
                : new Member(VacantId(address), address, MemberRole.Voter, Vacant: true));
        }

        return new Membership(members);
    }

    private MemberId VacantId(string address)
    {
        if (_vacantIds.TryGetValue(address, out MemberId id))
            return id;
        id = newId();
        _vacantIds.Add(address, id);
        return id;
    }
}
