using System.Collections.Immutable;
using GaleLb.DataPlane.Copies;
using GaleLb.DataPlane.Layout;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Copies;

/// <summary>Sends this replica's flows to all others that take them, every 50 ms.</summary>
/// <param name="sources">The NAT source addresses from which only this replica opens connections.</param>
internal sealed class FlowSender(
    IFlowCopier copier, ImmutableHashSet<GaleAddress> sources, PeerNetwork network, TimeProvider time, ILogger<FlowSender> log)
    : PeriodicWork(WorkThread.Interval, time, log, Work.Copies)
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(250);

    /// <summary>Connections that end before that are never copied.</summary>
    private const int AgeMs = 50;

    /// <summary>How long clients' packets may still come here after an address has moved away.</summary>
    private static readonly TimeSpan HurryTime = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How long connections that were opened after a crash may still need copies: others drop segments of unknown connections for five
    /// seconds, and then refuse them.
    /// </summary>
    private static readonly TimeSpan LeftTime = TimeSpan.FromSeconds(5);

    private const int SetsAtOnce = 64, LeftMax = 200_000;

    private readonly Lock _gate = new();
    private readonly Dictionary<MemberId, (FlowStream Stream, long Begun)> _streams = [];
    private readonly CancellationTokenSource _stop = new();
    private readonly List<FlowRecord> _changed = [];
    private readonly List<DirectFlow> _changedDirect = [];
    private readonly long _begun = time.GetTimestamp();

    /// <summary>
    /// The connections that an earlier process of this machine may not have sent. Each stream that begins soon gets them.
    /// </summary>
    private List<FlowRecord> _left = ReadLeft(copier, sources);
    private long? _flushed;

    /// <summary>Whether another replica has sent all that it has since this process started.</summary>
    public required Func<MemberId, bool> HasHeardAll { get; init; }

    /// <summary>Has the flows of L2 and L3.</summary>
    public required IDirectCopier? Direct { get; init; }

    /// <summary>
    /// Completes when all others have the flows that this replica has now, or cannot be reached. Called when an address is about to move.
    /// For the next second, other flows follow at once.
    /// </summary>
    public Task FlushAsync()
    {
        lock (_gate)
        {
            _flushed = Time.GetTimestamp();
            Send(isMoving: true);
            return Task.WhenAll(_streams.Values.Select(open => open.Stream.DrainedAsync()));
        }
    }

    /// <summary>Completes when all others know that this replica's routes are about to change, or cannot be reached.</summary>
    public Task AnnounceRouteChangeAsync()
    {
        lock (_gate)
            return Task.WhenAll(_streams.Values.Select(open => open.Stream.DrainedAsync(routesChange: true)));
    }

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        await _stop.CancelAsync();
        foreach ((FlowStream stream, _) in _streams.Values)
            await stream.DisposeAsync();
        _stop.Dispose();
    }

    protected override async ValueTask RoundAsync(CancellationToken stop)
    {
        if (copier is NoNatFlows && Direct is not { IsInUse: true })
            return;
        List<FlowStream> ended = [];
        lock (_gate)
        {
            if (Time.GetElapsedTime(_begun) >= LeftTime)
                _left = [];
            foreach (PeerRecord peer in network.Directory.All)
            {
                IFlowCopier nat = network.TakesFlows(peer) ? copier : NoNatFlows.Instance;
                IDirectCopier? direct = TakesDirectFlows(peer) ? Direct : null;
                bool hasFlows = nat is not NoNatFlows || direct is { IsInUse: true };
                if (!hasFlows || IsOpen(peer.Id) || network.Link(peer.Id) is not { } link)
                    continue;
                if (_streams.TryGetValue(peer.Id, out (FlowStream Stream, long Begun) former))
                    ended.Add(former.Stream);
                FlowStream stream = FlowStream.Start(
                    nat, direct, () => HasHeardAll(peer.Id), link, network.CallerHeader, Time, _stop.Token);
                stream.Add(_left, []);
                _streams[peer.Id] = (stream, Time.GetTimestamp());
            }
            Direct?.IsShared = network.Directory.All.Any(TakesDirectFlows)
                && !network.Directory.All.Any(peer => peer.Introduction is { Witness: false, TakesDirectFlows: false });
            Send(isMoving: _flushed is { } flushed && Time.GetElapsedTime(flushed) < HurryTime);
        }
        foreach (FlowStream stream in ended)
            await stream.DisposeAsync();
    }

    private bool TakesDirectFlows(PeerRecord peer) =>
        peer is { Refusal: null, Introduction.TakesDirectFlows: true } && network.IsReachable(peer);

    /// <summary>Also if it has ended just now: a replica that refuses the flows is not asked all the time.</summary>
    private bool IsOpen(MemberId peer) => _streams.TryGetValue(peer, out (FlowStream Stream, long Begun) open)
        && (!open.Stream.Running.IsCompleted || Time.GetElapsedTime(open.Begun) < RetryDelay);

    /// <summary>Called with the lock held: the flows must reach all streams in the order in which they were read.</summary>
    private void Send(bool isMoving)
    {
        // Also without streams, because reading dates the changes.
        _changedDirect.Clear();
        Direct?.ReadChanged(_changedDirect);
        if (_streams.Count == 0)
            return;
        if (isMoving)
            Direct?.ReadHandshakes(_changedDirect);
        _changed.Clear();
        copier.ReadChanged(_changed, isMoving ? 0 : AgeMs);
        if (_changed.Count + _changedDirect.Count == 0)
            return;
        foreach ((FlowStream stream, _) in _streams.Values)
            stream.Add(_changed, _changedDirect);
    }

    private static List<FlowRecord> ReadLeft(IFlowCopier copier, ImmutableHashSet<GaleAddress> sources)
    {
        List<FlowRecord> left = [], found = [];
        for (int set = 0; set < copier.Sets && left.Count < LeftMax; set += SetsAtOnce)
        {
            found.Clear();
            copier.ReadSets(set, SetsAtOnce, sources, found);
            // After the flows: the kernel opens more meanwhile, and a negative age would count as a large one.
            uint now = copier.NowMs;
            left.AddRange(found.Where(f => now - f.Flow.CreatedMs < LeftTime.TotalMilliseconds));
        }
        return left;
    }
}
