using DotNext.Net.Cluster;
using GaleLb.Consensus.Log;
using GaleLb.State.Log;

namespace GaleLb.Consensus;

/// <summary>Sends the leader's log to members without a vote. DotNext knows only voters.</summary>
/// <param name="interval">The time between two requests if there is nothing new.</param>
internal sealed class ObserverReplication(
    DurableLog log, Applier applier, Func<Member, ClusterPeer> connect, TimeSpan interval, TimeProvider time)
{
    private readonly Dictionary<Member, (ClusterPeer Peer, Task Sending)> _observers = [];

    /// <summary>The observers that this leader sends its log to.</summary>
    public IReadOnlyList<ClusterPeer> Peers { get; private set; } = [];

    /// <summary>Begins and ends the replication to observers, so that it matches a membership.</summary>
    /// <param name="leading">The term of this leadership.</param>
    /// <param name="leadership">Ends with this leadership.</param>
    public void Follow(Membership membership, Term leading, CancellationToken leadership)
    {
        Member[] wanted = leadership.IsCancellationRequested ? [] : [.. membership.Members.Where(m => m.Role == MemberRole.Observer)];
        if (wanted.Length == 0 && _observers.Count == 0)
            return;
        foreach ((Member member, (ClusterPeer peer, Task sending)) in _observers.ToArray())
        {
            if (sending.IsCompleted || !wanted.Contains(member))
            {
                peer.Dispose();
                _observers.Remove(member);
            }
        }

        foreach (Member member in wanted)
        {
            if (!_observers.ContainsKey(member))
            {
                ClusterPeer peer = connect(member);
                _observers.Add(member, (peer, SendAsync(peer, leading, leadership)));
            }
        }

        Peers = [.. _observers.Values.Select(o => o.Peer)];
    }

    private async Task SendAsync(ClusterPeer peer, Term leading, CancellationToken leadership)
    {
        Task news = Task.CompletedTask;
        while (!leadership.IsCancellationRequested && !peer.IsRemoved)
        {
            LogIndex last = log.LastIndex;
            try
            {
                await peer.ReplicateAsync(leading, last, last, applier.Committed, leadership).ConfigureAwait(false);
            }
            catch (Exception e) when (e is MemberUnavailableException or OperationCanceledException)
            {
                // It is absent, or the leadership has ended.
            }

            if (news.IsCompleted)
                news = applier.AppliedAsync(applier.Applied.Next(), leadership);
            await Task.WhenAny(news, Task.Delay(interval, time, CancellationToken.None)).ConfigureAwait(false);
        }
    }
}
