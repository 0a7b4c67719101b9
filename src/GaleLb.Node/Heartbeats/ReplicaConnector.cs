using System.Net.Sockets;
using GaleLb.Configuration.Options;
using GaleLb.Platform;
using GaleLb.Rpc.V1;
using Grpc.Core;

namespace GaleLb.Node.Heartbeats;

/// <summary>Connects to one replica after the other, until one answers.</summary>
/// <remarks>
/// A node cannot tell a replica that hangs from one with a queue of other nodes. So it soon turns to the next replica, but keeps its place
/// in that queue, and takes the first answer. If it left the queue, a busy replica would only make handshakes for nodes that have gone.
/// </remarks>
/// <param name="progress">Receives the maximum duration of each wait.</param>
/// <param name="failed">Called with an <see cref="RpcException"/>, or an <see cref="InvalidDataException"/> of the credentials.</param>
/// <param name="pausing">Called before each pause after all replicas have failed.</param>
internal sealed class ReplicaConnector(
    PortFallback replicas,
    ReplicaSelector selector,
    Caller caller,
    TimeProvider time,
    LoopProgress progress,
    Action<LoadBalancerAddress, Exception> failed,
    Action pausing)
{
    private static readonly TimeSpan TurnMin = TimeSpan.FromMilliseconds(500), TurnMax = TimeSpan.FromSeconds(2);

    /// <summary>The connections without an answer, by the index of their replica.</summary>
    private readonly Dictionary<int, ReplicaConnection> _waiting = [];

    /// <summary>The time that a replica gets before the next one is tried: the cluster's interval within limits, once known.</summary>
    public TimeSpan Turn { get; private set; } = TurnMax;

    /// <summary>Returns a connection whose replica has answered. The caller disposes of it.</summary>
    /// <param name="stop">Makes the result null as soon as all replicas have failed.</param>
    /// <param name="giveUp">Makes the result null at once.</param>
    public async Task<ReplicaConnection?> ConnectAsync(CancellationToken stop, CancellationToken giveUp)
    {
        try
        {
            while (!giveUp.IsCancellationRequested && !(stop.IsCancellationRequested && selector.HasListFailed))
            {
                (int index, TimeSpan delay) = selector.Next();
                if (delay > TimeSpan.Zero)
                {
                    pausing();
                    if (await WaitAsync(delay, static () => true, stop) is { } late)
                        return late;
                    if (stop.IsCancellationRequested)
                        break;
                }

                if (await TryAsync(index, giveUp) is { } connection)
                    return connection;
            }

            // A replica that is only slow should still learn that this node leaves.
            return await WaitAsync(Turn, () => _waiting.Count > 0, giveUp);
        }
        finally
        {
            foreach (ReplicaConnection unused in _waiting.Values)
                unused.Dispose();
            _waiting.Clear();
        }
    }

    /// <summary>Gives a replica its turn. The result may be a connection to another one.</summary>
    private async Task<ReplicaConnection?> TryAsync(int index, CancellationToken giveUp)
    {
        // The fallback may have ended during the pause before this turn.
        if (!selector.Has(index))
            return null;
        replicas.NoteAttempt(index);
        try
        {
            if (!_waiting.ContainsKey(index))
                _waiting[index] = new ReplicaConnection(replicas.Addresses[index], caller, Turn, time);
        }
        catch (InvalidDataException e)
        {
            failed(replicas.Addresses[index], e);
            return null;
        }

        ReplicaConnection? answered = await WaitAsync(Turn, () => _waiting.ContainsKey(index), giveUp);
        if (answered is not null || giveUp.IsCancellationRequested || !_waiting.TryGetValue(index, out ReplicaConnection? silent))
            return answered;
        silent.Channel.SetTcpKeepAlive(true);
        if (silent.Channel.Connections > 0)
            failed(replicas.Addresses[index], new RpcException(new Status(StatusCode.DeadlineExceeded, "")));
        else
            Drop(index, new RpcException(new Status(StatusCode.Unavailable, "", new SocketException((int)SocketError.TimedOut))));
        return null;
    }

    /// <summary>Returns the first connection that gets its answer, within a time and while a condition holds.</summary>
    private async Task<ReplicaConnection?> WaitAsync(TimeSpan most, Func<bool> holds, CancellationToken cancellationToken)
    {
        progress.Expect(most);
        using TimeLimit limit = new(most, time, cancellationToken);
        Task over = Task.Delay(Timeout.InfiniteTimeSpan, time, limit.Token);
        while (holds())
        {
            Task first = await Task.WhenAny(_waiting.Values.Select(Task (one) => one.FirstConfig).Append(over));
            if (first == over)
                break;
            (int index, ReplicaConnection connection) = _waiting.First(one => one.Value.FirstConfig == first);
            try
            {
                Use(index, await connection.FirstConfig);
                return connection;
            }
            catch (RpcException e)
            {
                Drop(index, e);
                if (PortFallback.IsFromReplica(e.Status))
                    NoteAnswer(index);
            }
        }
        return null;
    }

    private void Use(int index, GetConfigResponse config)
    {
        _waiting[index].Channel.SetTcpKeepAlive(false);
        _waiting.Remove(index);
        NoteAnswer(index);
        replicas.NoteUse(index);
        selector.ContinueAfter(index);
        selector.Fit(TimeSpan.FromMilliseconds(config.ChecksTimeoutMs));
        Turn = TimeSpan.FromTicks(Math.Clamp(HeartbeatSession.IntervalOf(config.HeartbeatIntervalMs).Ticks, TurnMin.Ticks, TurnMax.Ticks));
    }

    private void NoteAnswer(int index)
    {
        if (!replicas.IsEndedBy(index))
            return;
        selector.DropFallbacks();
        foreach ((int unwanted, ReplicaConnection connection) in _waiting.Where(one => !selector.Has(one.Key)).ToArray())
        {
            connection.Dispose();
            _waiting.Remove(unwanted);
        }
    }

    private void Drop(int index, RpcException failure)
    {
        _waiting[index].Dispose();
        _waiting.Remove(index);
        failed(replicas.Addresses[index], failure);
    }
}
