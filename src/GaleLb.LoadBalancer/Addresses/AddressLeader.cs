using System.Collections.Immutable;
using System.Net;
using GaleLb.Consensus;
using GaleLb.Decisions.Leases;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.State.Commands;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Addresses;

/// <summary>
/// Answers the lease requests of all replicas while this one leads, and proposes assignments. It works only when asked, so clusters whose
/// addresses do not move pay nothing.
/// </summary>
internal sealed class AddressLeader(
    IReplica replica, StateStore store, CommandProposer proposer, LatestFitness fitness, TimeProvider time, ILogger<AddressLeader> log)
{
    private static readonly TimeSpan ProposalTimeout = TimeSpan.FromSeconds(1);
    private static readonly DecisionTexts Texts =
        new("Assignments of service addresses were not committed", "an assignment of a service address had no effect");

    /// <summary>How often the leader looks for replicas that serve an address better than its holder, and at their files.</summary>
    private static readonly TimeSpan ComparisonInterval = TimeSpan.FromMilliseconds(500);

    private readonly Lock _gate = new();
    private readonly AddressLeases _leases = new()
    {
        FitnessOf = member => fitness.View.Of(member),
        IntroducedNetworks = () => fitness.View.Networks,
    };

    private readonly long _started = time.GetTimestamp();
    private bool _isProposing;

    /// <summary>The proposal of moves has a task of its own, so that it never delays the assignments after a failure.</summary>
    private Task _moving = Task.CompletedTask;
    private TimeSpan _comparedAt;

    /// <summary>
    /// The last term in which a read barrier has succeeded. Since then, this replica has applied what earlier leaders committed.
    /// </summary>
    private ulong _confirmedTerm;

    /// <summary>The time by which requests and leases are measured.</summary>
    public TimeSpan Now => time.GetElapsedTime(_started);

    /// <summary>Returns null if this replica does not lead, or if no majority confirmed that in time.</summary>
    public async Task<LeaseAnswer?> AnswerAsync(LeaseRequest request, CancellationToken cancellation)
    {
        if (LeadingTerm() is not { } term)
            return null;
        lock (_gate)
        {
            if (_leases.Term is not { } known || known < term)
                _leases.BecomeLeader(term, Now);
        }

        TimeSpan receivedAt = Now;
        Task<ReadResult> barrier = replica.ReadBarrierAsync(cancellation);
        // The barrier also waits until a large entry is applied.
        await ((Task)barrier.WaitAsync(store.State.FailoverTimes.Granted.AnswerTimeout / 4, time, cancellation))
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!barrier.IsCompleted && AnswerAtOnce(request, receivedAt) is { } early)
            return early;
        if ((await barrier).Index is null || LeadingTerm() != term)
            return null;
        Volatile.Write(ref _confirmedTerm, term.Value);
        return Answer(term, request, receivedAt: null);
    }

    /// <summary>
    /// Answers without a read barrier, if a quorum has answered this leader's heartbeats just before the request arrived. The leases count
    /// from these. Null if a barrier is needed.
    /// </summary>
    /// <param name="receivedAt">See <see cref="Now"/>.</param>
    /// <param name="confirmedBeforeMax">
    /// How long before the request the quorum may have answered. The lease becomes shorter by that time.
    /// </param>
    public LeaseAnswer? AnswerAtOnce(LeaseRequest request, TimeSpan receivedAt, TimeSpan? confirmedBeforeMax = null)
    {
        // Read before the engine is asked, so that the confirmation does not seem later than it was.
        TimeSpan now = Now;
        Term term = new(Volatile.Read(ref _confirmedTerm));
        if (replica.SinceConfirmed(term) is not { } since)
            return null;

        TimeSpan before = receivedAt - (now - since);
        confirmedBeforeMax ??= store.State.FailoverTimes.Granted.AnswerTimeout;
        if (before > confirmedBeforeMax || Answer(term, request, receivedAt) is not { } answer)
            return null;
        return answer with { ConfirmedBefore = before > TimeSpan.Zero ? before : TimeSpan.Zero };
    }

    /// <summary>Whether the holder of an address may have a lease. Only the leader knows that it has none.</summary>
    public bool MayBeLeased(IPAddress address)
    {
        lock (_gate)
            return LeadingTerm() is not { } term || (_leases.Term == term && _leases.IsLeased(address, Now));
    }

    /// <summary>Takes a replica's report that it has lost its nodes. The next request then looks for better holders.</summary>
    public void Compared(MemberId holder, ReachComparison comparison)
    {
        lock (_gate)
        {
            if (LeadingTerm() is not { } term || _leases.Term != term || !_leases.Compared(holder, comparison, Now))
                return;
            _comparedAt = Now - ComparisonInterval;
        }

        log.LogInformation("No node answers replica {Holder} or its clients, and another replica reaches them", holder);
    }

    private LeaseAnswer? Answer(Term term, LeaseRequest request, TimeSpan? receivedAt)
    {
        LeaseAnswer? answer;
        ImmutableArray<AssignAddress> decided = [];
        lock (_gate)
        {
            // Read inside of the lock: a state from before another decision would revive what that one has ended.
            State.ClusterState state = store.State;
            // The state of a later term may have longer leases than its leader expects from this one.
            if (LeadingTerm() != term)
                return null;
            answer = _leases.Answer(term, state, request, receivedAt ?? Now);
            if (answer is not null && !_isProposing)
                decided = _leases.Decide(state, () => replica.Status.Membership, Now);
            _isProposing |= !decided.IsEmpty;
            if (answer is not null)
                CompareReplicas(state);
        }

        if (!decided.IsEmpty)
            _ = AssignAsync(decided);
        return answer;
    }

    private Term? LeadingTerm() => replica.Status is { Role: RaftRole.Leader } status ? status.Term : null;

    /// <summary>Called with the lock held.</summary>
    private void CompareReplicas(State.ClusterState state)
    {
        if (!_moving.IsCompleted || Now < _comparedAt + ComparisonInterval)
            return;
        _comparedAt = Now;
        if (_leases.DecideFailoverTime(state, () => replica.Status.Membership, Now) is { } change)
        {
            if (change.Completes == LogIndex.Zero)
                log.LogInformation("The failover time changes from {Former} to {Time}", state.FailoverTimes.Granted, change.Time);
            _moving = Work.Leases.RunAsync(() => ProposeAsync([change]));
            return;
        }

        ImmutableArray<MoveAddress> moves = _leases.FindBetterHolders(state, () => replica.Status.Membership, Now);
        if (moves.IsEmpty)
            return;
        _moving = Work.Leases.RunAsync(() =>
        {
            foreach (MoveAddress move in moves)
                log.LogWarning("Service address {Address} moves to replica {To}, which serves it better", move.Address, move.To);
            return ProposeAsync([.. moves]);
        });
    }

    private async Task AssignAsync(ImmutableArray<AssignAddress> decided)
    {
        await ProposeAsync([.. decided]);
        lock (_gate)
            _isProposing = false;
    }

    /// <summary>Proposes the commands within one common deadline, until an entry is not committed. It never throws.</summary>
    private async Task ProposeAsync(ImmutableArray<Command> decided)
    {
        try
        {
            using CancellationTokenSource timeout = new(ProposalTimeout, time);
            foreach (Command entry in Batch.Pack(decided))
            {
                if (await proposer.ProposeDecisionAsync(new CommandEnvelope(entry), Texts, log, timeout.Token) is null)
                    return;
            }
        }
        catch (Exception error)
        {
            log.LogError(error, "Service addresses could not be assigned; retrying");
        }
    }
}
