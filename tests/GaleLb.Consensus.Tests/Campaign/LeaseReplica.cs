using GaleLb.Decisions.Leases;
using GaleLb.Simulation.Tests.Leases;
using GaleLb.State;
using GaleLb.State.Addresses;
using GaleLb.State.Commands;
using GaleLb.State.Log;

namespace GaleLb.Consensus.Tests.Campaign;

/// <summary>Connects the leases of one process to its real engine.</summary>
internal sealed class LeaseReplica : ILeaseReplica
{
    /// <summary>For read barriers and proposals.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1);

    private readonly StateWorkload _workload;
    private readonly ListAndState _machine;
    private readonly PlantedBug _bug;
    private readonly LeaseGranter _granter;

    public LeaseReplica(StateWorkload workload, TestCluster.Node node, ListAndState machine, Random random, PlantedBug bug)
    {
        (_workload, Node, _machine, _bug) = (workload, node, machine, bug);
        _granter = new LeaseGranter(this, random, bug switch
        {
            PlantedBug.ReassignEarly => LeaseBug.ReassignEarly,
            PlantedBug.WaitByOwnFile => LeaseBug.WaitByOwnFile,
            _ => LeaseBug.None,
        });
    }

    public TestCluster.Node Node { get; }

    public MemberId Self => Node.Replica.Self;

    public TimeSpan Clock => _workload.Clock;

    public (Term Term, MemberId Leader) Leadership => Node.Replica.Status is var status ? (status.Term, status.Leader) : default;

    public Membership Members => Node.Replica.Status.Membership;

    public ClusterState State => _machine.State;

    public FailoverTime Configured => _workload.Files.Of(Node.Number);

    private bool HasEnded => Volatile.Read(ref Node.IsKilled.Value) || _workload.IsStopped;

    public TimeSpan? SinceLeaderBefore(Term term)
    {
        TimeSpan? since = _bug == PlantedBug.EarlierLeaderForgotten ? TimeSpan.FromMinutes(1) : Node.Replica.SinceLeaderBefore(term);
        // The clock is read afterwards, so that the moment does not seem earlier than it was.
        if (Clock - since is { } at)
            _workload.Confirmations.Reported(term, Self, at, Leadership == (term, Self) ? Members : null);
        return since;
    }

    public TimeSpan? SinceConfirmed(Term term)
    {
        TimeSpan now = Clock;
        if (Node.Replica.SinceConfirmed(term) is not { } real)
            return null;
        TimeSpan since = _bug == PlantedBug.QuorumAssumed ? TimeSpan.Zero : real;
        _workload.Confirmations.Confirmed(term, now - since);
        return since;
    }

    public void ReadBarrier(Action passed)
    {
        (TimeSpan calledAt, Term term) = (Clock, Leadership.Term);
        _ = ContinueAsync(async late => (await Node.Replica.ReadBarrierAsync(late)).Index is not null, () =>
        {
            if (Leadership == (term, Self))
                _workload.Confirmations.Confirmed(term, calledAt);
            passed();
        });
    }

    public void Propose(Command command)
    {
        byte[] payload = ListAndState.Encode(command, new LogTime((long)Clock.TotalMilliseconds));
        _ = ContinueAsync(async late => (await Node.Replica.ProposeAsync(payload, late)).Outcome == ProposalOutcome.Committed, () => { });
    }

    public void Call(MemberId leader, LeaseRequest request, Action<LeaseAnswer> answered)
    {
        if (_workload.Find(leader) is { } callee)
            Send(callee, () => callee._granter.Receive(request, answer => callee.Send(this, () => answered(answer))));
    }

    public void After(TimeSpan delay, Action action) => _ = ContinueAsync(
        async _ =>
        {
            await Task.Delay(delay, CancellationToken.None);
            return true;
        },
        action);

    private void Send(LeaseReplica to, Action receive)
    {
        if (to == this)
            After(TimeSpan.Zero, receive);
        else
            _workload.Network.Carry(Node.Number, to.Node.Number, () => to.After(TimeSpan.Zero, receive));
    }

    /// <summary>Begins some work. If it succeeds and the process still runs, calls back under the lock of the workload.</summary>
    private async Task ContinueAsync(Func<CancellationToken, Task<bool>> work, Action succeeded)
    {
        using CancellationTokenSource late = new(Timeout);
        try
        {
            if (!await work(late.Token).ConfigureAwait(ConfigureAwaitOptions.ForceYielding))
                return;
            lock (_workload.Gate)
            {
                if (!HasEnded)
                    succeeded();
            }
        }
        catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException && (HasEnded || late.IsCancellationRequested))
        {
            // The replica was killed, or has no majority. The next request follows soon.
        }
        catch (Exception e)
        {
            _workload.Fail($"leases of replica {Node.Number} failed: {e}");
        }
    }
}
