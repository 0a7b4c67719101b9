using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Net;
using System.Runtime.InteropServices;
using GaleLb.DataPlane.Copies;
using GaleLb.DataPlane.Layout;
using GaleLb.LoadBalancer.Copies;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;
using Google.Protobuf;
using Grpc.Core;

namespace GaleLb.LoadBalancer.Tests.Copies;

/// <summary>The flows of one replica reach another over gRPC.</summary>
public sealed class FlowStreamTests : IAsyncLifetime
{
    private static readonly MemberId First = new(0x11), Second = new(0x22);
    private static readonly GaleAddress Source = GaleAddress.From(IPAddress.Parse("10.98.2.50"));
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);
    private readonly Table _here = new() { Sources = [Source] }, _there = new();
    private readonly ManualTime _time = new();
    private ImmutableHashSet<GaleAddress> _own = [];
    private readonly ManualTime _senderTime = new();
    private PeerDouble _peer = null!;
    private NodeSide _side = null!;
    private readonly ToldLogger<FlowReceiver> _log = new();
    private FlowReceiver _receiver = null!;
    private CopyWatch _watch = null!;
    private FlowSender _sender = null!;
    private bool _hasStreamFailed;
    private volatile bool _hasHeardAll = true;

    public async Task InitializeAsync() => _peer = await PeerDouble.StartAsync(Second);

    public async Task DisposeAsync()
    {
        await _sender.DisposeAsync();
        await _side.DisposeAsync();
        await _peer.DisposeAsync();
    }

    [Fact]
    public async Task Flows_OfThisReplica_ReachTheOtherAllAndThenAsTheyChange()
    {
        _here.Put(Enumerable.Range(0, 20_000));
        await ConnectAsync(TakeAsync);

        await _sender.FlushAsync();
        await UntilAsync(() => _there.Numbers.Count == 20_000);
        await UntilAsync(() => !_there.Forgotten.IsEmpty && _watch.HasAll());
        _there.Forgotten.Should().AllBeEquivalentTo(Source);

        _here.Change(20_000, 20_001);
        await _sender.FlushAsync();
        _there.Numbers.Should().Contain([20_000, 20_001]);
    }

    /// <summary>The other replica deletes what a pass has not reported.</summary>
    [Fact]
    public async Task Pass_LeaseIsRenewedLate_ReportsEveryFlow()
    {
        _here.Put(Enumerable.Range(0, 5_000));
        _here.OnRead = first => _here.Sources = first is > 1_000 and < 4_000 ? [] : [Source];
        await ConnectAsync(TakeAsync);

        await UntilAsync(() => !_there.Forgotten.IsEmpty);

        _there.Numbers.Should().HaveCount(5_000);
    }

    /// <summary>The other replica takes no clients before it has a complete pass, and the next regular one takes 30 s.</summary>
    [Fact]
    public async Task Pass_LeaseIsLateOnlyAtItsEnd_IsRepeatedAtOnce()
    {
        await LinkAsync((batches, answers) => TakeAsync(batches.Select(RenewLease), answers));
        int passes = 0;
        _here.OnRead = first =>
        {
            bool beginsPassWithCopies = first == 0 && ++passes == 2;
            if (beginsPassWithCopies)
                _here.Sources = [];
        };

        await UntilAsync(() => _watch.HasAll());

        passes.Should().Be(3);

        FlowBatch RenewLease(FlowBatch batch)
        {
            _here.Sources = [Source];
            return batch;
        }
    }

    /// <summary>The sender has seen packets of a connection whose source address another replica has.</summary>
    [Fact]
    public async Task Flows_OfAThirdReplica_AreNoCopiesOfTheSender()
    {
        _here.Sources = [];
        _here.Change(7);
        await ConnectAsync(TakeAsync);
        await UntilAsync(() => _there.Numbers.Count == 1);
        _there.Copied[7].Should().Be(0);

        _here.Sources = [Source];
        await UntilAsync(() => _there.Copied[7] != 0);
    }

    /// <summary>Nobody has the source address: its replica has failed, or there is no quorum.</summary>
    [Fact]
    public async Task Copies_OfAReplicaThatHasFailed_ReachOneThatStartsBeforeItIsReady()
    {
        _here.Put(Enumerable.Range(0, 20_000));
        (_here.Sources, _here.AllSources) = ([], [Source]);
        await ConnectAsync(TakeAsync);

        await UntilAsync(() => _watch.HasAll());

        _there.Numbers.Should().HaveCount(20_000);
    }

    /// <summary>The copies of a replica that was away may be of connections that have ended since.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Copies_OfConnectionsThatTheOtherKnowsBetter_AreNotSent(bool wasCutOff)
    {
        _here.Put([1, 2, 3]);
        (_here.Sources, _here.AllSources, _there.Sources) = ([], [Source], wasCutOff ? [Source] : []);
        await LinkAsync(TakeAsync);
        _receiver.Begin(Second).Take(new FlowBatch { Begins = new FlowPass(), Ends = true });
        _time.Advance(TimeSpan.FromSeconds(wasCutOff ? 4 : 0));
        _watch.HasAll().Should().Be(!wasCutOff);
        int passes = _there.Passes;

        await UntilAsync(() => _there.Passes > passes && _watch.HasAll());
        await _sender.FlushAsync();

        _there.Numbers.Should().BeEmpty();
    }

    /// <summary>This replica has booted and has its source address again. The other one may have the only copies of its flows.</summary>
    [Fact]
    public async Task Pass_BeforeTheOtherHasSentItsCopies_DeletesNoneOfThem()
    {
        _hasHeardAll = false;
        await ConnectAsync(TakeAsync);
        await UntilAsync(() => _watch.HasAll());
        _there.Forgotten.Should().BeEmpty();

        _hasHeardAll = true;
        await UntilAsync(() => _there.Forgotten.Contains(Source));
    }

    /// <summary>The other replica may have missed something, or lost its table.</summary>
    [Fact]
    public async Task Stream_Interrupted_BeginsWithEverythingAgain()
    {
        _here.Put([1, 2, 3]);
        await ConnectAsync(FailOnce());

        await UntilAsync(() => _there.Numbers.Count == 3);
    }

    /// <summary>Another replica has the source address by now, and needs them to continue these connections.</summary>
    [Fact]
    public async Task Connections_OpenedAfterAnEarlierProcessHadCrashed_ReachTheOthers()
    {
        _here.Put([1, 2, 3]);
        (_here.Sources, _own) = ([], [Source]);
        await ConnectAsync(FailOnce());

        await UntilAsync(() => _there.Numbers.Count == 3);

        _there.Copied.Values.Should().AllBeEquivalentTo(0, "this replica does not report them again");
    }

    /// <summary>An earlier release does not know these calls, and a replica without failover refuses them.</summary>
    [Fact]
    public async Task Peer_ThatTakesNoFlows_IsNotCalledAndNotWaitedFor()
    {
        _here.Put([1]);
        await ConnectAsync(null);

        await _sender.FlushAsync();

        _here.Reads.Should().Be(0);
        _watch.HasAll().Should().BeTrue();
    }

    [Fact]
    public async Task HasAll_UntilEveryOtherReplicaHasSentItsFlows_IsFalse()
    {
        await LinkAsync(TakeAsync);
        _side.Meet(new Introduction { MemberId = First.Value, Address = "127.0.0.1:9", TakesFlows = true });
        _watch.HasAll().Should().BeFalse();

        FlowReceiver.FlowIntake one = _receiver.Begin(First), other = _receiver.Begin(Second);
        one.Take(new FlowBatch { Begins = new FlowPass(), Ends = true });
        other.Take(new FlowBatch { Begins = new FlowPass() });
        _watch.HasAll().Should().BeFalse();
        other.Take(new FlowBatch { Ends = true });
        _watch.HasAll().Should().BeTrue();

        _side.Meet(new Introduction { MemberId = 0x33, Address = "127.0.0.1:10", TakesFlows = true });
        _watch.HasAll().Should().BeTrue("this replica must not lose its addresses because another one has started");
    }

    [Fact]
    public async Task HasAll_NobodyHasSentAnythingForSeconds_IsFalseUntilAPassIsComplete()
    {
        await LinkAsync(TakeAsync);
        FlowReceiver.FlowIntake intake = _receiver.Begin(Second);
        intake.Take(new FlowBatch { Begins = new FlowPass(), Ends = true });
        _watch.HasAll().Should().BeTrue();
        _time.Advance(TimeSpan.FromSeconds(2));
        _watch.HasAll().Should().BeTrue("the other replica may have failed");

        _time.Advance(TimeSpan.FromSeconds(2));
        _watch.HasAll().Should().BeFalse("this replica was cut off");
        intake.Take(new FlowBatch());
        _watch.HasAll().Should().BeFalse();
        intake.Take(new FlowBatch { Begins = new FlowPass(), Ends = true });
        _watch.HasAll().Should().BeTrue();
    }

    /// <summary>For example because the replica has left the cluster, and its source address with it.</summary>
    [Fact]
    public async Task Take_NobodyReportsASourceAddressAnyMore_ForgetsItsConnections()
    {
        await LinkAsync(null);
        FlowReceiver.FlowIntake left = _receiver.Begin(First), other = _receiver.Begin(Second);
        left.Take(
            new FlowBatch
            {
                Begins = new FlowPass
                {
                    SourceAddresses = { ByteString.CopyFrom(MemoryMarshal.AsBytes(new ReadOnlySpan<GaleAddress>(in Source))) },
                },
                Ends = true,
            });
        _there.Forgotten.Clear();
        _time.Advance(TimeSpan.FromHours(1));
        Report(minutes: 9);
        _there.Forgotten.Should().BeEmpty("another replica may take the address over, and none could while this one was alone");

        Report(minutes: 2);

        _there.Forgotten.Should().Equal(Source);

        void Report(int minutes)
        {
            for (int second = 0; second < 60 * minutes; second++)
            {
                other.Take(new FlowBatch { Begins = new FlowPass(), Ends = true });
                _time.Advance(TimeSpan.FromSeconds(1));
            }
        }
    }

    [Fact]
    public async Task Take_NoRoomAgainAfterThereWasSome_IsLoggedAgain()
    {
        await LinkAsync(null);
        FlowReceiver.FlowIntake intake = _receiver.Begin(Second);
        foreach (int refused in (int[])[3, 2, 0, 1])
        {
            _there.Refused = refused;
            intake.Take(new FlowBatch { Begins = new FlowPass() });
            _there.Refused = 0;
            intake.Take(new FlowBatch { Ends = true });
        }

        _log.Lines.Where(line => line.Contains("no room", StringComparison.Ordinal)).Select(line => line[0]).Should().Equal('6', '2');
    }

    [Fact]
    public async Task Take_MalformedMessages_AreRefusedWithTheReason()
    {
        await LinkAsync(null);
        FlowReceiver.FlowIntake intake = _receiver.Begin(First);
        intake.Invoking(i => i.Take(new FlowBatch())).Should().Throw<InvalidDataException>()
            .WithMessage("the first message of a stream does not begin with all flows");
        intake.Invoking(i => i.Take(new FlowBatch { Begins = new FlowPass { SourceAddresses = { ByteString.CopyFrom(1, 2) } } }))
            .Should().Throw<InvalidDataException>().WithMessage("a source address of 2 bytes; expected 16");
        intake.Invoking(i => i.Take(new FlowBatch { Begins = new FlowPass(), Flows = ByteString.CopyFrom(3, 0) }))
            .Should().Throw<InvalidDataException>().WithMessage("route 0 of a flow; expected one of 0");
    }

    private async Task TakeAsync(IAsyncEnumerable<FlowBatch> batches, IServerStreamWriter<FlowsCopied> answers)
    {
        FlowReceiver.FlowIntake intake = _receiver.Begin(Second);
        await foreach (FlowBatch batch in batches)
        {
            await answers.WriteAsync(intake.Take(batch));
        }
    }

    /// <summary>Returns a handler that fails the first stream.</summary>
    private Func<IAsyncEnumerable<FlowBatch>, IServerStreamWriter<FlowsCopied>, Task> FailOnce()
    {
        int streams = 0;
        return (batches, answers) =>
        {
            if (++streams > 1)
                return TakeAsync(batches, answers);
            Volatile.Write(ref _hasStreamFailed, true);
            throw new RpcException(new Status(StatusCode.Unavailable, "gone"));
        };
    }

    private async Task ConnectAsync(Func<IAsyncEnumerable<FlowBatch>, IServerStreamWriter<FlowsCopied>, Task>? copied)
    {
        await LinkAsync(copied);
        await _sender.RunOnceAsync(CancellationToken.None);
    }

    private async Task LinkAsync(Func<IAsyncEnumerable<FlowBatch>, IServerStreamWriter<FlowsCopied>, Task>? copied)
    {
        _peer.Copied = copied;
        _side = await NodeSide.LinkedToAsync(_peer);
        _receiver = new FlowReceiver(_there, _side.Network, _time, _log)
        {
            Direct = null,
            RoutesChange = () => { },
            SilenceExtension = TimeSpan.Zero,
        };
        _watch = new CopyWatch(_receiver, _time);
        _sender = new FlowSender(_here, _own, _side.Network, _senderTime, new ToldLogger<FlowSender>())
        {
            HasHeardAll = _ => _hasHeardAll,
            Direct = null,
        };
    }

    /// <summary>Runs the sender again whenever the other replica has got something, or a stream has ended.</summary>
    private async Task UntilAsync(Func<bool> condition)
    {
        using CancellationTokenSource late = new(Patience);
        while (true)
        {
            late.Token.ThrowIfCancellationRequested();
            Task changed = _there.NextChange;
            if (condition())
                return;
            // The next stream begins that much later. If time passed in each round, the speed of this loop would decide what expires.
            if (Interlocked.Exchange(ref _hasStreamFailed, false))
                _senderTime.Advance(TimeSpan.FromMilliseconds(250));
            await _sender.RunOnceAsync(CancellationToken.None);
            await Task.WhenAny(changed, _sender.FlushAsync()).WaitAsync(late.Token);
            await Task.Yield();
        }
    }

    /// <summary>A flow table with one flow in each bucket. A flow is a client's port number.</summary>
    private sealed class Table : IFlowCopier
    {
        private readonly ConcurrentQueue<int> _changed = [];
        private readonly ConcurrentDictionary<int, ushort> _flows = [];
        private TaskCompletionSource _next = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private int _number;
        private uint _now;

        /// <summary>Completes when another replica's flows were inserted or deleted.</summary>
        public Task NextChange => Volatile.Read(ref _next).Task;

        public ImmutableHashSet<GaleAddress> Sources { get; set; } = [];

        public ImmutableHashSet<GaleAddress> AllSources { get; set; } = [];

        public int Sets => 30_000;

        /// <summary>Later at each read, so that a flow is younger than the time that was read before it.</summary>
        public uint NowMs => Interlocked.Increment(ref _now);

        /// <summary>The number of passes of another replica that have ended.</summary>
        public int Passes { get; private set; }

        public int Reads { get; private set; }

        /// <summary>The number of flows without room in each <see cref="Insert"/>.</summary>
        public int Refused { get; set; }

        public ICollection<int> Numbers => _flows.Keys;

        /// <summary>Called with the first bucket of each range that is read.</summary>
        public Action<int>? OnRead { get; set; }

        /// <summary>The number of each flow's copy.</summary>
        public ConcurrentDictionary<int, ushort> Copied => _flows;

        public ConcurrentQueue<GaleAddress> Forgotten { get; } = [];

        public void Put(IEnumerable<int> flows)
        {
            foreach (int flow in flows)
                _flows[flow] = 0;
        }

        public void Change(params int[] flows)
        {
            Put(flows);
            foreach (int flow in flows)
                _changed.Enqueue(flow);
        }

        public void ReadChanged(ICollection<FlowRecord> found, int ageMs)
        {
            Reads++;
            while (_changed.TryDequeue(out int flow))
                found.Add(Flow(flow));
        }

        public void ReadSets(int first, int count, ImmutableHashSet<GaleAddress> from, ICollection<FlowRecord> found)
        {
            OnRead?.Invoke(first);
            for (int set = first; set < Math.Min(first + count, Sets); set++)
            {
                if (_flows.ContainsKey(set) && from.Contains(Source))
                    found.Add(Flow(set));
            }
        }

        public ushort NextNumber() => (ushort)Interlocked.Increment(ref _number);

        public int Insert(ReadOnlySpan<FlowRecord> flows, ushort copied)
        {
            foreach (FlowRecord flow in flows)
                _flows[flow.Key.SourcePort.Host] = copied;
            Tell();
            return Refused;
        }

        public void Forget(IReadOnlySet<GaleAddress> from, ushort current, uint sinceMs, Predicate<GaleAddress> isSpared)
        {
            foreach (GaleAddress address in from.Where(source => !isSpared(source)))
                Forgotten.Enqueue(address);
            Passes++;
            Tell();
        }

        private void Tell() => Interlocked.Exchange(ref _next, new(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();

        private FlowRecord Flow(int number) => new(
            new GaleFlowKey { Source = Source, SourcePort = new Be16((ushort)number), Destination = Source, Protocol = 6 },
            new GaleFlow
            {
                Source = Source,
                SourcePort = new Be16(1),
                Destination = Source,
                State = GaleFlowState.Established,
                LastSeenMs = NowMs,
                CreatedMs = NowMs,
            });
    }
}
