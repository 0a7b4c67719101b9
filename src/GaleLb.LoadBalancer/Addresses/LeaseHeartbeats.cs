using System.Collections.Concurrent;
using GaleLb.Decisions.Leases;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Addresses;

/// <summary>
/// Renews leases without messages of its own: requests go with the answers to the leader's heartbeats, and their answers with the next
/// heartbeat. Thread-safe.
/// </summary>
/// <param name="clock">The clock of this replica's leases.</param>
internal sealed class LeaseHeartbeats(AddressLeader leader, Func<TimeSpan> clock)
{
    /// <summary>As the leader: the requests that the next message to their sender answers.</summary>
    private readonly ConcurrentDictionary<MemberId, (LeaseRequest Request, ulong AskedAt, TimeSpan ReceivedAt)> _waiting = [];
    private volatile Standing? _standing;
    private Renewal? _renewal;

    /// <summary>When this process last asked, on its own clock.</summary>
    private long _askedAt = long.MinValue / 2;

    private sealed record Standing(MemberId Leader, LeaseRequest Request);

    /// <param name="AskedAt">On this replica's clock.</param>
    internal sealed record Renewal(LeaseAnswer Answer, TimeSpan AskedAt);

    /// <summary>Occurs when an answer has come.</summary>
    public event Action? Renewed;

    /// <summary>Repeats a request, which returns no addresses, until another one replaces it.</summary>
    public void Ask(MemberId from, LeaseRequest request) => _standing = new Standing(from, request);

    public void Stop() => _standing = null;

    /// <summary>The newest answer since the last call; null if there is none.</summary>
    public Renewal? Take() => Interlocked.Exchange(ref _renewal, null);

    /// <summary>Adds what is due to a message that is about to leave.</summary>
    public void Leaving(MemberId to, RaftFrame frame)
    {
        if (_standing is { } standing && standing.Leader == to)
            AddRequestIfDue(standing.Request, frame);

        if (_waiting.TryRemove(to, out (LeaseRequest Request, ulong AskedAt, TimeSpan ReceivedAt) waiting)
            && leader.AnswerAtOnce(waiting.Request, waiting.ReceivedAt) is { } answer)
        {
            frame.LeaseAnswer = LeaseCodec.Write(answer);
            frame.LeaseAnswer.AskedAt = waiting.AskedAt;
            frame.LeaseAnswer.Instance = waiting.Request.Instance;
        }
    }

    private void AddRequestIfDue(LeaseRequest request, RaftFrame frame)
    {
        long now = clock().Ticks;
        // Replicas exchange many more messages than heartbeats while the cluster works.
        if (now - Volatile.Read(ref _askedAt) < request.FailoverTime.Interval.Ticks / 2)
            return;
        Volatile.Write(ref _askedAt, now);
        frame.LeaseRequest = LeaseCodec.Write(request);
        frame.LeaseRequest.AskedAt = (ulong)now;
    }

    /// <exception cref="FormatException">An address is none.</exception>
    public void Received(MemberId from, RaftFrame frame)
    {
        if (frame.LeaseRequest is { } request)
            _waiting[from] = (LeaseCodec.Read(from, request), request.AskedAt, leader.Now);
        if (frame.LeaseAnswer is not { } answer || _standing is not { } standing || standing.Leader != from)
            return;
        if (answer.Instance != standing.Request.Instance || answer.AskedAt > (ulong)Math.Max(0, Volatile.Read(ref _askedAt)))
            return; // not an answer to this process
        Volatile.Write(ref _renewal, new Renewal(LeaseCodec.Read(answer), new TimeSpan((long)answer.AskedAt)));
        Renewed?.Invoke();
    }
}
