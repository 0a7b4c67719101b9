using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using GaleLb.DataPlane.Copies;
using GaleLb.DataPlane.Layout;
using GaleLb.LoadBalancer.Copies;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;
using Google.Protobuf;

namespace GaleLb.LoadBalancer.Tests.Copies;

/// <summary>Tests which copies a pass deletes when the messages of several streams arrive late or interleaved.</summary>
public sealed class FlowReceiverTests : IAsyncDisposable
{
    private static readonly MemberId Holder = new(0x11), Other = new(0x22);
    private static readonly GaleAddress Source = GaleAddress.From(IPAddress.Parse("10.98.2.50"));
    private readonly NodeSide _side = new();
    private readonly ManualTime _time = new();
    private readonly Table _table;
    private readonly FlowReceiver _receiver;
    private readonly CopyWatch _watch;
    private bool _hasLeader;
    private bool _hasRoutes = true;

    public FlowReceiverTests()
    {
        _table = new Table(_time);
        _receiver = new FlowReceiver(_table, _side.Network, _time, new ToldLogger<FlowReceiver>())
        {
            Direct = null,
            RoutesChange = () => { },
            SilenceExtension = TimeSpan.Zero,
        };
        _watch = new CopyWatch(
            _receiver, _time, () => _hasLeader || (_hasRoutes && _side.Network.RulesOutAnotherQuorum(_side.Replica.Status)));
    }

    public ValueTask DisposeAsync() => _side.DisposeAsync();

    /// <summary>The third replica is a witness, which sends no flows.</summary>
    [Fact]
    public void HasAll_TheOnlyOtherBalancerIsLost_StaysTrueAlsoThroughElections()
    {
        MeetBalancer(isReachable: false).Pass();

        Watch(seconds: 2, hasLeader: true).Should().AllBeEquivalentTo(true);
        Watch(seconds: 1, hasLeader: false).Should().AllBeEquivalentTo(true);
        Watch(seconds: 30, hasLeader: true).Should().AllBeEquivalentTo(true);
        Watch(seconds: 1, hasLeader: false).Should().AllBeEquivalentTo(true);
        Watch(seconds: 30, hasLeader: true).Should().AllBeEquivalentTo(true);
    }

    [Fact]
    public void HasAll_CutOffFromTheQuorum_IsFalseUntilTheOtherBalancerHasSentItsFlows()
    {
        Sender other = MeetBalancer(isReachable: true);
        other.Pass();
        Watch(seconds: 1, hasLeader: true).Should().AllBeEquivalentTo(true);

        Watch(seconds: 2, hasLeader: false)[^1].Should().BeFalse();
        Watch(seconds: 30, hasLeader: false).Should().AllBeEquivalentTo(false);
        Watch(seconds: 9, hasLeader: true).Should().AllBeEquivalentTo(false);
        other.Pass();

        _watch.HasAll().Should().BeTrue();
    }

    [Theory]
    [InlineData(3, SocketError.ConnectionRefused, true)]
    [InlineData(3, SocketError.HostUnreachable, false)]
    [InlineData(5, SocketError.ConnectionRefused, false)]
    public void HasAll_WithoutALeader_StaysOnlyWhileAStoppedReplicaRulesOutAnotherQuorum(int voters, SocketError error, bool stays)
    {
        _side.AddMember(Other, "10.98.2.2:9090");
        for (int n = 3; n <= voters; n++)
            _side.AddMember(new MemberId((ulong)(0x100 + n)), $"10.98.2.{n}:9090");
        MeetBalancer(isReachable: true).Pass();
        Watch(seconds: 1, hasLeader: true).Should().AllBeEquivalentTo(true);

        _side.Network.Lost("10.98.2.2:9090", new Grpc.Core.Status(Grpc.Core.StatusCode.Unavailable, "", new SocketException((int)error)));
        Watch(seconds: 30, hasLeader: false)[^1].Should().Be(stays);

        _side.AdvanceWithoutPeers(TimeSpan.FromSeconds(5));
        Watch(seconds: 3, hasLeader: false)[^1].Should().BeFalse();
    }

    [Fact]
    public void HasAll_RoutesEndBehindAFirewallThatRejects_WaitsForCopiesAfterTheRepair()
    {
        _side.AddMember(Other, "10.98.2.2:9090");
        MeetBalancer(isReachable: true).Pass();
        Watch(seconds: 1, hasLeader: true).Should().AllBeEquivalentTo(true);
        _side.Directory.Update("10.98.2.2:9090", peer => peer with { PortClosedAt = _side.Time.GetTimestamp() });
        Watch(seconds: 5, hasLeader: false).Should().AllBeEquivalentTo(true);

        _hasRoutes = false;
        Watch(seconds: 3, hasLeader: false)[^1].Should().BeFalse();

        Sender other = MeetBalancer(isReachable: true);
        Watch(seconds: 1, hasLeader: true).Should().AllBeEquivalentTo(false);
        other.Pass();
        _watch.HasAll().Should().BeTrue();
    }

    [Fact]
    public void HasAll_AfterAPauseOfThisProcess_IsFalseAlthoughItHasALeader()
    {
        MeetBalancer(isReachable: true).Pass();
        Watch(seconds: 1, hasLeader: true).Should().AllBeEquivalentTo(true);

        _time.Advance(TimeSpan.FromSeconds(3));

        _watch.HasAll().Should().BeFalse();
    }

    [Fact]
    public void HasAll_AfterAShortPauseOfTheLastBalancer_StaysTrue()
    {
        MeetBalancer(isReachable: false).Pass();
        Watch(seconds: 5, hasLeader: true).Should().AllBeEquivalentTo(true);

        _time.Advance(TimeSpan.FromSeconds(2.2));

        _watch.HasAll().Should().BeTrue();
    }

    /// <summary>The other balancer has failed during the start or an outage of the network, or cannot connect to this one.</summary>
    [Theory]
    [InlineData(false, 3)]
    [InlineData(true, 10)]
    public void HasAll_TheOtherBalancerNeverSendsItsFlows_IsTrueAfterSomeTimeWithALeader(bool isReachable, int seconds)
    {
        MeetBalancer(isReachable);
        Watch(seconds: 30, hasLeader: false).Should().AllBeEquivalentTo(false);

        Watch(seconds, hasLeader: true).Should().AllBeEquivalentTo(false);

        Watch(seconds: 30, hasLeader: true).Should().AllBeEquivalentTo(true);
    }

    [Fact]
    public void HasAll_WhileALongPassArrives_IsFalse()
    {
        MeetBalancer(isReachable: true);
        FlowReceiver.FlowIntake intake = _receiver.Begin(Other);
        intake.Take(new FlowBatch { Begins = new FlowPass() });

        for (int message = 0; message < 30; message++)
        {
            Watch(seconds: 1, hasLeader: true).Should().AllBeEquivalentTo(false);
            intake.Take(new FlowBatch());
        }
    }

    /// <summary>After an outage, TCP still delivers the last message of a stream that the sender has closed.</summary>
    [Theory]
    [InlineData(true, 1)]
    [InlineData(true, 13)]
    [InlineData(false, 1)]
    [InlineData(false, 13)]
    public void Take_PassArrivesLate_KeepsNewerCopies(bool isSamePeer, int seconds)
    {
        Sender stale = Open(isSamePeer ? Holder : Other);
        Open(Holder).Pass(1, 2);
        Advance(seconds);

        stale.Pass();

        _table.Flows.Should().BeEquivalentTo([1, 2]);
    }

    [Fact]
    public void Take_FirstMessageOfAStreamArrivesLate_KeepsCopiesAndTheLiveStream()
    {
        Sender live = Open(Holder);
        live.Pass(1);

        new Sender(_receiver.Begin(Holder), _time).Pass();
        live.Send(new FlowBatch(), 2);

        _table.Flows.Should().BeEquivalentTo([1, 2]);
    }

    [Fact]
    public void Take_FirstMessageOfTheOnlyStream_DeletesNothing()
    {
        _table.Insert([Flow(1)], 0);

        new Sender(_receiver.Begin(Holder), _time).Pass();

        _table.Flows.Should().Equal(1);
    }

    /// <summary>The stale pass also gives its number to a flow that the live pass has already reported.</summary>
    [Theory]
    [InlineData("SSLL")]
    [InlineData("SLSL")]
    [InlineData("SLLS")]
    [InlineData("LSSL")]
    [InlineData("LSLS")]
    [InlineData("LLSS")]
    public void Take_StaleAndLivePassInAnyOrder_KeepLiveCopies(string order)
    {
        Sender stale = Open(Holder), live = Open(Holder);
        Queue<Action> staleSteps = new([() => stale.Begin(1), stale.End]), liveSteps = new([() => live.Begin(1, 2), live.End]);

        foreach (char stream in order)
            (stream == 'S' ? staleSteps : liveSteps).Dequeue()();

        _table.Flows.Should().BeEquivalentTo([1, 2]);
    }

    [Fact]
    public void Take_AnotherStreamInsertsDuringTheDeletion_KeepsItsCopies()
    {
        Sender stale = Open(Other), live = Open(Holder);
        _table.BeforeDeletion = () => live.Begin(1);

        stale.Pass();

        _table.Flows.Should().Equal(1);
    }

    [Fact]
    public void Take_AddressMovesHereDuringTheDeletion_KeepsItsFlows()
    {
        Sender former = Open(Other);
        former.Pass(1);
        _table.BeforeDeletion = () => _table.Sources = [Source];

        former.Pass();

        _table.Flows.Should().Equal(1);
    }

    /// <summary>The former holder's last flows may reach the new holder later than this replica.</summary>
    [Theory]
    [InlineData(9, true)]
    [InlineData(10, false)]
    public void Take_AddressHasMoved_DeletesOnlyAfterTenSeconds(int seconds, bool isKept)
    {
        Open(Other).Pass(1);
        Advance(seconds);

        Open(Holder).Pass();

        _table.Flows.Contains(1).Should().Be(isKept);
    }

    [Fact]
    public void Take_SecondPassOfANewStream_DeletesEndedFlows()
    {
        Open(Holder).Pass(1, 2);

        Open(Holder).Pass(2);

        _table.Flows.Should().Equal(2);
    }

    /// <summary>This replica may have had the address and opened connections while the pass was under way.</summary>
    [Fact]
    public void Take_PassArrivesLate_CountsFromThePreviousAnswer()
    {
        Sender stale = Open(Other);
        uint answeredMs = _table.NowMs;
        Advance(60);

        stale.Pass();

        _table.SinceMs.Should().Be(answeredMs);
    }

    /// <summary>Ages are relative, so a late flow looks younger than it is and would replace a later connection at its ports.</summary>
    [Theory]
    [InlineData(4, 0)]
    [InlineData(13, 13_001)]
    public void Take_LateFlows_AreAsOldAsTheLastAnswer(int delay, uint ageMs)
    {
        Sender late = Open(Holder);
        Advance(delay);

        late.Begin(1);

        (_table.NowMs - _table.LastCreatedMs).Should().Be(ageMs);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Take_LateFlows_AreInsertedUnlessTheStreamWasReplaced(bool isReplaced)
    {
        Sender late = Open(Holder);
        Advance(5);
        Open(isReplaced ? Holder : Other);

        late.Begin(1);

        late.IsAborted.Should().Be(isReplaced);
        _table.Flows.Contains(1).Should().Be(!isReplaced);
    }

    /// <summary>Two replicas of five hear each other, but neither has a lease.</summary>
    [Fact]
    public void Take_NoQuorumForAQuarterOfAnHour_KeepsCopies()
    {
        _table.AllSources = [Source];
        Sender holder = Open(Holder);
        holder.Pass(1);

        for (int second = 0; second < 15 * 60; second++)
        {
            Advance(1);
            holder.Send(new FlowBatch { Begins = new FlowPass(), Ends = true });
        }

        _table.Flows.Should().Equal(1);
    }

    private void Advance(int seconds) => _time.Advance(TimeSpan.FromSeconds(seconds));

    /// <summary>Opens a stream with a first message that names no source address.</summary>
    private Sender MeetBalancer(bool isReachable)
    {
        _side.Time.Advance(TimeSpan.FromSeconds(1));
        _side.Meet(new Introduction { MemberId = Other.Value, Address = "10.98.2.2:9090", TakesFlows = true });
        if (!isReachable)
            _side.Network.Lost("10.98.2.2:9090", Grpc.Core.Status.DefaultCancelled);
        _side.Network.IsAvailable(_side.Directory.Find(Other)).Should().Be(isReachable);
        return new Sender(_receiver.Begin(Other), _time);
    }

    /// <summary>Returns whether the receiver has all flows, after each quarter of a second.</summary>
    private List<bool> Watch(int seconds, bool hasLeader)
    {
        _hasLeader = hasLeader;
        List<bool> seen = [];
        for (int quarter = 0; quarter < 4 * seconds; quarter++)
        {
            _time.Advance(TimeSpan.FromMilliseconds(250));
            seen.Add(_watch.HasAll());
        }
        return seen;
    }

    private Sender Open(MemberId peer)
    {
        Sender sender = new(_receiver.Begin(peer), _time);
        sender.Send(new FlowBatch { Begins = new FlowPass() });
        return sender;
    }

    private static FlowRecord Flow(int port) => new(
        new GaleFlowKey { Source = Source, SourcePort = new Be16((ushort)port), Destination = Source, Protocol = 6 },
        new GaleFlow { Source = Source, Destination = Source, State = GaleFlowState.Established });

    /// <summary>Delivers the messages of one stream. Each takes a millisecond.</summary>
    private sealed class Sender(FlowReceiver.FlowIntake intake, ManualTime time)
    {
        private readonly FlowEncoder _encoder = new();

        public bool IsAborted { get; private set; }

        private static FlowPass OfSource => new() { SourceAddresses = { SourceCodec.Write(Source) } };

        public void Pass(params int[] ports) => Send(new FlowBatch { Begins = OfSource, Ends = true }, ports);

        public void Begin(params int[] ports) => Send(new FlowBatch { Begins = OfSource }, ports);

        public void End() => Send(new FlowBatch { Ends = true });

        public void Send(FlowBatch batch, params int[] ports)
        {
            (ReadOnlyMemory<byte> routes, ReadOnlyMemory<byte> flows) = _encoder.Encode([.. ports.Select(Flow)], 0);
            (batch.Routes, batch.Flows) = (ByteString.CopyFrom(routes.Span), ByteString.CopyFrom(flows.Span));
            time.Advance(TimeSpan.FromMilliseconds(1));
            try
            {
                intake.Take(batch);
            }
            catch (TimeoutException)
            {
                IsAborted = true;
            }
        }
    }

    /// <summary>A table of idle flows from <see cref="Source"/>. A flow is a client's port number.</summary>
    private sealed class Table(TimeProvider time) : IFlowCopier
    {
        private readonly Dictionary<int, ushort> _numbers = [];
        private readonly long _started = time.GetTimestamp();
        private ushort _number;

        public int[] Flows => [.. _numbers.Keys];

        public uint LastCreatedMs { get; private set; }

        public Action? BeforeDeletion { get; set; }

        /// <summary>The argument of the last <see cref="Forget"/>.</summary>
        public uint SinceMs { get; private set; }

        public ImmutableHashSet<GaleAddress> Sources { get; set; } = [];

        public ImmutableHashSet<GaleAddress> AllSources { get; set; } = [];

        public int Sets => 1;

        public uint NowMs => (uint)time.GetElapsedTime(_started).TotalMilliseconds;

        public void ReadChanged(ICollection<FlowRecord> found, int ageMs) => throw new NotSupportedException();

        public void ReadSets(int first, int count, ImmutableHashSet<GaleAddress> from, ICollection<FlowRecord> found) =>
            throw new NotSupportedException();

        public ushort NextNumber() => ++_number;

        public int Insert(ReadOnlySpan<FlowRecord> flows, ushort copied)
        {
            foreach (FlowRecord flow in flows)
                (_numbers[flow.Key.SourcePort.Host], LastCreatedMs) = (copied, flow.Flow.CreatedMs);
            return 0;
        }

        public void Forget(IReadOnlySet<GaleAddress> from, ushort current, uint sinceMs, Predicate<GaleAddress> isSpared)
        {
            SinceMs = sinceMs;
            BeforeDeletion?.Invoke();
            foreach (int flow in Flows.Where(flow => _numbers[flow] != current && from.Contains(Source) && !isSpared(Source)))
                _numbers.Remove(flow);
        }
    }
}
