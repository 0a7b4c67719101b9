using GaleLb.Consensus;
using GaleLb.Decisions.Health;
using GaleLb.LoadBalancer.Nodes.Leader;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.Rpc.Client;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;
using Grpc.Core;

namespace GaleLb.LoadBalancer.Nodes.Heartbeats;

/// <summary>
/// Sends new heartbeats from a follower to the leader in batches, and stores the leader's verdicts. Empty batches are sent too: without
/// them, the leader could not tell a silent node from a late follower. They go with other messages.
/// </summary>
/// <param name="patience">How long delivery may fail before nodes are sent elsewhere; long enough to elect a new leader.</param>
internal sealed class ObservationForwarder(
    IReplica replica, PeerNetwork network, HeartbeatRegistry registry, SynchronizedHealthEvaluator health, TimeSpan patience,
    TimeProvider time, ILogger<ObservationForwarder> log)
    : PeriodicWork(WorkThread.Interval, time, log, Work.Nodes)
{
    private const int BatchMax = 4096;

    /// <summary>Larger messages would be rejected by the leader, again and again.</summary>
    private const int BatchBytesMax = 1 << 20;

    public static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(1);

    private AsyncDuplexStreamingCall<ObservationBatch, ObservationAnswers>? _call;
    private MemberId _leader, _asked;
    private ulong _sequence;

    /// <summary>The leader that has all heartbeats of this replica; zero if some are not sent yet.</summary>
    private ulong _upToDate;

    /// <summary>When the last empty batch went with another message.</summary>
    private long _attachedAt = long.MinValue / 2;
    private long? _failingSince;
    private volatile bool _delivers = true;

    /// <summary>False if delivery to the leader has failed for too long. The nodes of this replica must then use another one.</summary>
    public bool Delivers => _delivers;

    protected override async ValueTask RoundAsync(CancellationToken stop)
    {
        ReplicaStatus status = replica.Status;
        if (status.Leader != _leader || status.Role == RaftRole.Leader)
            Close();
        if (status.Leader != _asked)
            (_asked, _failingSince, _delivers) = (status.Leader, null, true);
        if (status.Role == RaftRole.Leader || network.Link(status.Leader) is not { } link)
            return;
        (List<ReceivedHeartbeat> unsent, ulong digest) = registry.TakeUnsentWithDigest();
        if (unsent.Count == 0 && digest == 0)
        {
            Volatile.Write(ref _upToDate, status.Leader.Value);
            return;
        }

        Volatile.Write(ref _upToDate, 0);
        long begun = Time.GetTimestamp();
        int sent = 0;
        try
        {
            do
            {
                ObservationBatch batch = Pack(unsent, sent);
                batch.UnchangedChecks = sent + batch.Heartbeats.Count == unsent.Count ? digest : 0;
                // The timeout covers the whole exchange: a leader that accepts the stream but reads nothing must not delay the batch for
                // its successor.
                await SendAsync(link, status.Leader, batch).WaitAsync(AnswerTimeout, Time, stop);
                sent += batch.Heartbeats.Count;
                (_failingSince, _delivers, begun) = (null, true, Time.GetTimestamp());
            }
            while (sent < unsent.Count);
        }
        catch (Exception error) when (error is RpcException or OperationCanceledException or TimeoutException or ObjectDisposedException)
        {
            // The leader died or stepped down. Its successor gets the heartbeats.
            _failingSince ??= begun;
            _delivers = Time.GetElapsedTime(_failingSince.Value) < patience;
            registry.RequeueUnsent(unsent[sent..]);
            Close();
        }
    }

    /// <summary>Adds an empty batch to a message to the leader, if one is due.</summary>
    public void Leaving(MemberId to, RaftFrame frame)
    {
        // Twice as often as announced, so that a message may be late.
        if (Volatile.Read(ref _upToDate) != to.Value || Time.GetElapsedTime(Volatile.Read(ref _attachedAt)) < health.DeliveryInterval / 2)
            return;
        Volatile.Write(ref _attachedAt, Time.GetTimestamp());
        frame.Observations = NewBatch();
    }

    private async Task SendAsync(PeerLink link, MemberId leader, ObservationBatch batch)
    {
        if (_call is null)
        {
            _call = link.Client.Observe(network.CallerHeader);
            _leader = leader;
        }
        AsyncDuplexStreamingCall<ObservationBatch, ObservationAnswers> call = _call;
        await call.RequestStream.SendAsync(batch);
        if (!await call.ResponseStream.MoveNext())
            throw new RpcException(new Status(StatusCode.Unavailable, "the leader ended the stream of observations"));
        foreach (ObservationAnswer answer in call.ResponseStream.Current.Answers)
            registry.Note((answer.Node, answer.Instance), Verdict(answer));
        health.Disagreements.Take([.. call.ResponseStream.Current.Disagreements]);
        if (batch.UnchangedChecks != 0 && !call.ResponseStream.Current.HasChecks)
            registry.RepeatChecks();
    }

    /// <summary>Packs heartbeats from index <paramref name="start"/> on into one message, at least one.</summary>
    private ObservationBatch Pack(List<ReceivedHeartbeat> unsent, int start)
    {
        ObservationBatch batch = NewBatch();
        batch.Sequence = ++_sequence;
        int bytes = 0;
        for (int i = start; i < Math.Min(unsent.Count, start + BatchMax); i++)
        {
            HeartbeatObservation observation = registry.ObservationOf(unsent[i]);
            bytes += observation.CalculateSize();
            if (i > start && bytes > BatchBytesMax)
                break;
            batch.Heartbeats.Add(observation);
        }
        return batch;
    }

    private ObservationBatch NewBatch() => new()
    {
        NextWithinMs = (uint)health.DeliveryInterval.TotalMilliseconds,
        Behind = health.Lag > PauseTolerantClock.LagMax,
    };

    private static HeartbeatVerdict Verdict(ObservationAnswer answer) =>
        new((int)answer.Passes, answer.Refusal.Length > 0 ? answer.Refusal : null, answer.Notice.Length > 0 ? answer.Notice : null);

    private void Close()
    {
        _call?.Dispose();
        _call = null;
        _leader = MemberId.None;
    }
}
