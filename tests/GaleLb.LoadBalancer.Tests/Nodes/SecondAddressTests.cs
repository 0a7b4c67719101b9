using System.Net;
using GaleLb.Checks;
using GaleLb.LoadBalancer.Paths;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Tests.Nodes;

public sealed class SecondAddressTests : IAsyncDisposable
{
    private static readonly IPAddress Six = IPAddress.Parse("fd98:2::11"), OfService = IPAddress.Parse("fd98:2::50");

    private readonly ControlledGroup _group = new(workers: 0);

    public SecondAddressTests()
    {
        Side.Access.Allowed = [IPNetwork.Parse("10.98.2.0/24"), IPNetwork.Parse("fd98:2::/64")];
        Side.Apply(new AddService(new("web", [OfService], 80, Protocol.Tcp, ForwardingMode.L4, HashPolicy.FiveTuple, 80)));
    }

    private NodeSide Side => _group.Side;

    public ValueTask DisposeAsync() => _group.DisposeAsync();

    [Theory]
    [InlineData("10.98.2.11", "fd98:2::11", "")]
    [InlineData("fd98:2::11", "10.98.2.11", "")]
    [InlineData("10.98.2.11", "fd98:3::11", "*allowed_nodes*")]
    [InlineData("10.98.2.11", "::1", "*loopback*")]
    [InlineData("10.98.2.11", "fe80::1%1", "*link-local*")]
    [InlineData("10.98.2.11", "::ffff:10.98.2.12", "*IPv6 form*")]
    [InlineData("10.98.2.11", "10.98.2.12", "*same IP version*")]
    [InlineData("10.98.2.11", "fd98:2::50", "*service 'web'*")]
    [InlineData("fd98:2::11", "10.98.2.1", "*address of a replica*")]
    public async Task Heartbeat_WithASecondAddress_RegistersTheNodeAndOnlyAnAllowedAddress(string first, string second, string reason)
    {
        TestStream<HeartbeatRequest> requests = new();
        TestStream<HeartbeatResponse> answers = new();
        await _group.RunAsync(0.2);
        await requests.WriteAsync(new() { Node = "n", Instance = 1, Status = ServingStatus.Serving, SecondAddress = second });
        requests.Complete();

        await Side.Service.Heartbeat(requests, answers, new TestCall(first));
        await _group.RunAsync(1);

        Side.Node("n").Places.Select(place => $"{place.Address}").Should().Equal(reason.Length == 0 ? [first, second] : new[] { first });
        if (reason.Length > 0)
            (await answers.ReadAsync()).Reason.Should().Match(reason);
    }

    [Fact]
    public async Task Checks_OneServerListensOnOneVersion_KeepOnlyItsOtherClientsAway()
    {
        bool listens = false;
        Side.Checks.Run = (target, _) =>
            Task.FromResult(listens || !target.EndPoint.Equals(new IPEndPoint(Six, 80)) ? CheckResult.Passed : ControlledGroup.Refused);
        Side.Apply(new DefineNode(new NodeDefinition("a", IPAddress.Parse("10.98.2.11"), 0, 100, []) { SecondAddress = Six }));

        await _group.RunAsync(10);
        Side.Node("a").SecondNotServing.Should().Equal("web");
        Side.State.Services.Values.Should().OnlyContain(service => service.HasInRing(Side.Node("a")));
        ClientPath.Probed(Side.State, "web", "a").Should().BeEmpty();

        listens = true;
        await _group.RunAsync(10);
        ClientPath.Probed(Side.State, "web", "a").Single().IsToSecond(Side.State).Should().BeTrue();
        _group.RestartChecker();
        await _group.RunAsync(3, () => Side.Node("a").SecondNotServing.Should().BeEmpty());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Checks_NewService_UsesTheSecondAddressOnlyAfterItHasPassed(bool listens)
    {
        Side.Checks.Run = (target, _) =>
            Task.FromResult(listens || !target.EndPoint.Equals(new IPEndPoint(Six, 81)) ? CheckResult.Passed : ControlledGroup.Refused);
        Side.Apply(new DefineNode(new NodeDefinition("a", IPAddress.Parse("10.98.2.11"), 0, 100, []) { SecondAddress = Six }));
        await _group.RunAsync(10);
        bool wasUsed = false;

        Side.Apply(new AddService(new("next", [OfService], 81, Protocol.Tcp, ForwardingMode.L4, HashPolicy.FiveTuple, 81)
        {
            Nodes = NodeSide.AllNodes,
        }));
        await _group.RunAsync(3, () => wasUsed |= Side.State.Services["next"].UsesSecondOf(Side.Node("a")));

        wasUsed.Should().Be(listens);
    }

    [Theory]
    [InlineData(true, false, false)]
    [InlineData(true, true, true)]
    [InlineData(false, false, true)]
    public async Task Heartbeat_BesideASeparateNodeOfThatVersion_DropsOnlyANewAutomaticClaim(bool isAutomatic, bool hadIt, bool hasIt)
    {
        foreach (ServiceRecord service in Side.State.Services.Values)
            Side.Apply(new ReplaceService(service.Definition with { Nodes = NodeSide.AllNodes }));
        if (hadIt)
            await ClaimAsync(isAutomatic);
        Side.Apply(new DefineNode(new NodeDefinition("web-v6", IPAddress.Parse("fd98:2::12"), 0, 100, [])));

        string reason = await ClaimAsync(isAutomatic);

        (Side.Node("n").SecondPlace is not null).Should().Be(hasIt);
        reason.Contains("'web-v6'", StringComparison.Ordinal).Should().Be(!hasIt);
    }

    [Theory]
    [InlineData("passes", "drains", true)]
    [InlineData("passes", "full", true)]
    [InlineData("passes", "refuses", false)]
    [InlineData("refuses", "refuses", true)]
    [InlineData("refuses", "silent", false)]
    public async Task Checks_ResultAtTheSecondAddress_FailsItOnlyIfTheFirstIsBetter(string first, string second, bool serves)
    {
        await CheckAsync(new() { Type = CheckType.Http, Port = 81, DrainStatus = 503, RefusalGraceMs = 60_000 });

        Side.Checks.Run = (to, _) => Task.FromResult((to.EndPoint.Port, to.EndPoint.Address.Equals(Six) ? second : first) switch
        {
            (81, "drains") => ControlledGroup.NoPod,
            (81, "full") => new CheckResult(CheckOutcome.Failed, "full") { Login = State.Services.LoginOutcome.Full },
            (81, "refuses") or (8080, _) => ControlledGroup.Refused,
            (81, "silent") => ControlledGroup.NoAnswer,
            _ => CheckResult.Passed,
        });
        await _group.RunAsync(15);

        Side.Node("a").SecondNotServing.Contains("web").Should().Be(!serves);
    }

    [Fact]
    public async Task Checks_NewPortIsClosedAtTheSecondAddress_KeepsItsClientsAway()
    {
        await CheckAsync(new() { Port = 81 });
        Side.Checks.Run = (target, _) =>
            Task.FromResult(target.EndPoint.Equals(new IPEndPoint(Six, 82)) ? ControlledGroup.Refused : CheckResult.Passed);

        Side.Apply(new ReplaceService(Side.State.Services["web"].Definition with { HealthCheck = new() { Port = 82 } }));
        await _group.RunAsync(15);

        Side.Node("a").SecondNotServing.Should().Equal("web");
    }

    [Fact]
    public async Task Checks_AtTheSecondAddress_NeitherPileUpNorRunForOtherServices()
    {
        Side.Apply(new AddService(
            new("udp", [OfService], 53, Protocol.Udp, ForwardingMode.L4, HashPolicy.FiveTuple, 53) { LastPort = 54 }));
        Side.Apply(new AddService(new("four", [HolderSide.Vip], 54, Protocol.Tcp, ForwardingMode.L4, HashPolicy.FiveTuple, 54)));
        await CheckAsync(new() { TimeoutMs = 60_000 });
        List<IPEndPoint> targets = [];
        Side.Checks.Run = (target, _) =>
        {
            targets.Add(target.EndPoint);
            return target.EndPoint.Equals(new IPEndPoint(Six, 80))
                ? new TaskCompletionSource<CheckResult>().Task
                : Task.FromResult(CheckResult.Passed);
        };

        await _group.RunAsync(10);

        targets.Where(target => target.Address.Equals(Six) && target.Port != 8080).Should().Equal(new IPEndPoint(Six, 80));
    }

    [Theory]
    [InlineData(true, true, true)]
    [InlineData(true, false, false)]
    [InlineData(false, true, false)]
    public async Task Heartbeat_AtAReplicaWithoutThatVersion_KeepsAnAdmittedAddress(bool followsInterface, bool hadIt, bool hasIt)
    {
        if (hadIt)
            await ClaimAsync(isAutomatic: true);
        Side.Access.Allowed = [IPNetwork.Parse("10.98.2.0/24")];
        Side.Access.FollowsInterface = followsInterface;

        await ClaimAsync(isAutomatic: true);

        (Side.Node("n").SecondPlace is not null).Should().Be(hasIt);
    }

    /// <summary>Gives web this check, and lets the node a pass it at both addresses.</summary>
    private async Task CheckAsync(ServiceCheck check)
    {
        Side.Apply(new ReplaceService(Side.State.Services["web"].Definition with { HealthCheck = check }));
        Side.Apply(new DefineNode(new NodeDefinition("a", IPAddress.Parse("10.98.2.11"), 0, 100, []) { SecondAddress = Six }));
        await _group.RunAsync(10);
        Side.Node("a").SecondNotServing.Should().BeEmpty();
    }

    /// <summary>Sends a heartbeat on a new stream, and returns the reason in the answer.</summary>
    private async Task<string> ClaimAsync(bool isAutomatic)
    {
        TestStream<HeartbeatRequest> requests = new();
        TestStream<HeartbeatResponse> answers = new();
        await _group.RunAsync(0.2);
        await requests.WriteAsync(
            new() { Node = "n", Instance = 1, Status = ServingStatus.Serving, SecondAddress = $"{Six}", SecondIsAutomatic = isAutomatic });
        requests.Complete();
        await Side.Service.Heartbeat(requests, answers, new TestCall("10.98.2.11"));
        await _group.RunAsync(1);
        return (await answers.ReadAsync()).Reason;
    }
}
