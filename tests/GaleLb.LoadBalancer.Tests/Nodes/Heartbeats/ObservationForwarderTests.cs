using System.Net;
using GaleLb.Consensus;
using GaleLb.Decisions.Health;
using GaleLb.LoadBalancer.Nodes.Heartbeats;
using GaleLb.LoadBalancer.Nodes.Leader;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using Grpc.Core;
using SecondReport = GaleLb.State.Nodes.SecondReport;
using ServingStatus = GaleLb.Rpc.V1.ServingStatus;

namespace GaleLb.LoadBalancer.Tests.Nodes.Heartbeats;

public sealed class ObservationForwarderTests : IAsyncLifetime
{
    /// <summary>Limits the wait if a test fails. It is long enough for a very busy machine.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    private readonly TaskCompletionSource _streamOpen = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _over = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly List<HeartbeatObservation> _received = [];
    private PeerDouble _leader = null!;
    private PeerDouble _successor = null!;
    private NodeSide _side = null!;

    public async Task InitializeAsync()
    {
        (_leader, _successor) = (await PeerDouble.StartAsync(new MemberId(0x22)), await PeerDouble.StartAsync(new MemberId(0x33)));
        _leader.Observed = _successor.Observed = async (batches, answers) =>
        {
            await foreach (ObservationBatch batch in batches)
            {
                _received.AddRange(batch.Heartbeats);
                ObservationAnswers words = new() { Sequence = batch.Sequence };
                words.Answers.AddRange(
                    batch.Heartbeats.Select(h => new ObservationAnswer { Node = h.Facts.Node, Instance = h.Facts.Instance, Passes = 2 }));
                await answers.WriteAsync(words);
            }
        };
        _side = await NodeSide.LinkedToAsync(_leader, _successor);
        _side.Replica.Role = RaftRole.Follower;
        _side.Replica.Follows = _leader.Id;
    }

    public async Task DisposeAsync()
    {
        _over.TrySetResult();
        await _side.DisposeAsync();
        await _leader.DisposeAsync();
        await _successor.DisposeAsync();
    }

    [Fact]
    public async Task Round_Follower_HandsOverWhatWasHeardOnceAndTakesTheLeadersWord()
    {
        _side.Registry.Hear(NodeSide.Heartbeat("n1", "10.98.2.101") with { Load = 7 });
        _side.Time.Advance(TimeSpan.FromMilliseconds(30));

        await RoundAsync();
        await RoundAsync();

        _received.Should().ContainSingle().Which.Should().BeEquivalentTo(
            new { AgeMs = 30u, Facts = new { Node = "n1", Address = "10.98.2.101", Load = 7u, Status = ServingStatus.Serving } });
        _side.Registry.Liveness("n1").Passes.Should().Be(2);
    }

    [Fact]
    public async Task Round_SilenceAtSecondAddresses_IsSentForEachNodeWithOne()
    {
        SecondReport second = new(IPAddress.Parse("fd00::1"), []);
        _side.Registry.Hear(NodeSide.Heartbeat("n1", "10.98.2.101") with { Second = second, SecondSilent = ["web"] });
        _side.Registry.Hear(NodeSide.Heartbeat("n2", "10.98.2.102") with { Second = second });
        _side.Registry.Hear(NodeSide.Heartbeat("n3", "10.98.2.103"));

        await RoundAsync();

        _received.Select(h => h.SecondSilent).Should().Equal(new SilentServices { Services = { "web" } }, new SilentServices(), null!);
    }

    /// <summary>Without them, the leader could not tell a silent node from a late follower.</summary>
    [Fact]
    public async Task Leaving_NothingNewWasHeard_HasAnEmptyBatchAtTimes()
    {
        _side.Hear("n1", "10.98.2.101");
        await RoundAsync();
        Leave(_leader).Should().BeNull("the leader has just received a batch");

        await RoundAsync();

        Leave(_successor).Should().BeNull("it does not lead");
        Leave(_leader).Should().BeEquivalentTo(new ObservationBatch { NextWithinMs = 500 });
        Leave(_leader).Should().BeNull("the next one is not due yet");
        _side.Time.Advance(TimeSpan.FromMilliseconds(250));
        _side.Environment.Lag = PauseTolerantClock.LagMax * 2;
        Leave(_leader).Should().BeEquivalentTo(new ObservationBatch { NextWithinMs = 500, Behind = true });
        _received.Should().ContainSingle();
    }

    /// <summary>
    /// The machines were cloned with their host name. The node with the name must not appear silent, and the other one must not be told
    /// that it receives traffic.
    /// </summary>
    [Fact]
    public async Task Round_TwoProcessesOfOneNameHeardHere_HandsOverBothAndAnswersEachSeparately()
    {
        _leader.Observed = async (batches, answers) =>
        {
            await foreach (ObservationBatch batch in batches)
            {
                _received.AddRange(batch.Heartbeats);
                ObservationAnswers words = new() { Sequence = batch.Sequence };
                words.Answers.AddRange(batch.Heartbeats.Select(
                    h => new ObservationAnswer
                    {
                        Node = h.Facts.Node,
                        Instance = h.Facts.Instance,
                        Refusal = h.Facts.Instance == 2 ? "the name is another's" : "",
                    }));
                await answers.WriteAsync(words);
            }
        };
        Heartbeat holder = NodeSide.Heartbeat("n1", "10.98.2.101"), twin = NodeSide.Heartbeat("n1", "10.98.2.102");
        twin = twin with { Description = twin.Description with { Instance = 2 } };

        for (int beat = 0; beat < 2; beat++)
        {
            _side.Registry.Hear(holder);
            _side.Registry.Hear(twin);
            await RoundAsync();
        }

        _received.Select(h => h.Facts.Instance).Should().BeEquivalentTo([1ul, 2ul, 1ul, 2ul]);
        _side.Registry.Hear(holder);
        _side.Registry.Answer(twin, sequence: 3).State.Should().Be(NodeState.Refused);
        _side.Registry.Answer(holder, sequence: 3).State.Should().Be(NodeState.Probing);
    }

    /// <summary>If a follower accepts an invalid node by mistake, the leader must still check the others.</summary>
    [Fact]
    public void Receive_NodesThatTheLogCannotTake_RefusesThemAlone()
    {
        _side.Replica.Role = RaftRole.Leader;
        HeartbeatRequest good = new()
        {
            Node = "n1",
            Instance = 1,
            Address = "10.98.2.101",
            Weight = 100,
            Status = ServingStatus.Serving,
        };
        HeartbeatRequest named = good.Clone(), placed = good.Clone(), serving = good.Clone();
        named.Node = new string('x', 5_000);
        placed.Address = "nowhere";
        serving.Services.Add(new string('x', 5_000));

        ObservationBatch batch = new();
        batch.Heartbeats.Add(new[] { named, placed, serving, good }.Select(request => new HeartbeatObservation { Facts = request }));

        ObservationAnswers answers = _side.Registry.Receive(_leader.Id, batch);

        answers.Answers.Select(a => a.Refusal.Length > 0).Should().Equal(true, true, true, false);
    }

    [Fact]
    [Trait("Category", "Extended")]
    public void Hear_AProcessStartedAgainAndAgain_LeavesRoomForOthers()
    {
        Heartbeat restarting = NodeSide.Heartbeat("n1", "10.98.2.101");
        for (ulong instance = 1; instance <= ForwardingTable.NodesMax; instance++)
            _side.Registry.Hear(restarting with { Description = restarting.Description with { Instance = instance } });
        _side.Time.Advance(TimeSpan.FromSeconds(6));

        _side.Hear("n2", "10.98.2.102");

        _side.Registry.LastHeardHere().Ages.Select(a => a.Node).Should().BeEquivalentTo("n1", "n2");
    }

    [Fact]
    public async Task Round_NoLeader_KeepsWhatWasHeard()
    {
        _side.Replica.Follows = MemberId.None;
        _side.Hear("n1", "10.98.2.101");

        await RoundAsync();
        _side.Replica.Follows = _leader.Id;
        await RoundAsync();

        _received.Should().ContainSingle();
    }

    [Fact]
    public async Task Round_LeaderEndsTheStream_HandsTheSameToItsSuccessor()
    {
        _leader.Observed = (_, _) => throw new RpcException(new Status(StatusCode.FailedPrecondition, "this replica does not lead"));
        _side.Hear("n1", "10.98.2.101");

        await RoundAsync();
        _side.Replica.Follows = _successor.Id;
        await RoundAsync();

        _received.Should().ContainSingle().Which.Facts.Node.Should().Be("n1");
    }

    /// <summary>
    /// After a crash of the leader, there is soon a new one. Nodes should not be sent to other replicas immediately, because all of them
    /// would come back at the same time.
    /// </summary>
    [Fact]
    public async Task Delivers_LeaderTakesNothing_IsFalseOnlyAfterAWhileAndTrueAgainWithAnother()
    {
        _leader.Observed = (_, _) => throw new RpcException(new Status(StatusCode.Unavailable, "gone"));
        _side.Hear("n1", "10.98.2.101");

        await RoundAsync();
        _side.Time.Advance(TimeSpan.FromMilliseconds(299));
        await RoundAsync();
        _side.Forwarder.Delivers.Should().BeTrue();

        _side.Time.Advance(TimeSpan.FromMilliseconds(1));
        await RoundAsync();
        _side.Forwarder.Delivers.Should().BeFalse();

        _side.Replica.Follows = _successor.Id;
        await RoundAsync();
        _side.Forwarder.Delivers.Should().BeTrue();
    }

    [Fact]
    public void Returned_NewerHeardMeanwhile_IsNotReplacedByWhatCameBack()
    {
        _side.Hear("n1", "10.98.2.101", "old");
        List<ReceivedHeartbeat> lost = _side.Registry.TakeUnsent(10);
        _side.Time.Advance(TimeSpan.FromSeconds(1));
        _side.Hear("n1", "10.98.2.101", "new");

        _side.Registry.RequeueUnsent(lost);

        _side.Registry.TakeUnsent(10).Should().ContainSingle().Which.Heartbeat.Detail.Should().Be("new");
    }

    [Fact]
    public void TakeUnsent_MoreHeartbeatsThanItCanSend_GivesEachNodeItsTurn()
    {
        List<string> sent = [];
        for (int round = 0; round < 3; round++)
        {
            for (int i = 1; i <= 6; i++)
                _side.Hear($"n{i}", $"10.98.2.{100 + i}");
            sent.AddRange(_side.Registry.TakeUnsent(2).Select(heard => heard.Heartbeat.Node));
        }

        sent.Should().Equal("n1", "n2", "n3", "n4", "n5", "n6");
    }

    [Fact]
    public async Task Round_LeaderTakesTheStreamAndReadsNothing_IsBoundedAsAWhole()
    {
        _leader.Observed = (_, _) =>
        {
            _streamOpen.TrySetResult();
            return _over.Task;
        };
        // More data than the flow control window of a stream, so that the write itself blocks.
        string words = new('x', 4000);
        for (int i = 1; i <= 1000; i++)
            _side.Hear($"n{i}", $"10.98.{i / 250}.{i % 250 + 1}", words);

        Task round = RoundAsync();
        await _streamOpen.Task.WaitAsync(Patience);
        await _side.Time.UntilAsync(() => _side.Time.NextDue is not null).WaitAsync(Patience);
        round.IsCompleted.Should().BeFalse();
        _side.Time.Advance(TimeSpan.FromSeconds(1));
        await round.WaitAsync(Patience);

        _side.Replica.Follows = _successor.Id;
        await RoundAsync();
        _received.Should().HaveCount(1000, "the successor is told what the former leader never read");
    }

    /// <summary>The leader of this test accepts messages of 4 MB. It accepts 8 MB from a replica.</summary>
    [Fact]
    public async Task Round_MoreThanAMessageHolds_HandsOverAllOfItInSeveral()
    {
        string words = new('x', 5000);
        for (int i = 1; i <= 1000; i++)
            _side.Hear($"n{i}", $"10.98.{i / 250}.{i % 250 + 1}", words);

        await RoundAsync();

        _received.Select(h => h.Facts.Node).Distinct().Should().HaveCount(1000);
        _received.Should().HaveCount(1000, "each once");
    }

    [Fact]
    public async Task Round_LeaderIsGoneAfterTheFirstOfSeveral_HandsItsSuccessorTheRest()
    {
        _leader.Observed = async (batches, answers) =>
        {
            await foreach (ObservationBatch batch in batches)
            {
                _received.AddRange(batch.Heartbeats);
                await answers.WriteAsync(new ObservationAnswers { Sequence = batch.Sequence });
                return;
            }
        };
        string words = new('x', 5000);
        for (int i = 1; i <= 500; i++)
            _side.Hear($"n{i}", $"10.98.{i / 250}.{i % 250 + 1}", words);

        await RoundAsync();
        _received.Should().HaveCountLessThan(250);
        _side.Replica.Follows = _successor.Id;
        await RoundAsync();

        _received.Select(h => h.Facts.Node).Distinct().Should().HaveCount(500);
        _received.Should().HaveCount(500, "each once");
    }

    [Fact]
    public async Task Round_LeaderReadsAndDoesNotAnswer_IsBoundedToo()
    {
        _leader.Observed = async (batches, _) =>
        {
            await foreach (ObservationBatch batch in batches)
                _streamOpen.TrySetResult();
        };
        _side.Hear("n1", "10.98.2.101");

        Task round = RoundAsync();
        await _streamOpen.Task.WaitAsync(Patience);
        await _side.Time.UntilAsync(() => _side.Time.NextDue is not null).WaitAsync(Patience);
        _side.Time.Advance(TimeSpan.FromSeconds(1));

        await round.WaitAsync(Patience);
        _side.Registry.TakeUnsent(10).Should().ContainSingle();
    }

    private ObservationBatch? Leave(PeerDouble to)
    {
        RaftFrame frame = new();
        _side.Forwarder.Leaving(to.Id, frame);
        return frame.Observations;
    }

    private Task RoundAsync() => _side.Forwarder.RunOnceAsync(CancellationToken.None).AsTask().WaitAsync(Patience);
}
