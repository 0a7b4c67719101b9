using GaleLb.Consensus;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.State;
using GaleLb.State.Addresses;
using GaleLb.State.Commands;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Addresses;

/// <summary>
/// As the leader, withdraws addresses that have had no node for withdraw_after, and announces those that have had one for announce_after.
/// Both times begin again with each leader: without one, the state says nothing about the nodes.
/// </summary>
internal sealed class WithdrawalLeader(
    IReplica replica, StateStore store, CommandProposer proposer, TimeProvider time, ILogger<WithdrawalLeader> log)
    : PeriodicWork(TimeSpan.FromMilliseconds(250), time, log)
{
    private static readonly DecisionTexts Texts = new("A decision about withdrawn addresses was not committed", NoEffect: null);

    private Dictionary<SetWithdrawal, (long Since, TimeSpan Hold)> _waiting = [];
    private ClusterState? _seen;
    private Term? _term;

    protected override async ValueTask RoundAsync(CancellationToken stop)
    {
        Term? term = replica.IsLeading && replica.Status is { LeaderContact: true } status ? status.Term : null;
        if (term != _term)
            (_term, _seen, _waiting) = (term, null, []);
        if (term is null)
            return;
        if (store.State is var state && !ReferenceEquals(state, _seen))
            Follow(state);
        IEnumerable<SetWithdrawal> due = _waiting.Where(w => Time.GetElapsedTime(w.Value.Since) >= w.Value.Hold).Select(w => w.Key);
        foreach (Command entry in Batch.Pack([.. due]))
            await proposer.ProposeDecisionAsync(new CommandEnvelope(entry), Texts, Log, stop);
    }

    private void Follow(ClusterState state)
    {
        Dictionary<SetWithdrawal, (long Since, TimeSpan Hold)> waiting = [];
        foreach (AnycastAddress address in AnycastAddress.All(state))
        {
            SetWithdrawal change = new(address.Address, IsWithdrawn: !address.HasNode(state));
            if (change.IsWithdrawn == state.WithdrawnAddresses.Contains(address.Address))
                continue;
            long since = _waiting.TryGetValue(change, out (long Since, TimeSpan Hold) earlier) ? earlier.Since : Time.GetTimestamp();
            waiting[change] = (since, TimeSpan.FromMilliseconds(change.IsWithdrawn ? address.WithdrawAfterMs : address.AnnounceAfterMs));
        }

        (_seen, _waiting) = (state, waiting);
    }
}
