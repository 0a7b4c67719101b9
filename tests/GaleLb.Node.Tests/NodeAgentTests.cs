using System.Net;
using System.Net.Sockets;
using GaleLb.Configuration.Options;
using GaleLb.Node.Forwarding;
using GaleLb.Node.Heartbeats;
using GaleLb.Node.Hosting;
using GaleLb.Node.Tests.Support;
using GaleLb.Rpc.V1;

namespace GaleLb.Node.Tests;

/// <summary>
/// Tests the complete node except for its process. It uses real gRPC on loopback and a clock that only the test advances.
/// </summary>
public sealed partial class NodeAgentTests : IAsyncLifetime
{
    private static readonly TimeSpan Watchdog = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private readonly ManualTime _time = new();
    private readonly StringWriter _output = new();
    private readonly FakeHostNetwork _network = new();
    private readonly FakeTunnelHost _tunnels = new();
    private readonly LocalPort _service = new();
    private FakeReplica _first = null!;
    private FakeReplica _second = null!;

    public async Task InitializeAsync()
    {
        _service.Open();
        (_first, _second) = (await FakeReplica.StartAsync(), await FakeReplica.StartAsync());
    }

    public async Task DisposeAsync()
    {
        _service.Dispose();
        await _first.DisposeAsync();
        await _second.DisposeAsync();
    }

    [Fact]
    public async Task RunAsync_FirstHeartbeat_SaysWhoTheNodeIs()
    {
        await using Running node = Start(_first);

        HeartbeatRequest heartbeat = await _first.NextAsync();

        heartbeat.Should().BeEquivalentTo(new HeartbeatRequest
        {
            Node = "node-1",
            Instance = 77,
            Sequence = 1,
            Address = "127.0.0.1",
            Port = 0,
            Weight = 70,
            Status = ServingStatus.Serving,
            ChecksIndex = 0,
            ChecksPostgresql = true,
            ChecksGrpc = true,
        });
    }

    [Fact]
    public async Task RunAsync_TimePasses_AHeartbeatEachIntervalAndNoMoreLines()
    {
        await using Running node = Start(_first);
        (await _first.NextAsync()).Sequence.Should().Be(1);
        for (ulong sequence = 2; sequence <= 10; sequence++)
        {
            await node.AnsweredAsync((long)sequence - 1);
            _time.Advance(Second);
            (await _first.NextAsync()).Sequence.Should().Be(sequence);
        }

        Lines().Should().Equal(
            "service check: serving",
            $"connected to 127.0.0.1:{_first.Port}, cluster c1, a heartbeat every 1s",
            "state probing");
    }

    [Fact]
    public async Task RunAsync_ServiceUsesLoad_ReportsItsConnections()
    {
        uint port = (uint)_service.Number;
        _first.Config = new()
        {
            HeartbeatIntervalMs = 1000,
            Services = { new ServiceConfig { Name = "web", Protocol = "tcp", Port = port, TargetPort = port, UsesLoad = true } },
        };
        using TcpClient one = new("127.0.0.1", (int)port), two = new("127.0.0.1", (int)port);
        // The connection of a health check would count as well, so the check uses another port.
        using TcpListener elsewhere = new(IPAddress.Loopback, 0);
        elsewhere.Start();
        TcpCheckTarget check = new(null, (ushort)((IPEndPoint)elsewhere.LocalEndpoint).Port);
        await using Running node = Start(TestOptions.Create([_first.Port], tcp: check));

        HeartbeatRequest heartbeat = await _first.NextAsync();
        heartbeat.HasLoad.Should().BeFalse("no heartbeat waits for the first count");
        while (!heartbeat.HasLoad)
        {
            await node.AnsweredAsync((long)heartbeat.Sequence);
            _time.Advance(Second);
            heartbeat = await _first.NextAsync();
        }

        heartbeat.Load.Should().Be(2);
    }

    [Fact]
    public async Task Run_WallClockJumps_ChangesNothing()
    {
        TimeSpan[] jumps = [TimeSpan.FromDays(3650), TimeSpan.FromDays(-3650), TimeSpan.Zero, TimeSpan.FromSeconds(-1.5)];
        _time.SetWrong(TimeSpan.FromDays(-7000));
        await using Running node = Start(_first, _second);
        HeartbeatRequest said = await _first.NextAsync();

        foreach (TimeSpan jump in jumps)
        {
            await node.AnsweredAsync((long)said.Sequence);
            _time.SetWrong(jump);
            _time.Advance(Second / 2);
            _first.Heard.Reader.Count.Should().Be(0, "half an interval has passed, whatever the clock on the wall says");
            _time.Advance(Second / 2);
            HeartbeatRequest next = await _first.NextAsync();
            said.Sequence++;
            next.Should().Be(said, "nothing else changes from one heartbeat to the next");
        }

        Lines().Should().HaveCount(3, "it was connected once, and is still");
    }

    [Fact]
    public async Task RunAsync_StateChanges_AreReportedOnceEach()
    {
        NodeState[] states =
            [NodeState.Probing, NodeState.Probing, NodeState.Routable, NodeState.Routable, NodeState.Blacklisted, NodeState.Blacklisted];
        _first.Answer = h => new HeartbeatResponse
        {
            Sequence = h.Sequence,
            State = states[Math.Min((int)h.Sequence, states.Length) - 1],
            HeartbeatIntervalMs = 1000,
            BlacklistedMsLeft = 250_000 - (h.Sequence * 1000),
            Reason = h.Sequence >= 5 ? "5 fails" : "",
        };
        await using Running node = Start(_first);
        for (int i = 1; i <= 7; i++)
        {
            await _first.NextAsync();
            await node.AnsweredAsync(i);
            _time.Advance(Second);
        }

        Lines().Where(line => line.StartsWith("state", StringComparison.Ordinal)).Should().Equal(
            "state probing", "state probing → routable", "state routable → blacklisted for 4m5s because 5 fails");
    }

    [Theory]
    [InlineData(NodeState.Routable, 1u, true)]
    [InlineData(NodeState.Draining, 1u, true)]
    [InlineData(NodeState.Routable, 0u, false)]
    [InlineData(NodeState.Draining, 0u, false)]
    [InlineData(NodeState.Probing, 3u, false)]
    [InlineData(NodeState.Down, 1u, false)]
    [InlineData(NodeState.Blacklisted, 3u, false)]
    public async Task RunAsync_Answer_AdmitsOnlyAProcessThatPassesAndIsRoutableOrDrained(NodeState state, uint passes, bool isAdmitted)
    {
        _first.Answer = h => new HeartbeatResponse { Sequence = h.Sequence, State = state, Passes = passes };
        await using Running node = Start(_first);

        await node.AnsweredAsync(1);

        node.IsAdmitted.Should().Be(isAdmitted);
    }

    [Fact]
    public async Task RunAsync_IntervalChanges_TheNextHeartbeatKeepsIt()
    {
        _first.Answer = h => new HeartbeatResponse { Sequence = h.Sequence, HeartbeatIntervalMs = 200 };
        await using Running node = Start(_first);
        await _first.NextAsync();

        _time.Advance(TimeSpan.FromMilliseconds(200));

        (await _first.NextAsync()).Sequence.Should().Be(2);
    }

    [Fact]
    public async Task RunAsync_OnlyTheReasonChanges_IsLogged()
    {
        _first.Answer = h => new HeartbeatResponse { Sequence = h.Sequence, State = NodeState.Refused, Reason = $"rule {h.Sequence}" };
        await using Running node = Start(_first);
        await node.AnsweredAsync(1);

        node.Stop();
        await node.Run.WaitAsync(Watchdog);

        Lines().Should().EndWith(["state refused because rule 1", "state refused because rule 2"]);
    }

    /// <summary>Advances the time in steps of one second until the node has repeated its attempts successfully.</summary>
    private async Task UntilAllIsServedAsync(Running node, HeartbeatRequest last)
    {
        for (; last.NotServing.Count > 0; last = await _first.NextAsync())
        {
            await node.AnsweredAsync((long)last.Sequence);
            _time.Advance(Second);
        }
    }

    private Running Start(params FakeReplica[] replicas) => Start([.. replicas.Select(replica => replica.Port)]);

    private Running Start(int[] ports) => Start(TestOptions.Create(ports));

    private Running Start(NodeOptions options) => Start(options, (replicas, warn) => new PortFallback(replicas, warn));

    private Running Start(NodeOptions options, Func<IReadOnlyList<LoadBalancerAddress>, Action<string>, PortFallback> fallback)
    {
        NodeLog log = new(_output, _time);
        return new Running(
            new NodeAgent(
                options,
                new NodeIdentity("node-1", 77, options.Node),
                fallback(options.LoadBalancers, log.Warn),
                ReplicaCredentials.Load(options.Security, _time),
                new HostSetup(
                    options, new NodeServiceAddresses(options, _network, log, _time),
                    new TunnelDecapsulation(options.Forwarding, _network, _tunnels, log), log),
                new FirstRandom(),
                _time,
                log),
            _time);
    }

    private string[] Lines()
    {
        string text;
        // The console writes through a synchronized writer. Reading between two writes is sufficient here.
        lock (_output)
            text = _output.ToString();
        return [.. text.Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(line => line[(line.IndexOf(' ', StringComparison.Ordinal) + 1)..])];
    }

    /// <summary>Waits without polling, because every action of the node ends with setting a timer.</summary>
    private Task UntilAsync(Func<bool> condition) => _time.UntilAsync(condition).WaitAsync(Watchdog);

    /// <summary>Selects the first replica of the list and the shortest jitter.</summary>
    private sealed class FirstRandom : Random
    {
        public override int Next(int maxValue) => 0;

        public override double NextDouble() => 0;
    }

    private sealed class Running : IAsyncDisposable
    {
        private readonly CancellationTokenSource _stop = new();
        private readonly NodeAgent _agent;
        private readonly ManualTime _time;

        public Running(NodeAgent agent, ManualTime time)
        {
            _agent = agent;
            _time = time;
            Run = Task.Run(() => agent.RunAsync(_stop.Token));
        }

        public Task<bool> Run { get; }

        public TimeSpan Overdue => _agent.Progress.Overdue;

        public bool IsAdmitted => _agent.NodeStart.Admitted.IsCompleted;

        public void Stop() => _stop.Cancel();

        /// <summary>Waits until the node has processed the given number of answers.</summary>
        public Task AnsweredAsync(long count) => _time.UntilAsync(() => _agent.Answers >= count).WaitAsync(Watchdog);

        public async ValueTask DisposeAsync()
        {
            await _stop.CancelAsync();
            _time.Advance(NodeAgent.LeaveTimeout);
            await Run.WaitAsync(Watchdog);
            _stop.Dispose();
        }
    }
}
