using GaleLb.Consensus.Wire;
using GaleLb.State.Log;

namespace GaleLb.Consensus;

/// <content>
/// Heartbeats that a follower answers without DotNext.
/// <para>
/// While it is idle, DotNext would restart its election timer for each heartbeat, which wakes several threads. So the follower answers
/// repeated heartbeats itself, and lets that timer end. The pre-vote that DotNext then begins waits here for as long as they arrive.
/// DotNext holds no lock meanwhile, and keeps its leader.
/// </para>
/// <para>While it stores entries or a snapshot, DotNext stops that timer, but handles no other request before the disk has them.</para>
/// </content>
public sealed partial class DotNextReplica
{
    private RepeatedHeartbeat? _repeated;

    /// <summary>The number of requests for which DotNext may be waiting for the disk.</summary>
    private int _storing;

    /// <summary>
    /// Waits while the leader repeats its heartbeat. Returns false if the pre-vote is obsolete: DotNext has handled a request since it
    /// began, and would ignore its result.
    /// </summary>
    internal async Task<bool> AwaitSilenceAsync(CancellationToken token)
    {
        // If DotNext has just seen the heartbeat, it did so after its timer had ended. Then the ordinary rules end this pre-vote.
        return Volatile.Read(ref _repeated) is not { } repeated || IsRecent(repeated) || await repeated.Ended.Task.WaitAsync(token);
    }

    /// <summary>Answers a heartbeat of the present leader. Returns false if DotNext needs the request.</summary>
    private bool TryAnswerAtOnce(CalledMessage call, AppendRequest request)
    {
        bool isLeaderHeartbeat = request.Entries.IsEmpty && Term == request.Term && _cluster.Followed?.Member.Id == request.From;
        if (!isLeaderHeartbeat)
            return false;
        return TryAnswerAgain(call, request) || TryAnswerWhileStoring(call, request);
    }

    /// <summary>Answers a heartbeat that equals the last one.</summary>
    private bool TryAnswerAgain(CalledMessage call, AppendRequest heartbeat)
    {
        if (Volatile.Read(ref _repeated) is not { } last || last.Request with { Entries = heartbeat.Entries } != heartbeat)
            return false;
        if (!TryConfirm(heartbeat.Term) || Volatile.Read(ref _repeated) != last)
            return false;
        // A member without a vote holds no pre-vote: it forgets its leader when the timer ends.
        if (_cluster.Standby && !IsRecent(last))
            return false;
        Answer(call, last.Answer);
        return true;
    }

    /// <summary>Answers a heartbeat whose term and entry are on disk. A later one tells DotNext what is committed.</summary>
    private bool TryAnswerWhileStoring(CalledMessage call, AppendRequest heartbeat)
    {
        (Term term, LogIndex previous) = (heartbeat.Term, heartbeat.PreviousIndex);
        // This replica has heard its leader even if the answer must wait.
        if (Volatile.Read(ref _storing) == 0 || !TryConfirm(term) || !_log.IsOnDisk(term, previous, heartbeat.PreviousTerm))
            return false;
        if (_log.Lacks(heartbeat.Previous))
            return false;
        Answer(call, new AppendResponse(
            Self, heartbeat.From, term, Accepted: true, previous, LogIndex.Zero, heartbeat.PreviousTerm == term ? term : Term.Zero));
        return true;
    }

    /// <summary>Promises a leader to vote for nobody for <see cref="LeaderTimeout"/>. Returns false if its term has ended.</summary>
    private bool TryConfirm(Term leader)
    {
        // Before the term is read again: if this replica votes meanwhile, either the term has changed, or the vote is withheld.
        Volatile.Write(ref _heardAt, Now);
        _cluster.Confirmed(TimeSpan.Zero);
        return Confirm(leader) == leader;
    }

    /// <summary>
    /// Lets the pre-vote continue if the leader may be missed before the next tick. <see cref="BallotOf"/> waits for the rest.
    /// </summary>
    private void NoticeSilence(TimeSpan nextTick)
    {
        if (Now - Volatile.Read(ref _heardAt) >= (LeaderTimeout - nextTick).TotalMilliseconds)
            EndRepetition(mayCampaign: true);
    }

    /// <summary>Passes the next heartbeat to DotNext, and ends <see cref="AwaitSilenceAsync"/>.</summary>
    /// <param name="mayCampaign">False if DotNext has handled a request that restarts its timer, or begins another pre-vote.</param>
    private void EndRepetition(bool mayCampaign) => Interlocked.Exchange(ref _repeated, null)?.Ended.SetResult(mayCampaign);

    private bool IsRecent(RepeatedHeartbeat heartbeat) => Now - heartbeat.At < LeaderTimeout.TotalMilliseconds / 2;

    /// <summary>Counts in <see cref="_storing"/> until it is disposed.</summary>
    private sealed class Storing : IDisposable
    {
        private readonly DotNextReplica _replica;

        public Storing(DotNextReplica replica)
        {
            _replica = replica;
            Interlocked.Increment(ref replica._storing);
        }

        public void Dispose() => Interlocked.Decrement(ref _replica._storing);
    }

    /// <summary>The last heartbeat that this replica has accepted with the help of DotNext.</summary>
    /// <param name="at">Before DotNext got it, by <see cref="Now"/>. DotNext's election timer began then or later.</param>
    private sealed class RepeatedHeartbeat(AppendRequest request, AppendResponse answer, long at)
    {
        public AppendRequest Request => request;

        public AppendResponse Answer => answer;

        public long At => at;

        public TaskCompletionSource<bool> Ended { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
