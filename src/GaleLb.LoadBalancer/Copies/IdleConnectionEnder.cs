using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;
using Google.Protobuf;
using Grpc.Core;

namespace GaleLb.LoadBalancer.Copies;

/// <summary>
/// Ends connections of which no replica has seen a packet for their idle timeout. Every replica with a copy can forward packets, and copies
/// do not tell that, so it asks these replicas first. A round takes at most 5,000 connections, which limits the rate.
/// </summary>
/// <param name="members">Returns the members; none if this replica's connections are not copied.</param>
internal sealed class IdleConnectionEnder(
    IIdleFlows flows, Func<Membership> members, PeerNetwork network, TimeProvider time, ILogger<IdleConnectionEnder> log)
    : PeriodicWork(TimeSpan.FromMilliseconds(500), time, log)
{
    /// <summary>For how long clients may still be sent to a replica that none of the others reaches.</summary>
    public static readonly TimeSpan WithdrawalTime = TimeSpan.FromSeconds(30);

    /// <summary>The longest pause after which TCP repeats a segment that has no answer (TCP_RTO_MAX of Linux).</summary>
    private const uint RepeatedWithinMs = 120_000;

    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(2);

    /// <summary>When each present or former member with copies was last known to run, or else when it was first noticed.</summary>
    private readonly Dictionary<MemberId, long> _ranAt = [];

    private volatile Pause? _pause;

    /// <summary>Says why a connection was kept in the last minute, after which it is forgotten. Thread-safe.</summary>
    public IEnumerable<Finding> Findings =>
        _pause is { } pause && Time.GetElapsedTime(pause.At).TotalMinutes < 1 ? [new(FindingCode.IdleResetsPaused, pause.Message)] : [];

    /// <summary>
    /// Whether addresses move by ARP. The holder of a source address then sees both directions, and its times are copied, so they outlast
    /// a boot. If the service address has moved away, it sees the node's answers, and the client repeats a segment that has none.
    /// </summary>
    public bool UsesArp { get; init; }

    /// <summary>Answers another replica. Thread-safe.</summary>
    /// <exception cref="RpcException">The query is malformed, or this replica stops.</exception>
    public IdleTimes Answer(IdleQuery query)
    {
        int size = Unsafe.SizeOf<GaleFlowKey>();
        if (query.Keys.Length % size != 0 || query.Keys.Length / size > IIdleFlows.TakenMax)
        {
            throw new RpcException(new Status(
                StatusCode.InvalidArgument, $"keys of {query.Keys.Length} bytes; expected up to {IIdleFlows.TakenMax} of {size} bytes"));
        }
        try
        {
            return new IdleTimes
            {
                IdleMs = { flows.ReadIdleMs(MemoryMarshal.Cast<byte, GaleFlowKey>(query.Keys.Span)) },
                KnownMs = flows.KnownMs,
                Reached = { network.Heard.Select(peer => peer.MemberId) },
            };
        }
        catch (ObjectDisposedException error)
        {
            throw new RpcException(new Status(StatusCode.Unavailable, "this replica stops", error));
        }
    }

    protected override async ValueTask RoundAsync(CancellationToken stop)
    {
        List<MemberId> others = FollowMembers();
        if (flows.HasCandidates)
            await EndAsync(others, stop);
    }

    /// <summary>Returns the other members that may have copies.</summary>
    private List<MemberId> FollowMembers()
    {
        List<MemberId> others = [];
        foreach (Member member in members().Members)
        {
            PeerRecord? peer = network.Directory.Find(member.Id);
            if (member.Id == network.Self || member.Vacant || peer is { Introduction.TakesFlows: false })
            {
                _ranAt.Remove(member.Id);
                continue;
            }
            others.Add(member.Id);
            if (!_ranAt.ContainsKey(member.Id) || (peer is not null && network.IsReachable(peer)))
                _ranAt[member.Id] = Time.GetTimestamp();
        }
        return others;
    }

    private async Task EndAsync(List<MemberId> others, CancellationToken stop)
    {
        IReadOnlyList<IdleFlow> idle = flows.Take();
        if (idle.Count == 0)
            return;
        GaleFlowKey[] keys = [.. idle.Select(flow => flow.Key)];
        IdleQuery query = new() { Keys = ByteString.CopyFrom(MemoryMarshal.AsBytes(keys.AsSpan())) };
        IdleTimes?[] results = await Task.WhenAll(others.Select(member => AskAsync(member, query, keys.Length, stop)));
        stop.ThrowIfCancellationRequested();
        IdleTimes[] answers = [.. results.OfType<IdleTimes>()];
        foreach (MemberId member in others.Where(member => answers.Any(answer => answer.Reached.Contains(member.Value))))
            _ranAt[member] = Time.GetTimestamp();

        IEnumerable<MemberId> silent = _ranAt.Keys.Except(others.Where((_, i) => results[i] is not null));
        IEnumerable<uint> knownByOthers = silent.Select(WithdrawnMs).Concat(answers.Select(answer => answer.KnownMs));
        uint knownMs = knownByOthers.Append(flows.KnownMs).Min();
        if (UsesArp && knownMs > RepeatedWithinMs)
            knownMs = uint.MaxValue;
        if (idle.Any(flow => knownMs <= flow.TimeoutMs))
        {
            string cause = answers.Length < others.Count
                ? "does not answer. Repair or remove it"
                : "has booted or left lately. This ends by itself";
            _pause = new(Time.GetTimestamp(), $"Idle connections get no reset, because a replica that may have seen packets {cause}.");
        }
        for (int i = 0; i < idle.Count; i++)
        {
            uint idleMs = uint.MaxValue;
            foreach (IdleTimes answer in answers)
                idleMs = Math.Min(idleMs, answer.IdleMs[i]);
            flows.TryEnd(idle[i], idleMs, knownMs);
        }
    }

    /// <summary>For how long a replica has had no packets because it is gone; zero while it runs.</summary>
    private uint WithdrawnMs(MemberId member) =>
        uint.CreateSaturating((Time.GetElapsedTime(_ranAt[member]) - WithdrawalTime).TotalMilliseconds);

    /// <summary>Returns null if the replica gives no usable answer.</summary>
    private async Task<IdleTimes?> AskAsync(MemberId member, IdleQuery query, int count, CancellationToken stop)
    {
        if (network.LinkIfReachable(member) is not { } link)
            return null;
        try
        {
            IdleTimes answer = await link.CallAsync((peer, options) => peer.ReadIdleTimesAsync(query, options), AnswerTimeout, Time, stop);
            if (answer.IdleMs.Count == count)
                return answer;
            Log.LogError("Replica {Peer} sent {Sent} idle times; expected {Count}", member, answer.IdleMs.Count, count);
        }
        catch (RpcException error)
        {
            Log.LogDebug("Idle connections are not reset, because replica {Peer} does not answer: {Status}", member, error.StatusCode);
        }
        return null;
    }

    private sealed record Pause(long At, string Message);
}
