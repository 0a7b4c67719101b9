using System.Collections.Immutable;
using GaleLb.Consensus;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Cluster;

/// <summary>
/// Compares this replica's forwarding table with those of other replicas at the same index. They must be equal. A difference is
/// a bug or a hardware fault, and is reported in log, status and metrics.
/// </summary>
internal sealed class DivergenceMonitor(
    IStatusSource replica, ITableSource tables, PeerNetwork network, TimeProvider time,
    ILogger<DivergenceMonitor> log) : PeriodicWork(TimeSpan.FromMilliseconds(500), time, log)
{
    // A difference stays until a later comparison shows none. Tables can be compared only at equal indexes, which are rare in
    // a busy cluster.
    private ImmutableSortedDictionary<string, string> _differences = ImmutableSortedDictionary.Create<string, string>(
        StringComparer.Ordinal);
    private volatile string? _alarm;

    /// <summary>Names the replicas whose tables differ, and the index; null if there are none.</summary>
    public string? Alarm => _alarm;

    /// <summary>As <see cref="IReplica.Lacks"/>. The tables of different histories are not compared.</summary>
    public required Func<LogMark, bool> Lacks { get; init; }

    protected override ValueTask RoundAsync(CancellationToken stop)
    {
        Follow();
        return ValueTask.CompletedTask;
    }

    /// <summary>Compares the current tables once.</summary>
    internal void Follow()
    {
        ReplicaStatus now = replica.Status;
        TableView own = tables.View;
        ImmutableSortedDictionary<string, string> before = _differences;
        foreach (string gone in before.Keys.Where(address => now.Membership.Find(address) is null))
            _differences = _differences.Remove(gone);
        foreach (Member member in now.Membership.Members)
        {
            if (member.Id != now.Self && network.Directory.Find(member.Id) is { Refusal: null } peer && network.IsReachable(peer))
                Compare(own, peer);
        }

        if (_differences.Keys.SequenceEqual(before.Keys, StringComparer.Ordinal))
            return;
        _alarm = _differences.IsEmpty
            ? null
            : $"ALARM: replicas have different forwarding tables at the same index: {string.Join("; ", _differences.Values)}. "
                + "Copy all data directories and report this error";
        if (_alarm is { } alarm)
            Log.LogError("{Alarm}", alarm);
        else
            Log.LogInformation("The replicas' forwarding tables are equal again since index {Index}", own.Index);
    }

    private void Compare(TableView own, PeerRecord peer)
    {
        if (peer.Introduction!.AppliedIndex != own.Index.Value || Lacks(peer.Introduction.Committed()))
            return;
        if (peer.Introduction.TableDigest == own.Digest)
        {
            _differences = _differences.Remove(peer.Address);
        }
        else if (!_differences.ContainsKey(peer.Address))
        {
            _differences = _differences.Add(
                peer.Address,
                $"at {own.Index} {peer.Address} has {Short(peer.Introduction.TableDigest)}, this replica {Short(own.Digest)}");
        }
    }

    private static string Short(string digest) => digest[..Math.Min(12, digest.Length)];
}
