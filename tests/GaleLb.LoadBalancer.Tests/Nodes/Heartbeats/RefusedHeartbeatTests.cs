using GaleLb.LoadBalancer.Access;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using Grpc.Core;

namespace GaleLb.LoadBalancer.Tests.Nodes.Heartbeats;

public sealed class RefusedHeartbeatTests : IAsyncDisposable
{
    private const string Taken = "10.98.2.101";
    private const string Other = "10.98.2.102";

    private readonly NodeSide _side = new();
    private readonly List<Finding> _everFound = [];
    private int _refusals;

    public ValueTask DisposeAsync() => _side.DisposeAsync();

    [Theory]
    [InlineData("n1", Other, "the name 'n1' is held by another process at 10.98.2.101")]
    [InlineData("n1", Taken, "the name 'n1' is held by another process at 10.98.2.101")]
    [InlineData("twin", Taken, "address 10.98.2.101 is held by node 'n1'")]
    public async Task Rival_OfALivingNode_IsAFindingUntilItIsAccepted(string name, string address, string cause)
    {
        await RunAsync(4, Beat("n1", Taken, 1));

        await RunAsync(18, Beat("n1", Taken, 1), Beat(name, address, 2));

        Finding found = _side.Nodes.Refused.Read().Should().ContainSingle().Subject;
        (found.Code, found.Node, found.Subject).Should().Be(("node_refused", name, address));
        found.Message.Should().Be($"The node at {address} is refused: {cause}");
        (found.Severity, found.IsBeyondChecks).Should().Be((Severity.Risk, false), "other findings enter the replicated log");
        await RunAsync(18, Beat(name, address, 2));
        _side.Nodes.Refused.Read().Should().BeEmpty();
    }

    [Theory]
    [InlineData("n1", Other)]
    [InlineData("n2", Taken)]
    public async Task Successor_WaitsForALongTimeout_IsNoFinding(string name, string address)
    {
        await using NodeSide side = new(checksTimeout: "30s");
        await RunAsync(side, 4, Beat("n1", Taken, 1));

        await RunAsync(side, 90, Beat(name, address, 2));

        _refusals.Should().BeGreaterThan(20);
        side.Node(name).Instance.Should().Be(2);
        _everFound.Should().BeEmpty();
    }

    [Fact]
    public async Task Process_RestartsAgainAndAgain_IsNoFinding()
    {
        for (ulong instance = 1; instance <= 10; instance++)
            await RunAsync(4, Beat("n1", Taken, instance));

        _refusals.Should().BeGreaterThanOrEqualTo(9);
        _everFound.Should().BeEmpty();
    }

    [Fact]
    public async Task Heartbeat_StaysInvalid_IsAFindingWithShortAndPrintableText()
    {
        Func<Task> send = () => RunAsync(1, Beat("n1", "\n" + new string('x', 10_000), 1));

        await send.Should().ThrowAsync<RpcException>();
        _side.Time.Advance(RefusedNodes.ReportAfter);
        await send.Should().ThrowAsync<RpcException>();

        string message = _side.Nodes.Refused.Read().Single().Message;
        message.Should().Match(@"The node at 10.98.2.101 is refused: heartbeat: address: *\nxxx*…");
        message.Length.Should().BeLessThan(RefusedNodes.CauseMax + 50);
    }

    private static HeartbeatRequest Beat(string node, string address, ulong instance) =>
        new() { Node = node, Address = address, Instance = instance, Status = ServingStatus.Serving };

    private Task RunAsync(int seconds, params HeartbeatRequest[] beats) => RunAsync(_side, seconds, beats);

    private async Task RunAsync(NodeSide side, int seconds, params HeartbeatRequest[] beats)
    {
        for (int half = 0; half < 2 * seconds; half++)
        {
            foreach (HeartbeatRequest beat in beats)
            {
                TestStream<HeartbeatRequest> requests = new();
                TestStream<HeartbeatResponse> answers = new();
                await requests.WriteAsync(beat);
                requests.Complete();
                await side.Service.Heartbeat(requests, answers, new TestCall(Taken));
                _refusals += (await answers.ReadAsync()).State == NodeState.Refused ? 1 : 0;
            }

            await side.RunAsync(0.5);
            _everFound.AddRange(side.Nodes.Refused.Read());
        }
    }
}
