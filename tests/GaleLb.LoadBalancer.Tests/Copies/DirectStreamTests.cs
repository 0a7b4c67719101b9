using System.Collections.Concurrent;
using GaleLb.DataPlane.Copies;
using GaleLb.LoadBalancer.Copies;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Copies;

/// <summary>The L2 and L3 flows of a replica without source addresses reach another over gRPC.</summary>
public sealed class DirectStreamTests : IAsyncLifetime
{
    private static readonly MemberId Other = new(0x22);
    private readonly Table _here = new(), _there = new();
    private readonly ManualTime _time = new();
    private readonly TaskCompletionSource _complete = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private PeerDouble _peer = null!;
    private NodeSide _side = null!;
    private FlowReceiver _receiver = null!;
    private CopyWatch _watch = null!;
    private FlowSender _sender = null!;
    private int _streams, _routeChanges;

    public async Task InitializeAsync() => _peer = await PeerDouble.StartAsync(Other);

    public async Task DisposeAsync()
    {
        await _sender.DisposeAsync();
        await _side.DisposeAsync();
        await _peer.DisposeAsync();
    }

    [Fact]
    public async Task Flows_OtherReplicaHasStarted_ArriveWithCopiesBeforeItIsReady()
    {
        await LinkAsync();
        _watch.IsReadyForDirect(true).Should().BeFalse();

        await _sender.RunOnceAsync(CancellationToken.None);
        await _complete.Task.WaitAsync(TimeSpan.FromMinutes(2));

        _watch.IsReadyForDirect(true).Should().BeTrue();
        _there.Inserted.Count(flow => flow.IsCopy).Should().Be(DirectFlow.Sets);
        _here.IsShared.Should().BeTrue();
        DirectFlow changed = new(7, 2, 3);
        _here.Changed.Enqueue(changed);
        await _sender.FlushAsync();
        _there.Inserted.Last().Should().Be(changed);
    }

    [Fact]
    public async Task AnnounceRouteChangeAsync_NoFlowHasChanged_ReachesTheOtherReplicaOnce()
    {
        await LinkAsync();
        await _sender.RunOnceAsync(CancellationToken.None);
        await _complete.Task.WaitAsync(TimeSpan.FromMinutes(2));

        await _sender.AnnounceRouteChangeAsync();
        _routeChanges.Should().Be(1);

        _here.Changed.Enqueue(new DirectFlow(7, 2, 3));
        await _sender.FlushAsync();
        _routeChanges.Should().Be(1);
    }

    [Theory]
    [InlineData(false, true)]
    [InlineData(true, false)]
    public async Task Peer_WithoutCopiesOrWithoutSuchServices_IsNotCalledAndNotWaitedFor(bool takesFlows, bool isInUse)
    {
        _here.IsInUse = _there.IsInUse = isInUse;
        await LinkAsync(takesFlows);

        await _sender.RunOnceAsync(CancellationToken.None);
        await _sender.FlushAsync();

        (_streams, _here.IsShared, _watch.IsReadyForDirect(true)).Should().Be((0, false, true));
    }

    [Fact]
    public async Task IsReadyForDirect_OthersAreSilent_DelaysOnlyTheBeginning()
    {
        await LinkAsync();
        _receiver.Begin(Other).Take(new FlowBatch { Begins = new FlowPass(), Ends = true });
        _watch.IsReadyForDirect(true).Should().BeTrue();
        _time.Advance(TimeSpan.FromSeconds(4));
        _watch.IsReadyForDirect(true).Should().BeTrue();

        _watch.IsReadyForDirect(false).Should().BeFalse();
        _watch.IsReadyForDirect(true).Should().BeFalse();
        _time.Advance(TimeSpan.FromSeconds(5));
        _watch.IsReadyForDirect(true).Should().BeTrue();
    }

    [Fact]
    public async Task Handshakes_AroundAMove_AreSentOnlyFromTheFlushAndForASecond()
    {
        await LinkAsync();
        DirectFlow handshake = new(DirectFlow.Sets, 2, 0);
        _here.Handshakes.Enqueue(handshake);
        await _sender.RunOnceAsync(CancellationToken.None);
        await _complete.Task.WaitAsync(TimeSpan.FromMinutes(2));
        _here.Handshakes.Should().ContainSingle();

        await _sender.FlushAsync();
        _there.Inserted.Last().Should().Be(handshake);
        _here.Handshakes.Enqueue(handshake);
        await _sender.RunOnceAsync(CancellationToken.None);
        _here.Handshakes.Should().BeEmpty();

        _time.Advance(TimeSpan.FromSeconds(1));
        _here.Handshakes.Enqueue(handshake);
        await _sender.RunOnceAsync(CancellationToken.None);
        _here.Handshakes.Should().ContainSingle();
    }

    private async Task LinkAsync(bool takesFlows = true)
    {
        _peer.TakesDirectFlows = takesFlows;
        _peer.Copied = async (batches, answers) =>
        {
            _streams++;
            FlowReceiver.FlowIntake intake = _receiver.Begin(Other);
            await foreach (FlowBatch batch in batches)
            {
                await answers.WriteAsync(intake.Take(batch));
                if (_receiver.HasHeardAll(Other))
                    _complete.TrySetResult();
            }
        };
        _side = await NodeSide.LinkedToAsync(_peer);
        _receiver = new FlowReceiver(NoNatFlows.Instance, _side.Network, _time, new ToldLogger<FlowReceiver>())
        {
            Direct = _there,
            RoutesChange = () => _routeChanges++,
            SilenceExtension = TimeSpan.Zero,
        };
        _watch = new CopyWatch(_receiver, _time);
        _sender = new FlowSender(NoNatFlows.Instance, [], _side.Network, _time, new ToldLogger<FlowSender>())
        {
            Direct = _here,
            HasHeardAll = _ => true,
        };
    }

    /// <summary>A table with one flow in each bucket.</summary>
    private sealed class Table : IDirectCopier
    {
        public ConcurrentQueue<DirectFlow> Changed { get; } = [];

        public ConcurrentQueue<DirectFlow> Handshakes { get; } = [];

        public ConcurrentQueue<DirectFlow> Inserted { get; } = [];

        public bool IsInUse { get; set; } = true;

        public bool IsShared { get; set; }

        public uint Now => 100;

        public void ReadChanged(ICollection<DirectFlow> found)
        {
            while (Changed.TryDequeue(out DirectFlow flow))
                found.Add(flow);
        }

        public void ReadHandshakes(ICollection<DirectFlow> found)
        {
            while (Handshakes.TryDequeue(out DirectFlow flow))
                found.Add(flow);
        }

        public void ReadSets(int first, int count, bool withCopies, ICollection<DirectFlow> found)
        {
            foreach (int set in Enumerable.Range(first, count))
                found.Add(new DirectFlow(set, 1, 0, withCopies));
        }

        public void Insert(ReadOnlySpan<DirectFlow> flows)
        {
            foreach (DirectFlow flow in flows)
                Inserted.Enqueue(flow);
        }
    }
}
