using System.Net;
using GaleLb.Decisions.Leases;
using GaleLb.State;
using GaleLb.State.Addresses;
using GaleLb.State.Commands;
using GaleLb.State.Log;

namespace GaleLb.Simulation.Tests.Leases;

/// <summary>Calls the production <see cref="AddressLeases"/> as <c>AddressLeader</c> of gale-lb does, but with callbacks.</summary>
/// <param name="fitnessOf">How well each replica serves clients; null if that is unknown.</param>
internal sealed class LeaseGranter(ILeaseReplica replica, Random random, LeaseBug bug, Func<MemberId, ReplicaFitness>? fitnessOf = null)
{
    private static readonly TimeSpan ComparisonInterval = TimeSpan.FromMilliseconds(500);

    private readonly AddressLeases _leases = new()
    {
        FitnessOf = fitnessOf ?? (_ => ReplicaFitness.Unknown),
        IntroducedNetworks = () => ClusterNetworks.None,
    };

    /// <summary>The last term in which a read barrier has succeeded.</summary>
    private Term _confirmedTerm;
    private TimeSpan _decidesAt, _comparesAt;

    private TimeSpan Now => bug == LeaseBug.ReassignEarly ? replica.Clock * 2 : replica.Clock;

    private FailoverTime Granted => replica.State.FailoverTimes.Granted;

    private Term? LeadingTerm => replica.Leadership is var (term, leader) && leader == replica.Self ? term : null;

    public bool MayBeLeased(IPAddress address) => LeadingTerm is not { } term || (_leases.Term == term && _leases.IsLeased(address, Now));

    /// <summary>Answers a request in one of the ways of gale-lb, or not at all.</summary>
    public void Receive(LeaseRequest request, Action<LeaseAnswer> reply)
    {
        TimeSpan receivedAt = Now;
        if (!request.Returned.IsEmpty || random.Next(4) == 0)
        {
            AnswerAfterBarrier(request, reply);
            return;
        }

        // The answer leaves with the next heartbeat.
        replica.After(Granted.Interval * random.NextDouble(), () =>
        {
            if (AnswerAtOnce(request, receivedAt, Granted.AnswerTimeout) is { } answer)
                reply(answer);
            else
                AnswerAfterBarrier(request, reply);
        });
    }

    private void AnswerAfterBarrier(LeaseRequest request, Action<LeaseAnswer> reply)
    {
        if (LeadingTerm is not { } term)
            return;
        TimeSpan calledAt = Now;
        if (_leases.Term is not { } known || known < term)
            _leases.BecomeLeader(term, calledAt);
        bool isAnswered = false;
        void Passed()
        {
            if (isAnswered || LeadingTerm != term)
                return;
            (isAnswered, _confirmedTerm) = (true, term);
            if (Answer(term, request, Now) is { } answer)
                reply(answer);
        }

        if (bug == LeaseBug.GrantWithoutBarrier && _confirmedTerm == term)
            replica.After(TimeSpan.Zero, Passed);
        else
            replica.ReadBarrier(Passed);
        if (request.From != replica.Self)
            return;

        // If the barrier is late, the leader gives itself a shorter lease from what a quorum has confirmed before.
        replica.After(Granted.AnswerTimeout, () =>
        {
            if (!isAnswered && AnswerAtOnce(request, calledAt, Granted.Lease) is { } answer)
            {
                isAnswered = true;
                reply(answer);
            }
        });
    }

    private LeaseAnswer? AnswerAtOnce(LeaseRequest request, TimeSpan receivedAt, TimeSpan confirmedBeforeMax)
    {
        // Read before the engine is asked, so that the confirmation does not seem later than it was.
        TimeSpan now = Now;
        if (replica.SinceConfirmed(_confirmedTerm) is not { } since)
            return null;
        TimeSpan before = receivedAt - (now - since);
        return before <= confirmedBeforeMax && Answer(_confirmedTerm, request, receivedAt) is { } answer
            ? answer with { ConfirmedBefore = before > TimeSpan.Zero ? before : TimeSpan.Zero }
            : null;
    }

    private LeaseAnswer? Answer(Term term, LeaseRequest request, TimeSpan receivedAt)
    {
        if (bug == LeaseBug.ForgetEarlierLeaders)
            request = request with { Term = term, SinceEarlierLeader = TimeSpan.FromMinutes(1) };
        ClusterState state = replica.State;
        if (bug is LeaseBug.WaitByOwnFile or LeaseBug.ShortenAtOnce)
        {
            FailoverTime waited = bug == LeaseBug.ShortenAtOnce ? Granted : replica.Configured;
            state = state with { FailoverTimes = state.FailoverTimes with { InForce = waited } };
        }

        LeaseAnswer? answer = _leases.Answer(term, state, request, receivedAt);
        if (answer is not null)
            Propose(state);
        return answer;
    }

    private void Propose(ClusterState state)
    {
        foreach (AssignAddress decided in Now < _decidesAt ? [] : _leases.Decide(state, () => replica.Members, Now))
        {
            _decidesAt = Now + Granted.Interval;
            replica.Propose(decided);
        }

        if (Now < _comparesAt)
            return;
        _comparesAt = Now + ComparisonInterval;
        if (_leases.DecideFailoverTime(state, () => replica.Members, Now) is { } change)
            replica.Propose(change);
        foreach (MoveAddress move in _leases.FindBetterHolders(state, () => replica.Members, Now))
            replica.Propose(move);
    }
}
