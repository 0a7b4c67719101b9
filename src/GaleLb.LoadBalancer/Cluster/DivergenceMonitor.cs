using System.Collections.Immutable;
using GaleLb.Consensus;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.Platform;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Cluster;

/// <summary>
/// Compares this replica's forwarding table and its whole state with those of other replicas at the same index. They must be equal.
/// A difference is a bug or a hardware fault. It is only reported, since no replica can tell which one is right.
/// </summary>
internal sealed class DivergenceMonitor(
    IStatusSource replica, ITableSource tables, StateDigester states, PeerNetwork network, TimeProvider time,
    ILogger<DivergenceMonitor> log) : PeriodicWork(TimeSpan.FromMilliseconds(500), time, log)
{
    // A difference stays until a later comparison shows none. Tables can be compared only at equal indexes, which are rare in
    // a busy cluster.
    private ImmutableSortedDictionary<string, string> _differences = ImmutableSortedDictionary.Create<string, string>(
        StringComparer.Ordinal);
    private volatile string? _alarm;

    /// <summary>The members with another state, and the index at which that was first seen. Only an equal digest removes one.</summary>
    private volatile ImmutableSortedDictionary<MemberId, string> _otherStates = ImmutableSortedDictionary<MemberId, string>.Empty;

    /// <summary>Names the replicas whose tables differ, and the index; null if there are none.</summary>
    public string? Alarm => _alarm;

    /// <summary>Names the replicas whose states differ, and the index; null if there are none.</summary>
    public string? StateDifference => _otherStates is { IsEmpty: false } others
        ? $"The state here differs from that of {string.Join(", and of ", others.Values.Order(NaturalOrder.Instance))}"
        : null;

    /// <summary>As <see cref="IReplica.Lacks"/>. Replicas with different histories are not compared.</summary>
    public required Func<LogMark, bool> Lacks { get; init; }

    protected override ValueTask RoundAsync(CancellationToken stop)
    {
        Follow();
        return ValueTask.CompletedTask;
    }

    /// <summary>Compares the current tables and the latest digests of states once.</summary>
    internal void Follow()
    {
        ReplicaStatus now = replica.Status;
        TableView own = tables.View;
        ImmutableSortedDictionary<string, string> before = _differences;
        foreach (string gone in before.Keys.Where(address => now.Membership.Find(address) is null))
            _differences = _differences.Remove(gone);
        _otherStates = _otherStates.RemoveRange(_otherStates.Keys.Where(member => now.Membership.Find(member) is null));
        foreach (Member member in now.Membership.Members)
        {
            PeerRecord? peer = network.Directory.Find(member.Id);
            if (member.Id == now.Self || !network.IsAvailable(peer) || Lacks(peer!.Introduction!.Committed()))
                continue;
            CompareTables(own, peer);
            CompareStates(peer);
        }

        if (_differences.Keys.SequenceEqual(before.Keys, StringComparer.Ordinal))
            return;
        _alarm = _differences.IsEmpty
            ? null
            : $"ALARM: replicas have different forwarding tables at the same index: {string.Join("; ", _differences.Values)}";
        if (_alarm is { } alarm)
            Log.LogError("{Alarm}", alarm);
        else
            Log.LogInformation("The replicas' forwarding tables are equal again since index {Index}", own.Index);
    }

    private void CompareStates(PeerRecord peer)
    {
        // A replica without a digest names the index 0.
        if (states.Latest is not { } own || peer.Introduction!.StateIndex != own.Index.Value)
            return;
        if (peer.Introduction.StateDigest == own.Digest)
            _otherStates = _otherStates.Remove(peer.Id);
        else if (!_otherStates.ContainsKey(peer.Id))
            _otherStates = _otherStates.Add(peer.Id, $"{peer.Address} at index {own.Index}");
    }

    private void CompareTables(TableView own, PeerRecord peer)
    {
        if (peer.Introduction!.AppliedIndex != own.Index.Value)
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
