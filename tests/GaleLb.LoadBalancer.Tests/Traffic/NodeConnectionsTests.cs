using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.LoadBalancer.Traffic;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Commands;

namespace GaleLb.LoadBalancer.Tests.Traffic;

public sealed class NodeConnectionsTests : IAsyncLifetime
{
    private ApiHarness _api = null!;

    public async Task InitializeAsync()
    {
        _api = (await ApiHarness.StartAsync()).WithRoutable(3);
        _api.Replica.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        const string Web = """{"name":"web","addresses":["10.98.1.50"],"port":80,"forwarding":"l3","nodes":["*"]}""";
        (await _api.SendAsync("POST", "services", Web)).Being(200);
        _api.Open(("default", "node-1", 7));
        (_api.DataPlane.Direct["node-1"], _api.DataPlane.Direct["node-2"]) = (5, 2);
    }

    public Task DisposeAsync() => _api.DisposeAsync().AsTask();

    [Fact]
    public async Task Nodes_WithOpen_AddsAllModesAndSharesOneCount()
    {
        ApiAnswer list = (await _api.GetAsync("nodes?open=true")).Being(200);
        list.Column("nodes", "cluster_open_connections").Should().Equal("12", "2", "0");
        list.Column("counted_by", "connections").Should().Contain("14");

        _api.DataPlane.Direct.Clear();
        (await _api.GetAsync("nodes/node-1?open=true"))["cluster_open_connections"].Should().Be("12");
        _api.Time.Advance(NodeConnections.Rest);
        (await _api.GetAsync("nodes/node-1?open=true"))["cluster_open_connections"].Should().Be("7");
    }

    [Fact]
    public async Task Nodes_OwnPassFails_NamesThisReplicaAsMissing()
    {
        _api.DataPlane.Counting = () => throw new IOException("no memory");

        (await _api.GetAsync("nodes?open=true")).Being(200).Column("counted_by", "missing").Should().Contain("has failed: no memory");
    }

    [Fact]
    public async Task Nodes_OwnPassHangs_NamesThisReplicaAsMissing()
    {
        TaskCompletionSource begun = new(TaskCreationOptions.RunContinuationsAsynchronously), released = new();
        _api.DataPlane.Counting = () =>
        {
            begun.SetResult();
            released.Task.Wait();
        };
        Task<ApiAnswer> list = _api.GetAsync("nodes?open=true");
        await begun.Task;

        _api.Time.Advance(NodeConnections.Timeout);

        ApiAnswer answer = await list;
        released.SetResult();
        answer.Being(200).Column("counted_by", "missing").Should().OnlyContain(why => why == "does not answer");
    }

    [Fact]
    public async Task Nodes_AfterASlowPass_SharesItsCountForLonger()
    {
        _api.DataPlane.Counting = () => _api.Time.Advance(NodeConnections.Rest);
        (await _api.GetAsync("nodes?open=true")).Being(200);
        _api.DataPlane.Direct.Clear();

        _api.Time.Advance(NodeConnections.Rest * (NodeConnections.RestFactor - 1));
        (await _api.GetAsync("nodes/node-1?open=true"))["cluster_open_connections"].Should().Be("12");
        _api.Time.Advance(NodeConnections.Rest);
        (await _api.GetAsync("nodes/node-1?open=true"))["cluster_open_connections"].Should().Be("7");
    }

    [Fact]
    public async Task Node_DrainReachesTheKernelDuringThePass_ReportsTheIndexBeforeIt()
    {
        ulong before = _api.Tables.View.KernelIndex.Value;
        _api.DataPlane.Counting = () =>
        {
            _api.Replica.Apply(new DrainNode("node-1", true));
            _api.Tables.Reconcile();
        };

        ApiAnswer node = (await _api.GetAsync("nodes/node-1?open=true")).Being(200);

        _api.Tables.View.KernelIndex.Value.Should().BeGreaterThan(before);
        node["counted_by"].Should().Contain($"\"kernel_index\":{before},\"counted_at\":");
    }

    [Fact]
    public async Task Nodes_WithoutOpen_CountsNothing()
    {
        (await _api.GetAsync("nodes")).Being(200);

        _api.DataPlane.AskedFor.Should().BeNull();
    }

    [Fact]
    public async Task ServiceNodes_NodeHasTwoDirectServices_MarksItsCountAsShared()
    {
        (await _api.SendAsync(
            "POST", "services", """{"name":"tls","addresses":["10.98.1.50"],"port":443,"forwarding":"l3","nodes":["node-2","node-3"]}"""))
            .Being(200);

        ApiAnswer web = (await _api.GetAsync("services/web/nodes")).Being(200);

        web.Column("nodes", "direct_connections").Should().Equal(
            """{"open":5,"shared":false}""", """{"open":2,"shared":true}""", """{"open":0,"shared":false}""");
        (web["direct_connections"], web["open_connections"]).Should().Be(("""{"open":7,"shared":true}""", "null"));
        (await _api.GetAsync("services/default/nodes"))["direct_connections"].Should().Be("null");
    }

    [Fact]
    public void Sum_OneReplicaIsSilent_AddsAllModesOfTheOthers()
    {
        ReplicaAnswer<ConnectionCounts> silent = new(_api.Replica.Membership.Members[0], null, "does not answer");
        ConnectionCounts first = new() { Nodes = { ["a"] = 1 }, DirectNodes = { ["a"] = 2 } }, second = new() { Nodes = { ["a"] = 4 } };

        NodeCounts counts = NodeCounts.Sum([new(silent.Replica, first, null), new(silent.Replica, second, null), silent]);

        counts.Of("a").Should().Be(7);
        counts.Replicas.Select(replica => replica.Missing).Should().Equal(null, null, "does not answer");
    }
}
