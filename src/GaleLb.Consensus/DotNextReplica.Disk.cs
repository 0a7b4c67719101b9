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
    private bool _isStalled;

    /// <summary>How long the disk has been working on the current operation. The log writer reports a full disk itself.</summary>
    private TimeSpan DiskBusy => _log.DiskFull ? TimeSpan.Zero : _log.DiskBusy;

    private string? DiskFailure => _log.DiskFailure
        ?? (DiskBusy >= _options.DiskStallMax ? $"The disk has not responded for {_options.DiskStallMax.TotalSeconds:0.###} s." : null);

    /// <summary>Whether this replica may begin to lead: it can write to its disk, and has all entries that it acknowledged.</summary>
    private bool MayLead => !_log.DiskFull && DiskBusy < _options.ElectionTimeoutMax && Loss != LogLoss.Certain;

    /// <summary>Whether this leader must give up its leadership for the sake of writes.</summary>
    private bool MustMakeWay => _log.DiskFull || Loss == LogLoss.Certain || IsDiskBehind(DiskBusy - _options.ElectionTimeoutMax);

    /// <summary>Whether the other voters are a quorum by themselves, and each of that quorum stores entries in half of this time.</summary>
    private bool IsDiskBehind(TimeSpan overdue) => overdue >= TimeSpan.Zero && CountFaster(overdue / 2) >= _inForce.Quorum;

    private int CountFaster(TimeSpan than) => _cluster.Members.Count(p => p.IsRemote && IsFresh(p.AnsweredAt) && p.StoreTime <= than);

    /// <summary>Steps down, and asks the member with the longest log to campaign at once, so that leases are renewed in time.</summary>
    private async Task MakeWayAsync(Term term)
    {
        ClusterPeer? successor = _cluster.Members.Where(p => p.IsRemote && IsFresh(p.AnsweredAt)).MaxBy(p => p.Match);
        if (await _cluster.StepDownAsync(_stop.Token) && successor is not null)
            Calls.Notify(new TimeoutNow(Self, successor.Member.Id, term));
    }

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
