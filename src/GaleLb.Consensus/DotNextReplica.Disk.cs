using GaleLb.Consensus.Wire;
using GaleLb.State.Log;

namespace GaleLb.Consensus;

/// <content>
/// What a slow or full disk of this replica leads to. A leader applies only entries that are on its own disk, so one with a stalled disk
/// blocks all writes. But an election needs the disks of a majority, and without a leader, the leases of service addresses end. So a leader
/// makes way only for replicas that write faster.
/// </content>
public sealed partial class DotNextReplica
{
    private const int FullDiskBeats = 4;

    private bool _isStalled;

    /// <summary>Since when this replica leads with a full disk, by <see cref="Now"/>; null if it does not.</summary>
    private long? _fullSince;

    /// <summary>How long the disk has been working on the current operation. The log writer reports a full disk itself.</summary>
    private TimeSpan DiskBusy => _log.DiskBlocked ? TimeSpan.Zero : _log.DiskBusy;

    /// <summary>Whether this replica may begin to lead: it can write to its log, and has all entries that it acknowledged.</summary>
    private bool MayLead => !_log.DiskBlocked && DiskBusy < _options.ElectionTimeoutMax && Loss != LogLoss.Certain;

    /// <summary>Whether this leader must give up its leadership for the sake of writes.</summary>
    private bool MustMakeWay => IsFullAlone || Loss == LogLoss.Certain || IsDiskBehind(DiskBusy - _options.ElectionTimeoutMax);

    /// <summary>Equal disks are full after the same entry, so the others get some heartbeats to report that.</summary>
    private bool IsFullAlone => Now - _fullSince >= FullDiskBeats * _options.Raft.HeartbeatTicks * _options.Tick.TotalMilliseconds
        && Answering.Count(WritesBetter) >= _inForce.Quorum && GainsBySuccessor;

    /// <summary>While its log has room for leases, a full leader serves clients better than a successor that is behind.</summary>
    private bool GainsBySuccessor => _log.DiskBlocked || FindSuccessor()?.Handicaps < OwnHandicaps;

    /// <summary>Whether the next entry would take space that a full disk needs for elections and addresses.</summary>
    private bool NeedsFullDisk =>
        _log.DiskFull || (_cluster.Members.Any(p => p.IsDiskFull) && 1 + Answering.Count(p => !p.IsDiskFull) < _inForce.Quorum);

    private IEnumerable<ClusterPeer> Answering => _cluster.Members.Where(p => p.IsRemote && IsFresh(p.AnsweredAt));

    /// <summary>Whether a voter has space, or has at least stored what this full disk has not.</summary>
    private bool WritesBetter(ClusterPeer voter) => !voter.IsDiskFull || (_log.DiskBlocked && voter.Match > _applier.Committed);

    /// <param name="hasLeader">Without one, even a short stall matters, because each vote needs the disk.</param>
    private string? FindDiskFailure(bool hasLeader)
    {
        TimeSpan limit = hasLeader || DiskBusy >= _options.DiskStallMax ? _options.DiskStallMax : _options.ElectionTimeoutMax;
        return _log.DiskFailure ?? (DiskBusy >= limit ? $"The disk has not responded for {limit.TotalSeconds:0.###} s." : null);
    }

    /// <summary>Whether the other voters are a quorum by themselves, and each of that quorum stores entries in half of this time.</summary>
    private bool IsDiskBehind(TimeSpan overdue) => overdue >= TimeSpan.Zero && CountFaster(overdue / 2) >= _inForce.Quorum;

    private int CountFaster(TimeSpan than) => Answering.Count(p => p.StoreTime <= than);

    /// <summary>Steps down, and asks the best successor to campaign at once, so that leases are renewed in time.</summary>
    private async Task MakeWayAsync(Term term)
    {
        MemberProgress? successor = FindSuccessor();
        // A voter with a longer log would refuse it. A later tick tries again.
        if (Answering.Any(voter => voter.Match > successor?.Match))
            return;
        if (await _cluster.StepDownAsync(_stop.Token) && successor is not null)
            Calls.Notify(new TimeoutNow(Self, successor.Id, term));
    }

    /// <summary>The status has no progress before the first entry of this term is committed, which this disk may prevent.</summary>
    private MemberProgress? FindSuccessor() => (Status with { Progress = Progress(_log.LastIndex) }).FindSuccessor();

    private void NoteStall()
    {
        TimeSpan busy = DiskBusy;
        bool isStalled = busy >= _options.ElectionTimeoutMax;
        if (isStalled == _isStalled)
            return;
        _isStalled = isStalled;
        _observer.Noted(isStalled
            ? $"The disk has not responded for {busy.TotalMilliseconds:0} ms: until it does, this replica leaves leading to faster ones."
            : "The disk responds again: this replica works normally.");
    }
}
