using GaleLb.Consensus.Wire;
using GaleLb.State.Log;

namespace GaleLb.Consensus.Tests;

/// <content>
/// Who leads, and how time passes. A pause of the process must change no result, so a test uses one of three kinds of cluster:
/// <list type="bullet">
/// <item>By default, the election timeout is a minute. A leader stays until the test elects another with <see cref="ElectAsync"/>.</item>
/// <item>
/// With a <see cref="ManualTime"/>, the timeouts are those of production, and only DotNext's own timers last a minute. The test elects the
/// leader, and lets time pass with <see cref="BeatAsync"/>.
/// </item>
/// <item>With <see cref="ElectsByTimeout"/>, the leader can change at any time. The test asserts only what holds with any leader.</item>
/// </list>
/// </content>
internal sealed partial class TestCluster
{
    public static readonly TimeSpan Heartbeat = TimeSpan.FromMilliseconds(50);
    public static readonly TimeSpan ElectionTimeout = new ReplicaOptions { Address = "", Addresses = [] }.ElectionTimeoutMin;

    /// <summary>Not longer, because DotNext refuses all votes for this time after the machine has booted.</summary>
    private static readonly TimeSpan LongTimeout = TimeSpan.FromMinutes(1);

    /// <summary>The requests of leaders that replicas have received and not answered yet. <see cref="_cut"/> guards it.</summary>
    private readonly Dictionary<(Node To, ulong Call), Node> _unanswered = [];

    /// <summary>Whether the replicas that start from now on campaign by themselves, with the timeouts of production.</summary>
    public bool ElectsByTimeout { get; set; }

    /// <summary>Whether the test holds the disk of a replica, so that <see cref="BeatAsync"/> must not wait for it.</summary>
    public Func<int, bool> IsDiskHeld { get; init; } = static _ => false;

    private Node[] Connected => [.. Running.Where(n => !IsCut(n.Number))];

    private Node? Leader => Connected.Where(n => n.Replica.IsLeading).MaxBy(n => n.Engine.Term);

    public Task<Node> LeaderAsync() => EventuallyAsync("one replica leads", () => Leader);

    /// <summary>Starts all replicas and elects one, which is replica 0 in a new cluster.</summary>
    public Task<Node> StartAllAsync()
    {
        StartAll();
        return ElectAsync();
    }

    /// <summary>Lets one of the connected replicas campaign, by default the first with the longest log. Waits until it leads.</summary>
    public async Task<Node> ElectAsync(int? number = null)
    {
        await DrainAsync();
        Node[] connected = Connected;
        Node candidate = number is not null ? connected.Single(n => n.Number == number)
            : connected.Where(n => n.Engine.Log.Members.Membership.Find(n.Replica.Self) is not { Role: MemberRole.Observer })
                .MaxBy(n => (n.Engine.Log.LastEntry.Term, n.Engine.Log.LastIndex))!;
        // A single voter campaigns by itself.
        if (connected.Length > 1)
        {
            Node[] required = candidate.Engine.Log.LastIndex == LogIndex.Zero ? connected : [candidate];
            bool KnowsVoters(DotNextReplica voter) =>
                required.All(n => voter.Log.Members.Membership.IsVoter(n.Replica.Self)) && voter.IsMembershipInForce;
            await UntilAsync("all know the candidate", () => connected.All(n => KnowsVoters(n.Engine)), passing: Heartbeat);
            await UntilAsync("the candidate's disk responds", () => candidate.Engine.MayCampaign);
            await candidate.Engine.CampaignAsync();
        }

        await UntilAsync($"replica {candidate.Number} leads", () => candidate.Replica.IsLeading);
        return candidate;
    }

    /// <summary>Waits until the replicas have handled what they received from leaders that are now stopped or cut off.</summary>
    public Task DrainAsync() => UntilAsync("the requests of the last leader have ended", () =>
    {
        lock (_cut)
            return !_unanswered.Any(request => Connected.Contains(request.Key.To) && !Connected.Contains(request.Value));
    });

    /// <summary>Waits until all connected replicas have applied the leader's log, and the leader knows that they have it.</summary>
    public Task SettleAsync() => BeatUntilAsync("all have the leader's log", () => Leader?.Replica.Status is { } led && Connected.All(
        n => (n.Engine.Term, n.Replica.Status.AppliedIndex) == (led.Term, led.LastIndex) && n.Engine.IsMembershipInForce
            && led.Progress.Any(member => member.Id == n.Replica.Self && member.Match == led.LastIndex)));

    /// <summary>Lets the time of heartbeats pass on a manual clock. The leader stays, because the clock waits for it.</summary>
    public async Task BeatAsync(int beats = 1)
    {
        for (int beat = 0; beat < beats && time is ManualTime manual; beat++)
        {
            await LeaderIsOnTimeAsync();
            manual.Advance(Heartbeat);
            await LeaderIsOnTimeAsync();
        }
    }

    /// <summary>Like <see cref="BeatAsync"/>, but the clock waits for all followers. A quorum can leave one far behind.</summary>
    public async Task BeatWithAllAsync(int beats = 1)
    {
        DotNextReplica leader = (await LeaderAsync()).Engine;
        for (int beat = 0; beat < beats; beat++)
        {
            await BeatAsync();
            await UntilAsync("all followers have answered", () =>
            {
                lock (_cut)
                    return _unanswered.Count == 0 && leader.Cluster.Members.Where(peer => peer.IsRemote).All(IsOnTime);
            });
        }

        bool IsOnTime(ClusterPeer peer) => leader.Now - peer.ConfirmationOf(leader.Term)?.At <= 2 * Heartbeat.TotalMilliseconds;
    }

    /// <summary>Waits until a quorum has answered one of the last two heartbeats, and the leader's disk has done its work.</summary>
    public Task LeaderIsOnTimeAsync() => UntilAsync("a quorum confirms the leader", () => Leader is not { Engine: var leader } node
        || ((!leader.IsMembershipInForce || leader.SinceConfirmed(leader.Term) <= 2 * Heartbeat)
            && (leader.Log.DiskBusy == TimeSpan.Zero || IsDiskHeld(node.Number))));

    public Task BeatUntilAsync(string what, Func<bool> condition) => EventuallyAsync(what, async () =>
    {
        if (condition())
            return "";
        await BeatAsync();
        return null;
    });

    /// <summary>Waits for work that needs time to pass.</summary>
    public async Task<T> BeatUntilAsync<T>(Task<T> work)
    {
        await BeatUntilAsync("a request ends", () => work.IsCompleted);
        return await work;
    }

    /// <summary>Transfers the leadership. On a manual clock, no time passes before the successor leads.</summary>
    public async Task TransferAsync(Node to, Func<Task>? meanwhile = null)
    {
        Node from = await LeaderAsync();
        Task<bool> transfer = from.Replica.TransferLeadershipAsync(to.Replica.Self, CancellationToken.None);
        await (meanwhile?.Invoke() ?? Task.CompletedTask);
        await UntilAsync("the successor leads", () => to.Replica.IsLeading && from.Replica.Status.Leader == to.Replica.Self);
        (await BeatUntilAsync(transfer)).Should().BeTrue();
    }

    private ReplicaOptions WithTimeouts(ReplicaOptions options) =>
        ElectsByTimeout ? options
        : time is ManualTime ? options with { LibraryTimeout = LongTimeout }
        : options with
        {
            Raft = new RaftOptions { ElectionTicks = (int)(LongTimeout / options.Tick) },
            // A leader repeats a request that is lost or late.
            RequestTimeout = ElectionTimeout,
            ReadTimeout = Patience,
            DiskStallMax = Patience,
        };

    /// <summary>Notes a request for <see cref="DrainAsync"/>. Returns false if its sender has gone meanwhile.</summary>
    private bool Arrives(Node from, Node to, Message message)
    {
        if (ElectsByTimeout || message is not CalledMessage { Body: AppendRequest } call)
            return true;
        lock (_cut)
        {
            if (!Connected.Contains(from))
                return false;
            _unanswered[(to, call.Call)] = from;
            return true;
        }
    }

    private void Leaves(Node from, Message message)
    {
        if (message is not CalledMessage { Body: AppendResponse } call)
            return;
        lock (_cut)
            _unanswered.Remove((from, call.Call));
    }

    /// <summary>Replica 0 campaigns first, and the others in their order.</summary>
    private sealed class FixedJitter(int number) : IReplicaRandomness
    {
        public MemberId NewMemberId() => new SystemRandomness().NewMemberId();

        public int Next(int bound) => bound * number / Addresses.Length;
    }
}
