using System.Net;
using GaleLb.DataPlane;
using GaleLb.DataPlane.Tracing;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.LoadBalancer.Traffic;
using GaleLb.State.Forwarding;

namespace GaleLb.LoadBalancer.Tests.Traffic;

/// <summary>What the status, the metrics and explain show of a replica with 1,000 source ports towards each of two nodes.</summary>
public sealed class CapacityMonitorTests : IAsyncLifetime
{
    private ApiHarness _api = null!;

    public async Task InitializeAsync()
    {
        _api = (await ApiHarness.StartAsync()).WithRoutable(2);
        (await _api.SendAsync("POST", "services", """{"name":"mail","port":25}""")).Being(200);
        (await _api.SendAsync("POST", "services", """{"name":"alias","port":81,"target_port":8080}""")).Being(200);
    }

    public Task DisposeAsync() => _api.DisposeAsync().AsTask();

    [Fact]
    public async Task Measure_ServicesWithTheSamePortOnANode_ShareItsSourcePorts()
    {
        _api.Open(("default", "node-1", 500), ("mail", "node-1", 700), ("default", "node-2", 500), ("alias", "node-2", 300));
        Measure();

        (await WarningsAsync()).Should().ContainSingle().Which.Should().Contain("more than 80 % of the source ports towards node-2.");
        (await _api.GetMetricsAsync()).Should().Contain("galelb_source_ports{node=\"node-1\"} 1000\n")
            .And.Contain("galelb_source_ports_used{node=\"node-1\"} 700\n").And.Contain("galelb_source_ports_used{node=\"node-2\"} 800\n")
            .And.Contain("galelb_flow_table_slots 262144\n");
    }

    [Fact]
    public async Task Measure_RefusalsForLackOfPorts_WarnWithTheNodeUntilTheyEnd()
    {
        _api.Open(("default", "node-1", 999), ("default", "node-2", 10));
        Measure(ports: 7);
        (await WarningsAsync()).Should().NotContainMatch("*refused*", "an earlier process has counted these");

        Measure(ports: 8);
        Measure(ports: 8, seconds: 55);
        (await WarningsAsync()).Should().ContainSingle().Which.Should().Contain("refused: no source port is free towards node-1.");

        _api.Open(("default", "node-1", 3));
        Measure(ports: 8, seconds: 1);
        (await WarningsAsync()).Should().BeEmpty();
    }

    [Fact]
    public async Task Measure_RefusalsWhileEndedFlowsHaveThePorts_NameTheirNode()
    {
        _api.Open(("default", "node-2", 1000));
        _api.DataPlane.Census = _api.DataPlane.Census with
        {
            Targets = _api.DataPlane.Census.Targets.ToDictionary(
                one => one.Key with { Generation = new(uint.MaxValue) }, one => one.Value with { Open = 0 }),
        };
        Measure();
        (await WarningsAsync()).Should().BeEmpty();

        Measure(ports: 1);

        (await WarningsAsync()).Should().ContainSingle().Which.Should().Contain("towards node-2.");
    }

    [Theory]
    [InlineData(790, 790, 0, "forward", "forwarded_l4", null)]
    [InlineData(900, 900, 0, "forward", "forwarded_l4", "900 of the 1000 source ports")]
    [InlineData(990, 990, 0, "forward", "forwarded_l4", "Without a free one, the connection is refused")]
    [InlineData(990, 990, 1, "refuse", "drop_ports", "this replica refuses new connections")]
    [InlineData(1000, 1000, 0, "refuse", "drop_ports", "this replica refuses new connections")]
    [InlineData(1000, 10, 1, "forward", "forwarded_l4", "goes to another node")]
    [InlineData(10, 1000, 1, "forward", "forwarded_l4", null)]
    public async Task Explain_ByTheUseOfPorts_AgreesWithTheKernel(
        int own, int other, ulong dropped, string verdict, string reason, string? why)
    {
        string node = await DecideAsync();
        _api.Open(("default", node, own), ("default", node == "node-1" ? "node-2" : "node-1", other));
        Measure();
        Measure(ports: dropped);

        ApiAnswer answer = await ExplainAsync();

        (answer["verdict"], answer["reason"]).Should().Be((verdict, reason));
        if (why is null)
            answer["why"].Should().NotContain("source ports");
        else
            answer["why"].Should().Contain(why);
    }

    [Fact]
    public async Task Measure_FullFlowTable_IsInTheStatusAndInExplain()
    {
        await DecideAsync();
        _api.Open(("mail", "node-2", 20), ("mail", "node-1", 10));
        _api.DataPlane.Census = _api.DataPlane.Census with { Copies = 262_144 };
        Measure();
        (await WarningsAsync()).Should().ContainSingle().Which.Should().Contain("more than 80 % of the flow table");
        (await ExplainAsync())["verdict"].Should().Be("forward");

        Measure(slots: 1);

        (await WarningsAsync()).Should().ContainSingle().Which.Should().Contain("are refused").And.Contain("node-2");
        (await ExplainAsync())["reason"].Should().Be("drop_table_full");
    }

    [Fact]
    public async Task Measure_FullFlowTable_NamesTheServiceWithTheLargestShare()
    {
        _api.Open(("default", "node-1", 25), ("mail", "node-1", 10), ("mail", "node-2", 20));
        _api.DataPlane.Census = _api.DataPlane.Census with { Copies = 262_144 };

        Measure();

        (await WarningsAsync()).Should().ContainSingle().Which.Should().Contain("service mail has the largest share");
    }

    [Theory]
    [InlineData(0, "a node")]
    [InlineData(5, "n1, n2, n3 and 2 more nodes")]
    public void Warnings_PortsOfNoOrManyNodesAreUsed_NameAtMostThree(int nodes, string names)
    {
        IEnumerable<PortUse> uses = Enumerable.Range(1, nodes).Select(
            n => new PortUse(new NodeRow(default, default, $"n{n}", IPAddress.Loopback, 0, NodeFlows.Keep), Protocol.Tcp, 80, 9, 9, 9));

        new Capacity(0, 0, [.. uses]) { LacksPorts = true }.Findings.Texts().Should().ContainSingle()
            .Which.Should().Contain($"towards {names}.");
    }

    [Theory]
    [InlineData("drop_ports")]
    [InlineData("drop_table_full")]
    public void Measure_RefusalsBeginAndEnd_AreShownToOtherReplicas(string reason)
    {
        DataPlaneOptions options = new() { MemberId = "m", PublicInterface = "pub", PrivateInterface = "priv" };
        CapacityMonitor monitor = new(_api.DataPlane, options, Given.Table(() => _api.Tables.View.Table), _api.Time);
        List<bool> refuses = [];

        foreach (ulong dropped in new ulong[] { 0, 1, 1, 1, 1 })
        {
            monitor.Measure(new Counters([new ReasonCounter(reason, dropped, 0)], [], [], default));
            refuses.Add(monitor.ToMessage()!.Refuses);
            _api.Time.Advance(TimeSpan.FromSeconds(5));
        }

        refuses.Should().Equal(false, true, true, false, false);
    }

    [Fact]
    public void Measure_ConnectionsThatTheSweeperHasNotSeen_AreCounted()
    {
        _api.Open(("mail", "node-1", 7));
        Counters counters = new([], [], [new ServiceCounter(default, "mail", new TrafficCounter(7, 0, 0, 0, 0, 0))], default);

        _api.Capacity.Measure(counters);
        _api.Capacity.Measure(counters);

        _api.Capacity.Current.Flows.Should().Be(7);
    }

    private void Measure(ulong ports = 0, ulong slots = 0, int seconds = 5)
    {
        _api.Time.Advance(TimeSpan.FromSeconds(seconds));
        _api.Capacity.Measure(new Counters(
            [new ReasonCounter("drop_ports", ports, 0), new ReasonCounter("drop_table_full", slots, 0)], [], [],
            new SweeperCounters { Flows = 1 }));
    }

    /// <summary>Lets the kernel choose the node that the ring names, and returns its name.</summary>
    private async Task<string> DecideAsync()
    {
        _api.Open();
        string node = (await ExplainAsync())["node"]!;
        _api.DataPlane.Decision = new PacketDecision(
            "redirect", "forwarded_l4", null, _api.Tables.View.Table.Services.First(row => row.Name == "default").Id,
            _api.State.FindNode(node)!.Place!.Index);
        return node;
    }

    private async Task<ApiAnswer> ExplainAsync() => (await _api.GetAsync("explain?src=203.0.113.9:40000&dst=127.0.0.1:8080")).Being(200);

    private async Task<string[]> WarningsAsync() =>
    [
        .. (await _api.GetAsync("status")).Json.GetProperty("warnings").EnumerateArray().Select(warning => warning.GetString()!)
            .Where(warning => warning.Contains("conntrack --top", StringComparison.Ordinal)),
    ];
}
