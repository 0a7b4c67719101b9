using System.Collections.Immutable;
using System.Runtime.InteropServices;
using GaleLb.DataPlane.Copies;
using GaleLb.DataPlane.Layout;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.Rpc.Client;
using GaleLb.Rpc.V1;
using Google.Protobuf;
using Grpc.Core;

namespace GaleLb.LoadBalancer.Copies;

/// <summary>
/// Sends this replica's flows to one other: all of them, then those that change, and every <see cref="PassInterval"/> all again.
/// On request, a pass also has the copies of other replicas' flows, since nobody else sends those of a replica that has failed.
/// </summary>
/// <param name="direct">Has the flows of L2 and L3; null if the other replica takes none.</param>
/// <param name="hasHeardAll">
/// Whether the other replica has sent all that it has. Until then it may know flows of this replica's source addresses that are missing
/// here. Passes name no source address meanwhile, so that it deletes none of them.
/// </param>
internal sealed class FlowStream(IFlowCopier copier, IDirectCopier? direct, Func<bool> hasHeardAll, TimeProvider time) : IAsyncDisposable
{
    /// <summary>Less than COPY_KEPT_MS in bpf/flow_copies.bpf.c: copies do not expire in between.</summary>
    public static readonly TimeSpan PassInterval = TimeSpan.FromSeconds(30);

    /// <summary>The stream ends if a message has no answer after this time.</summary>
    public static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Later passes are spread over the interval, in steps of this length.</summary>
    private static readonly TimeSpan StepInterval = TimeSpan.FromSeconds(1);
    private const int BatchMax = 8192, BacklogMax = 1 << 18, SetsAtOnce = 64;

    /// <summary>Further changes of L2 and L3 flows are left to the next pass, so that they never end the stream.</summary>
    private const int DirectBacklogMax = 1 << 16;

    private readonly Lock _gate = new();
    private readonly SemaphoreSlim _wake = new(0);
    private List<FlowRecord> _changed = [];
    private List<DirectFlow> _changedDirect = [];
    private List<TaskCompletionSource> _waiting = [];
    private bool _hasEnded, _routesChange;

    /// <summary>The position in the table, and where the present step of a pass ends.</summary>
    private int _next, _end = PassLength(copier, direct);
    private long _stepped;

    /// <summary>The source addresses that this replica had when the pass began, and whether the pass names them.</summary>
    private ImmutableHashSet<GaleAddress> _sources = copier.Sources;
    private bool _namesSources = hasHeardAll();

    /// <summary>The source addresses of the copies that the pass adds; null if the other replica has not asked for copies.</summary>
    private ImmutableHashSet<GaleAddress>? _copied;

    /// <summary>Completes when the stream has ended, for whatever reason. The next one begins with everything.</summary>
    public Task Running { get; private set; } = Task.CompletedTask;

    private int Sets => PassLength(copier, direct);

    public static FlowStream Start(
        IFlowCopier copier, IDirectCopier? direct, Func<bool> hasHeardAll, PeerLink link, Metadata caller, TimeProvider time,
        CancellationToken stop)
    {
        FlowStream stream = new(copier, direct, hasHeardAll, time);
        stream.Running = Work.Copies.RunAsync(() => stream.RunAsync(link, caller, stop));
        return stream;
    }

    public void Add(List<FlowRecord> changed, List<DirectFlow> changedDirect)
    {
        lock (_gate)
        {
            if (_hasEnded)
                return;
            if (copier is not NoNatFlows)
                _changed.AddRange(changed);
            if (direct is not null && _changedDirect.Count < DirectBacklogMax)
                _changedDirect.AddRange(changedDirect);
            Wake();
        }
    }

    /// <summary>Completes when the other replica has all flows that were added, or the stream has ended.</summary>
    /// <param name="routesChange">See <see cref="FlowBatch.RoutesChange"/>.</param>
    public Task DrainedAsync(bool routesChange = false)
    {
        TaskCompletionSource drained = new(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_gate)
        {
            if (_hasEnded)
                return Task.CompletedTask;
            _waiting.Add(drained);
            _routesChange |= routesChange;
            Wake();
        }
        return drained.Task;
    }

    /// <summary>Waits for the end of the stream, which the caller has requested or which has come by itself.</summary>
    public async ValueTask DisposeAsync()
    {
        await Running;
        _wake.Dispose();
    }

    /// <summary>A pass reads both tables side by side. A small L4 table must not make the steps in the other one large.</summary>
    private static int PassLength(IFlowCopier copier, IDirectCopier? direct) =>
        direct is null ? copier.Sets : Math.Max(copier.Sets, DirectFlow.Sets / 8);

    private void Wake()
    {
        if (_wake.CurrentCount == 0)
            _wake.Release();
    }

    private async Task RunAsync(PeerLink link, Metadata caller, CancellationToken stop)
    {
        try
        {
            using AsyncDuplexStreamingCall<FlowBatch, FlowsCopied> call = link.Client.CopyFlows(caller, cancellationToken: stop);
            await SendAsync(call, stop);
        }
        catch (Exception error) when (error is RpcException or OperationCanceledException or TimeoutException or ObjectDisposedException)
        {
            // The peer is gone, or has refused the flows and logged why. The next stream begins with everything.
        }
        finally
        {
            List<TaskCompletionSource> waiting;
            lock (_gate)
                (_hasEnded, waiting, _changed, _changedDirect) = (true, _waiting, [], []);
            waiting.ForEach(drained => drained.TrySetResult());
        }
    }

    /// <summary>Reads the table for a message only after the previous one was answered. The receiver dates passes by that.</summary>
    private async Task SendAsync(AsyncDuplexStreamingCall<FlowBatch, FlowsCopied> call, CancellationToken stop)
    {
        FlowEncoder encoder = new();
        long sent = time.GetTimestamp();
        List<FlowRecord> flows = [];
        List<DirectFlow> directFlows = [];
        while (!encoder.IsExhausted)
        {
            flows.Clear();
            directFlows.Clear();
            if (flows.Capacity > 2 * BatchMax)
                flows.Capacity = 0;
            List<TaskCompletionSource> waiting;
            FlowBatch batch = new();
            lock (_gate)
            {
                (batch.RoutesChange, _routesChange) = (_routesChange, false);
                (flows, _changed, waiting, _waiting) = (_changed, flows, _waiting, []);
                (directFlows, _changedDirect) = (_changedDirect, directFlows);
            }
            try
            {
                if (flows.Count > BacklogMax)
                    return;
                ContinuePass(batch, flows, directFlows);
                bool hasContent = flows.Count + directFlows.Count > 0 || batch.Begins is not null || batch.Ends;
                if (hasContent || batch.RoutesChange || time.GetElapsedTime(sent) >= StepInterval)
                {
                    (ReadOnlyMemory<byte> routes, ReadOnlyMemory<byte> bytes) = encoder.Encode(
                        CollectionsMarshal.AsSpan(flows), copier.NowMs);
                    (batch.Routes, batch.Flows) = (UnsafeByteOperations.UnsafeWrap(routes), UnsafeByteOperations.UnsafeWrap(bytes));
                    batch.DirectFlows = UnsafeByteOperations.UnsafeWrap(
                        DirectFlowCodec.Encode(CollectionsMarshal.AsSpan(directFlows), direct?.Now ?? 0));
                    Follow(await ExchangeAsync(call, batch).WaitAsync(AnswerTimeout, time, stop), batch.Ends);
                    sent = time.GetTimestamp();
                }
            }
            finally
            {
                waiting.ForEach(drained => drained.TrySetResult());
            }
            if (_next >= _end)
                await WaitForWorkAsync(stop);
        }
    }

    /// <summary>Begins a pass with copies at once if the other replica asks for them, unless one is under way.</summary>
    private void Follow(FlowsCopied answer, bool hasEnded)
    {
        if (hasEnded)
            _copied = null;
        if (!answer.WantsCopies || _copied is not null)
            return;
        _copied = [.. copier.AllSources.Where(source => !answer.ExceptSources.Contains(SourceCodec.Write(source)))];
        (_next, _end) = (0, Sets);
    }

    /// <summary>Waits until flows have changed, or the next step of a pass is due.</summary>
    private async Task WaitForWorkAsync(CancellationToken stop)
    {
        using ITimer step = time.CreateTimer(
            static stream => ((FlowStream)stream!).Add([], []), this, StepInterval, Timeout.InfiniteTimeSpan);
        await _wake.WaitAsync(stop);
    }

    /// <summary>
    /// Adds the next flows of a pass over the table, if some are due. They are later than the changes, which were read before.
    /// </summary>
    private void ContinuePass(FlowBatch batch, List<FlowRecord> flows, List<DirectFlow> directFlows)
    {
        ImmutableHashSet<GaleAddress> sources = copier.Sources;
        TimeSpan passed = time.GetElapsedTime(_stepped);
        bool namesSources = hasHeardAll();
        if (!_sources.SetEquals(sources) || namesSources != _namesSources)
        {
            // This replica has lost a source address, or has another's. The pass that has begun would report the wrong flows.
            (_next, _end, _sources, _namesSources) = (0, Sets, sources, namesSources);
        }
        else if (_next >= _end && passed >= StepInterval)
        {
            _next = _next >= Sets ? 0 : _next;
            _end = Math.Min(Sets, _next + (int)Math.Ceiling(Sets * Math.Min(1, passed / PassInterval)));
        }
        if (_next >= _end)
            return;
        _stepped = time.GetTimestamp();
        if (_next == 0)
        {
            batch.Begins = new FlowPass
            {
                SourceAddresses = { namesSources ? sources.Select(SourceCodec.Write) : [] },
                OmitsCopies = _copied is null,
            };
        }
        ImmutableHashSet<GaleAddress> from = _copied?.Union(sources) ?? sources;
        do
        {
            copier.ReadSets(_next, SetsAtOnce, from, flows);
            int first = DirectSetAt(_next);
            _next += SetsAtOnce;
            direct?.ReadSets(first, DirectSetAt(_next) - first, withCopies: _copied is not null, directFlows);
        }
        while (_next < _end && flows.Count + directFlows.Count < BatchMax);
        if (_next < Sets)
            return;
        // If an address has moved meanwhile, some flows are missing. It may be back before the next batch, so the pass begins again here.
        batch.Ends = sources.SetEquals(copier.Sources);
        if (!batch.Ends)
            _next = 0;
    }

    private int DirectSetAt(int position) => (int)Math.Min(DirectFlow.Sets, (long)position * DirectFlow.Sets / Sets);

    private static async Task<FlowsCopied> ExchangeAsync(AsyncDuplexStreamingCall<FlowBatch, FlowsCopied> call, FlowBatch batch)
    {
        await call.RequestStream.SendAsync(batch);
        if (!await call.ResponseStream.MoveNext())
            throw new RpcException(new Status(StatusCode.Unavailable, "the other replica ended the stream of flows"));
        return call.ResponseStream.Current;
    }
}
