using System.Net.Sockets;
using System.Threading.Channels;
using GaleLb.Consensus.Wire;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.Rpc.Client;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;
using Grpc.Core;
using PeerServiceClient = GaleLb.Rpc.V1.PeerService.PeerServiceClient;

namespace GaleLb.LoadBalancer.Peers;

internal delegate AsyncUnaryCall<T> PeerCall<T>(PeerServiceClient peer, CallOptions options);

/// <summary>
/// The connections to the replica at one address. It repeats the introduction periodically and carries Raft messages while both
/// replicas accept each other. Messages that cannot be sent at once are dropped; Raft sends them again. Small messages of Raft
/// and leases have a connection of their own, so that they wait behind nothing else.
/// </summary>
internal sealed class PeerLink : IAsyncDisposable
{
    /// <summary>The header with the caller's member id, so that it cannot send messages in the name of another member.</summary>
    public const string MemberHeader = "galelb-member";

    private static readonly TimeSpan IntroductionInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>While messages get through, the replica that introduced itself last repeats it after this time, for both.</summary>
    private static readonly TimeSpan RepetitionInterval = TimeSpan.FromSeconds(1);

    /// <summary>How much later the other replica does it, if the first has not.</summary>
    private static readonly TimeSpan RepetitionLead = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan IntroductionTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan RetryDelayMin = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan RetryDelayMax = TimeSpan.FromSeconds(1);
    private const int QueuedMessagesMax = 4096;

    private readonly PeerNetwork _network;
    private readonly RpcChannel _channel, _urgentChannel;
    private readonly PortWatch _port;
    private readonly CancellationTokenSource _stop = new();
    private readonly CancellationToken _stopped;
    private readonly Channel<Message> _urgent = NewQueue(), _bulk = NewQueue();
    private readonly TimeProvider _time;

    /// <summary>Completed when the next introduction should follow at once.</summary>
    private TaskCompletionSource _returned = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Task _introducing = Task.CompletedTask;
    private volatile bool _isLost;
    private Task _exchanging = Task.CompletedTask;
    private Task _diagnosing = Task.CompletedTask;

    /// <summary>False before the end of an exchange wakes the introductions. <see cref="_exchanging"/> completes only later.</summary>
    private volatile bool _isExchanging;

    public PeerLink(string address, RpcChannelOptions options, PortWatch port, PeerNetwork network)
    {
        _port = port;
        _stopped = _stop.Token;
        _time = options.Time;
        Address = address;
        _network = network;
        _channel = new RpcChannel(options);
        Client = new PeerServiceClient(_channel);
        _urgentChannel = new RpcChannel(options);
        UrgentClient = new PeerServiceClient(_urgentChannel);
    }

    public string Address { get; }

    public PeerServiceClient Client { get; }

    /// <summary>Only for Raft and leases.</summary>
    public PeerServiceClient UrgentClient { get; }

    /// <summary>Begins the introductions. Returns at once.</summary>
    public void Start() => _introducing = IntroduceForeverAsync(_stop.Token);

    /// <summary>Calls the peer in the name of this member, and returns its answer.</summary>
    /// <exception cref="RpcException">The call has failed, or has taken longer than <paramref name="timeout"/>.</exception>
    public Task<T> CallAsync<T>(PeerCall<T> call, TimeSpan timeout, TimeProvider time, CancellationToken cancellation) =>
        time.CallAsync(timeout, ended => call(Client, new CallOptions(_network.CallerHeader, cancellationToken: ended)), cancellation);

    /// <summary>The peer has called this replica. If it could not be reached before, the next attempt follows at once.</summary>
    public void Returned()
    {
        if (!_isLost)
            return;
        _isLost = false;
        Volatile.Read(ref _returned).TrySetResult();
    }

    /// <summary>Never blocks.</summary>
    public void Send(Message message) => (message is CalledMessage { IsBulk: true } ? _bulk : _urgent).Writer.TryWrite(message);

    /// <summary>Brings the peer's record up to date: with its introduction, or with the reason why there is none.</summary>
    public async Task ExamineAsync()
    {
        int connections = _channel.Connections;
        try
        {
            _network.ProcessHandshake(await _network.IntroduceAsync(this, IntroductionTimeout, _stopped), Address);
        }
        catch (RpcException error)
        {
            if (_stopped.IsCancellationRequested)
                return;
            _network.Lost(Address, error.Status);
            await DiagnoseAsync(error.Status, connections);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await Task.WhenAll(_introducing, _exchanging).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _diagnosing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _port.Release();
        _channel.Dispose();
        _urgentChannel.Dispose();
        _stop.Dispose();
    }

    private static Channel<Message> NewQueue() => Channel.CreateBounded<Message>(
        new BoundedChannelOptions(QueuedMessagesMax) { FullMode = BoundedChannelFullMode.DropWrite, SingleReader = true });

    private async Task IntroduceForeverAsync(CancellationToken stop)
    {
        // The caller holds a lock, and must not wait for a connection.
        await Work.EnterPool();
        TimeSpan delay = RetryDelayMin;
        while (!stop.IsCancellationRequested)
        {
            int connections = _channel.Connections;
            try
            {
                // Only an introduction of this side shows that an obstacle is gone.
                bool isWorking = _isExchanging
                    && _network.Directory.Find(Address) is { Refusal: null, Obstacle: null, HasCallFailed: false };
                if (isWorking && _network.SinceMet(Address) is { } since && since < RepetitionInterval - RepetitionLead)
                {
                    delay = RepetitionInterval + RepetitionLead - since;
                }
                else
                {
                    Introduction answer = await _network.IntroduceAsync(this, IntroductionTimeout, stop);
                    bool admitted = _network.ProcessHandshake(answer, Address);
                    delay = _isExchanging ? RepetitionInterval : IntroductionInterval;
                    _isLost = false;
                    _port.Release();
                    if (admitted && !_isExchanging)
                        _exchanging = ExchangeAsync(new MemberId(answer.MemberId), stop);
                }
            }
            catch (RpcException error) when (!stop.IsCancellationRequested)
            {
                _network.Lost(Address, error.Status);
                delay = delay * 2 > RetryDelayMax ? RetryDelayMax : delay * 2;
                _isLost = true;
                // The next attempt does not wait for this.
                if (_diagnosing.IsCompleted)
                    _diagnosing = DiagnoseAsync(error.Status, connections);
            }
            await _returned.Task.WaitAsync(delay, _time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (_returned.Task.IsCompleted)
                Volatile.Write(ref _returned, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        }
    }

    /// <param name="connections">The number of accepted connections before the introduction that has failed.</param>
    private async Task DiagnoseAsync(Status failure, int connections)
    {
        bool isClosed = failure.Cause() is SocketException { SocketErrorCode: SocketError.ConnectionRefused };
        bool hasReacted = LinkObstacles.IsAnswer(failure) || (_channel.Connections != connections && !LinkObstacles.IsSilence(failure));
        bool isKnown = isClosed || hasReacted;
        if (isKnown)
            _port.Release();
        bool accepts = isKnown ? !isClosed : await _port.AcceptsAsync(_stopped);
        if (!_stopped.IsCancellationRequested)
            _network.Diagnosed(Address, accepts ? failure : null);
    }

    private async Task ExchangeAsync(MemberId peer, CancellationToken stop)
    {
        long begun = _time.GetTimestamp();
        using CancellationTokenSource ended = CancellationTokenSource.CreateLinkedTokenSource(stop);
        _isExchanging = true;
        Task bulk = SendBulkAsync(peer, ended.Token);
        try
        {
            await SendAsync(UrgentClient, _urgent, peer, ended.Token);
        }
        finally
        {
            await ended.CancelAsync();
            await bulk.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _isExchanging = false;
            // The peer may have restarted. One that ends each exchange at once must wait, or this would repeat without a pause.
            if (_time.GetElapsedTime(begun) > IntroductionInterval)
                Volatile.Read(ref _returned).TrySetResult();
        }
    }

    /// <summary>Opens a second stream when a large message needs one. Its failure does not interrupt heartbeats.</summary>
    private async Task SendBulkAsync(MemberId peer, CancellationToken stop)
    {
        while (await _bulk.Reader.WaitToReadAsync(stop))
        {
            await SendAsync(Client, _bulk, peer, stop);
            await Task.Delay(RetryDelayMin, _time, stop);
        }
    }

    /// <summary>Sends messages in one stream until that ends.</summary>
    private async Task SendAsync(PeerServiceClient client, ChannelReader<Message> messages, MemberId peer, CancellationToken stop)
    {
        using AsyncClientStreamingCall<RaftFrame, ExchangeSummary> call = client.Exchange(_network.CallerHeader, cancellationToken: stop);
        try
        {
            using CancellationTokenSource ended = CancellationTokenSource.CreateLinkedTokenSource(stop);
            _ = call.ResponseAsync.ContinueWith(
                static (_, ended) => ((CancellationTokenSource)ended!).Cancel(), ended, CancellationToken.None,
                TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
            while (await messages.WaitToReadAsync(ended.Token))
            {
                while (messages.TryRead(out Message? message))
                {
                    // The message may be for an earlier member at this address.
                    if (message.To != peer || !_network.IsAdmitted(Address))
                        continue;
                    await call.SendAsync(_network.Pack(message));
                }
            }
        }
        catch (Exception error) when (error is RpcException or OperationCanceledException)
        {
            // The periodic introductions detect that the peer is gone, and start the next exchange when it is back.
        }
    }
}
