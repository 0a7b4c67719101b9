using System.Diagnostics;
using GaleLb.Node.Heartbeats;
using GaleLb.Rpc.Client;
using GaleLb.Rpc.V1;
using Grpc.Core;

namespace GaleLb.Bench.Cluster;

/// <summary>
/// Simulates many nodes in one process. Each node has its own stream to one of the replicas; a connection carries a hundred streams. A node
/// sends one heartbeat per second. When its stream ends, it switches to the next replica, with the same delays as gale-node. Unlike
/// gale-node, it tolerates late answers, because on one machine the nodes themselves cause the delays. A silent replica is detected for all
/// of its nodes at once, by a separate call without an answer for two intervals. (Keep-alive is not suitable, because .NET sends no pings
/// on a connection full of streams.)
/// </summary>
internal sealed class Fleet : IAsyncDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ChecksTimeout = TimeSpan.FromSeconds(5);

    private readonly CancellationTokenSource _stop = new();
    private readonly NodeCredentials _credentials;
    private readonly RpcChannel[] _channels;
    private readonly NodeService.NodeServiceClient[] _clients;
    private readonly CancellationTokenSource?[] _alive;
    private readonly long[] _lastSent;
    private readonly long[] _longestGap;
    private readonly int[] _served;
    private readonly Task[] _running;
    private readonly Task[] _probing;
    private readonly CancellationTokenSource[] _answering;
    private long _answered;
    private volatile int _hurried;

    public Fleet(int count, NodeCredentials credentials)
    {
        _alive = [.. Enumerable.Range(0, count).Select(_ => CancellationTokenSource.CreateLinkedTokenSource(_stop.Token))];
        _credentials = credentials;
        _channels = [.. Replicas.All.Select(Connect)];
        _clients = [.. _channels.Select(channel => new NodeService.NodeServiceClient(channel))];
        _answering = [.. _channels.Select(_ => CancellationTokenSource.CreateLinkedTokenSource(_stop.Token))];
        _probing = [.. Enumerable.Range(0, _channels.Length).Select(ProbeAsync)];
        _lastSent = new long[count];
        _longestGap = new long[count];
        _served = new int[count];
        _running = new Task[count];
        Array.Fill(_running, Task.CompletedTask);
    }

    public int Count => _running.Length;

    /// <summary>The number of answered heartbeats so far.</summary>
    public long Answered => Interlocked.Read(ref _answered);

    /// <summary>
    /// The number of nodes that send each heartbeat as soon as the previous one is answered. 0 restores the normal interval.
    /// </summary>
    public int Hurried
    {
        get => _hurried;
        set => _hurried = value;
    }

    /// <summary>Returns the longest time between two heartbeats of each node since the last call, measured when sending.</summary>
    public TimeSpan[] TakeGaps()
    {
        TimeSpan[] gaps = [.. _longestGap.Select(gap => Stopwatch.GetElapsedTime(0, gap))];
        Array.Clear(_longestGap);
        return gaps;
    }

    /// <summary>Returns the number of nodes whose last answer came from this replica.</summary>
    public int ServedBy(int replica) => _served.Count(served => served == replica);

    public static string NameOf(int node) => $"node-{node}";

    /// <summary>Starts all nodes, distributed over one interval.</summary>
    public async Task StartAsync()
    {
        const int slices = 100;
        for (int slice = 0; slice < slices; slice++)
        {
            for (int node = slice; node < Count; node += slices)
                _running[node] = RunAsync(node, _alive[node]!.Token);
            await Task.Delay(Interval / slices);
        }
    }

    /// <summary>Stops a node without notice. Returns the timestamp of its last heartbeat.</summary>
    public async Task<long> KillAsync(int node)
    {
        await _alive[node]!.CancelAsync();
        await _running[node];
        Volatile.Write(ref _served[node], 0);
        return Volatile.Read(ref _lastSent[node]);
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await Task.WhenAll([.. _running, .. _probing]);
        foreach (CancellationTokenSource answering in _answering)
            answering.Dispose();
        foreach (RpcChannel channel in _channels)
            channel.Dispose();
        foreach (CancellationTokenSource? alive in _alive)
            alive?.Dispose();
        _stop.Dispose();
    }

    private RpcChannel Connect(int replica) =>
        new(new RpcChannelOptions { Host = $"{Site.Address(replica)}", Port = 7070, Time = TimeProvider.System, Tls = _credentials.Tls });

    private async Task RunAsync(int node, CancellationToken stop)
    {
        HeartbeatRequest request = new()
        {
            Node = NameOf(node),
            Instance = 1,
            Address = $"10.50.{node / 250}.{1 + (node % 250)}",
            Status = ServingStatus.Serving,
        };
        ReplicaSelector replicas = new(Replicas.Count, new Random(node));
        replicas.Fit(ChecksTimeout);
        while (!stop.IsCancellationRequested)
        {
            (int index, TimeSpan delay) = replicas.Next();
            await Task.Delay(delay, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            try
            {
                using CancellationTokenSource served = CancellationTokenSource.CreateLinkedTokenSource(
                    stop, Volatile.Read(ref _answering[index]).Token);
                await BeatAsync(node, index, request, replicas, served.Token);
            }
            catch (Exception error) when (error is RpcException or OperationCanceledException)
            {
                // Try the next replica, unless this node is stopping.
            }
        }
    }

    /// <summary>Ends the streams to a replica that has not answered for two intervals, as each gale-node would do.</summary>
    private async Task ProbeAsync(int replica)
    {
        using RpcChannel channel = Connect(replica + 1);
        NodeService.NodeServiceClient client = new(channel);
        while (!_stop.IsCancellationRequested)
        {
            try
            {
                await TimeProvider.System.CallAsync(
                    2 * Interval, late => client.GetConfigAsync(new() { Node = "probe" }, _credentials.Headers, cancellationToken: late),
                    _stop.Token);
            }
            catch (RpcException error) when (error.StatusCode == StatusCode.DeadlineExceeded)
            {
                CancellationTokenSource silent = _answering[replica];
                Volatile.Write(ref _answering[replica], CancellationTokenSource.CreateLinkedTokenSource(_stop.Token));
                // Do not dispose of it: a node may be about to read its token.
                await silent.CancelAsync();
            }
            catch (Exception error) when (error is RpcException or OperationCanceledException)
            {
                // The replica has disconnected, so its streams have already ended.
            }

            await Task.Delay(Interval / 2, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task BeatAsync(int node, int replica, HeartbeatRequest request, ReplicaSelector replicas, CancellationToken stop)
    {
        using CancellationTokenSource ended = CancellationTokenSource.CreateLinkedTokenSource(stop);
        using AsyncDuplexStreamingCall<HeartbeatRequest, HeartbeatResponse> call =
            _clients[replica].Heartbeat(_credentials.Headers, cancellationToken: stop);
        using SemaphoreSlim answers = new(0);
        Task reading = TakeAnswersAsync();
        try
        {
            request.Sequence = 0;
            using PeriodicTimer timer = new(Interval);
            do
            {
                request.Sequence++;
                long now = Stopwatch.GetTimestamp(), last = Interlocked.Exchange(ref _lastSent[node], now);
                if (last != 0)
                    _longestGap[node] = Math.Max(_longestGap[node], now - last);
                // Discard the signals for heartbeats that were sent without waiting for them.
                while (answers.Wait(0, CancellationToken.None))
                {
                }

                await call.RequestStream.SendAsync(request);
                if (node < _hurried)
                    await answers.WaitAsync(ended.Token);
            }
            while (node < _hurried || await timer.WaitForNextTickAsync(ended.Token));
        }
        finally
        {
            await ended.CancelAsync();
            await reading;
        }

        // Receive answers concurrently, so that a late answer does not delay the next heartbeat.
        async Task TakeAnswersAsync()
        {
            try
            {
                for (ulong answered = 1; await call.ResponseStream.MoveNext(ended.Token); answered++)
                {
                    if (answered == ReplicaSelector.AnswersToTrust)
                        replicas.Succeed();
                    Volatile.Write(ref _served[node], replica + 1);
                    Interlocked.Increment(ref _answered);
                    answers.Release();
                }
            }
            catch (Exception error) when (error is RpcException or OperationCanceledException)
            {
                // Try the next replica, unless this node is stopping.
            }

            await ended.CancelAsync();
        }
    }
}
