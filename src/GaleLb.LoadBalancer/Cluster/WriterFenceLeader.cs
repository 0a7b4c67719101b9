using GaleLb.Consensus;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Scheduling;

namespace GaleLb.LoadBalancer.Cluster;

/// <summary>
/// As the leader, sets <see cref="ClusterState.WriterFence"/> while a balancer is unheard and its <see cref="WriterLease"/> may last. So a
/// new writer waits only if another replica may still send clients to the former one.
/// </summary>
/// <param name="keeps">Whether without_quorum is "keep". No lease ends then, so waiting gains nothing.</param>
internal sealed class WriterFenceLeader(
    IStatusSource replica, IStateSource store, Func<MemberId, bool> isWitness, Func<Command, CancellationToken, Task> propose, bool keeps,
    TimeProvider time, ILogger<WriterFenceLeader> log) : PeriodicWork(WorkThread.Interval, time, log)
{
    /// <summary>A lease, on a clock that may run a tenth slower.</summary>
    private static readonly TimeSpan Wait = FirstScheduler.Lease * 1.1;

    /// <summary>The balancers that are unheard or catching up: since when, and the last entry that they are taken to have.</summary>
    private readonly Dictionary<MemberId, (long Since, LogIndex Known)> _unheard = [];

    /// <summary>The balancers that have answered in this term.</summary>
    private readonly HashSet<MemberId> _answered = [];
    private Term? _term;

    protected override async ValueTask RoundAsync(CancellationToken stop)
    {
        ReplicaStatus status = replica.Status;
        ClusterState state = store.State;
        Term? term = status.Role == RaftRole.Leader ? status.Term : null;
        if (term != _term)
        {
            _term = term;
            _unheard.Clear();
            _answered.Clear();
        }

        if (term is null || state.StateVersion < StateVersions.SafeDefaults)
            return;
        Follow(status, state.WriterFence);
        LogIndex? fence = _unheard.Values.Where(one => Time.GetElapsedTime(one.Since) < Wait).Min(one => (LogIndex?)one.Known);
        if (fence is not null && (keeps || !state.Services.Values.Any(service => service.Definition.Scheduler == Scheduler.First)))
            fence = null;
        if (fence != state.WriterFence)
            await propose(new SetWriterFence(fence), stop);
    }

    /// <param name="inherited">A new leader knows only this of a balancer that has never answered it.</param>
    private void Follow(ReplicaStatus status, LogIndex? inherited)
    {
        foreach (MemberProgress member in status.Progress)
        {
            if (status.Membership.Find(member.Id) is not { Vacant: false } || isWitness(member.Id))
                continue;
            if (!member.RecentlyActive)
            {
                LogIndex known = _answered.Contains(member.Id) ? member.Match : inherited ?? status.LastIndex;
                _unheard.TryAdd(member.Id, (Time.GetTimestamp(), known));
            }
            else if (member.Match >= status.CommitIndex)
            {
                _answered.Add(member.Id);
                _unheard.Remove(member.Id);
            }
        }
    }
}
