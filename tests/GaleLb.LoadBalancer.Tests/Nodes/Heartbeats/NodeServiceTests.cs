using System.Net;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Services;
using Grpc.Core;
using RaftRole = GaleLb.Consensus.RaftRole;

namespace GaleLb.LoadBalancer.Tests.Nodes.Heartbeats;

public sealed class NodeServiceTests : IAsyncDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);
    private readonly NodeSide _side = new();
    private readonly TestStream<HeartbeatRequest> _requests = new();
    private readonly TestStream<HeartbeatResponse> _answers = new();

    public ValueTask DisposeAsync() => _side.DisposeAsync();

    [Fact]
    public async Task GetConfig_BootstrappedCluster_ReportsTheIntervalAndTheServices()
    {
        GetConfigResponse config = await _side.Service.GetConfig(new GetConfigRequest { Node = "n1" }, From("10.98.2.101"));

        (config.HeartbeatIntervalMs, config.ChecksTimeoutMs, config.ChecksBeforeRouting).Should().Be((1000u, 5000u, 3u));
        config.Services.Should().ContainSingle().Which.Should().BeEquivalentTo(new ServiceConfig
        {
            Name = "default",
            Protocol = "tcp",
            Port = 8080,
            TargetPort = 8080,
            Forwarding = "l4",
        });
    }

    [Fact]
    public async Task Heartbeat_RepeatsTheVersionOfGetConfig()
    {
        GetConfigResponse config = await _side.Service.GetConfig(new GetConfigRequest { Node = "n1" }, From("10.98.2.101"));
        Task stream = Open(From("10.98.2.101"));

        (await BeatAsync(Beat(sequence: 1))).ConfigVersion.Should().Be(config.ConfigVersion).And.BePositive();

        _requests.Complete();
        await stream.WaitAsync(Patience);
    }

    [Theory]
    [InlineData(false, true)]
    [InlineData(true, false)]
    public async Task GetConfig_NoLeaderOrNoCluster_IsUnavailable(bool founded, bool contact)
    {
        await using NodeSide side = new(founded);
        side.Contact.Set(contact, TimeSpan.Zero);

        Func<Task> call = async () => await side.Service.GetConfig(new GetConfigRequest(), From("10.98.2.101"));

        (await call.Should().ThrowAsync<RpcException>()).Which.StatusCode.Should().Be(StatusCode.Unavailable);
    }

    [Fact]
    public async Task Heartbeat_WithoutAnAddress_IsTheCallersAndIsAnswered()
    {
        Task stream = Open(From("::ffff:10.98.2.101"));
        await _side.RoundAsync();

        HeartbeatResponse first = await BeatAsync(Beat(sequence: 7));
        await _side.RoundAsync();
        HeartbeatResponse second = await BeatAsync(Beat(sequence: 8));

        (first.Sequence, first.HeartbeatIntervalMs).Should().Be((7ul, 1000u));
        (second.Sequence, second.State).Should().Be((8ul, NodeState.Probing));
        _side.Node("n1").Place!.Address.Should().Be(IPAddress.Parse("10.98.2.101"));
        _requests.Complete();
        await stream.WaitAsync(Patience);
    }

    [Fact]
    public async Task Heartbeat_UnknownAndRepeatedTrials_AreLeftOut()
    {
        _side.Replica.Role = Consensus.RaftRole.Follower;
        Task stream = Open(From("10.98.2.101"));

        await BeatAsync(Beat(1, beat => beat.Trials = new TrialResults { Passed = { "default", "new", "default" } }));

        _side.Registry.TakeUnsent(1).Single().Heartbeat.PassedTrials!.Value.Should().Equal("default");
        _requests.Complete();
        await stream.WaitAsync(Patience);
    }

    [Fact]
    public async Task Heartbeat_NodeLeaves_ReportsWhetherReplicasStillForwardThere()
    {
        _side.Replica.Apply(new RaiseStateVersion(ClusterState.StateVersionMax)).IsOk.Should().BeTrue();
        Task stream = Open(From("10.98.2.101"));
        await _side.RoundAsync();
        (await BeatAsync(Beat(sequence: 1))).HasReplicasBehind.Should().BeFalse("it stays");
        await _side.RoundAsync();

        HeartbeatRequest leaves = Beat(sequence: 2);
        leaves.Status = ServingStatus.Leaving;
        (await BeatAsync(leaves)).ReplicasBehind.Should().Be(1, "it is to be decided");
        _side.Environment.KernelIndex = _side.Store.AppliedIndex;
        await _side.RoundAsync();
        (await BeatAsync(leaves)).ReplicasBehind.Should().Be(1, "the kernel forwards by the table before");
        _side.Environment.KernelIndex = null;

        HeartbeatResponse gone = await BeatAsync(leaves);

        (gone.State, gone.HasReplicasBehind, gone.ReplicasBehind).Should().Be((NodeState.Down, true, 0u));
        _requests.Complete();
        await stream.WaitAsync(Patience);
    }

    [Theory]
    [InlineData(true, 1)]
    [InlineData(false, 0)]
    public async Task Heartbeat_ServiceGetsAnExtendedCheck_WarnsOfANodeOfAnEarlierRelease(bool isEarlier, int warnings)
    {
        Task stream = Open(From("10.98.2.101"));
        Action<HeartbeatRequest>? release = isEarlier ? null : beat => beat.ChecksIndex = 0;
        _side.Replica.Apply(new RaiseStateVersion(ClusterState.StateVersionMax)).IsOk.Should().BeTrue();
        await BeatAsync(Beat(1, release));
        _side.Service.Findings.Texts().Should().BeEmpty();

        ServiceDefinition service = _side.State.Services["default"].Definition with { HealthCheck = new() { Type = CheckType.Tls } };
        _side.Replica.Apply(new ReplaceService(service)).IsOk.Should().BeTrue();
        await BeatAsync(Beat(2, release));

        _side.Service.Findings.Texts().Should().HaveCount(warnings);
        _requests.Complete();
        await stream.WaitAsync(Patience);
        _side.Service.Findings.Texts().Should().BeEmpty();
    }

    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, 0)]
    public async Task Heartbeat_FormerStreamEndsAfterTheNextHasBegun_WarnsOnlyIfTheNodeIsStillOutdated(bool isUpgraded, int warnings)
    {
        _side.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        _side.Apply(new ReplaceService(_side.State.Services["default"].Definition with { HealthCheck = new() { Type = CheckType.Tls } }));
        TestStream<HeartbeatRequest> formerRequests = new();
        TestStream<HeartbeatResponse> formerAnswers = new();
        Task former = _side.Service.Heartbeat(formerRequests, formerAnswers, From("10.98.2.101"));
        await formerRequests.WriteAsync(Beat(1));
        await formerAnswers.ReadAsync().WaitAsync(Patience);
        Task next = Open(From("10.98.2.101"));
        await BeatAsync(Beat(1, isUpgraded ? beat => beat.ChecksIndex = 0 : null));
        _side.Service.Findings.Should().ContainSingle();

        formerRequests.Complete();
        await former.WaitAsync(Patience);

        _side.Service.Findings.Should().HaveCount(warnings);
        _requests.Complete();
        await next.WaitAsync(Patience);
        _side.Service.Findings.Should().BeEmpty();
    }

    [Fact]
    public async Task Heartbeat_SequencesOfAnyOrder_AreAnsweredAsTheyAre()
    {
        Task stream = Open(From("10.98.2.101"));
        foreach (ulong sequence in new[] { 9ul, 3ul, ulong.MaxValue, 0ul })
            (await BeatAsync(Beat(sequence))).Sequence.Should().Be(sequence);

        _requests.Complete();
        await stream.WaitAsync(Patience);
    }

    [Fact]
    public async Task Heartbeat_AddressWithAZone_IsTakenWithoutIt()
    {
        _side.Replica.Role = RaftRole.Follower;
        Task stream = Open(From("10.98.2.101"));

        await BeatAsync(Beat(1, r => r.Address = "fd00::5%2"));

        _side.Registry.TakeUnsent(1).Single().Heartbeat.Description.Address.Should().Be(IPAddress.Parse("fd00::5"));
        _requests.Complete();
        await stream.WaitAsync(Patience);
    }

    [Fact]
    public async Task Heartbeat_WithAVeryLongDetail_IsAnsweredAndKeepsTheFirstOfIt()
    {
        _side.Replica.Role = RaftRole.Follower;
        Task stream = Open(From("10.98.2.101"));

        await BeatAsync(Beat(1, r => r.Detail = new string('x', 100_000)));

        _side.Registry.TakeUnsent(1).Single().Heartbeat.Detail.Should().Be(new string('x', 1024));
        _requests.Complete();
        await stream.WaitAsync(Patience);
    }

    [Fact]
    public void Heartbeat_SaysNoTimeOfDay()
    {
        HeartbeatRequest.Descriptor.Fields.InDeclarationOrder().Select(f => f.Name).Should().Equal(
            ["node", "instance", "sequence", "address", "port", "weight", "status", "services", "not_serving", "detail", "load", "draining",
                "max_connections", "checks_index", "faults", "second_address", "second_not_serving", "second_is_automatic", "trials",
                "checks_postgresql", "checks_grpc", "logins", "may_be_other_role", "got_wrong_answer"],
            "a node's clock cannot matter as long as no heartbeat tells what it shows");
    }

    public static TheoryData<string, HeartbeatRequest> Wrong => new()
    {
        { "node", Beat(1, r => r.Node = "two words") },
        { "instance", Beat(1, r => r.Instance = 0) },
        { "address", Beat(1, r => r.Address = "here") },
        { "address", Beat(1, r => r.Address = "0.0.0.0") },
        { "port", Beat(1, r => r.Port = 65536) },
        { "weight", Beat(1, r => r.Weight = 1001) },
        { "max_connections", Beat(1, r => r.MaxConnections = 1_000_001) },
        { "status", Beat(1, r => r.Status = ServingStatus.Unspecified) },
        { "not_serving", Beat(1, r => r.NotServing.Add("no name")) },
        { "not_serving", Beat(1, r => r.NotServing.AddRange(Enumerable.Range(0, 2000).Select(n => $"s{n}"))) },
        { "address", Beat(1, r => r.Address = "127.0.0.1") },
        { "address", Beat(1, r => r.Address = "fe80::5%2") },
        { "address", Beat(1, r => r.Address = "fe80::5") },
    };

    [Theory]
    [MemberData(nameof(Wrong))]
    public async Task Heartbeat_Malformed_EndsTheStreamNamingTheField(string field, HeartbeatRequest request)
    {
        Task stream = Open(From("10.98.2.101"));

        await _requests.WriteAsync(request);

        RpcException error = (await stream.Invoking(s => s.WaitAsync(Patience)).Should().ThrowAsync<RpcException>()).Which;
        error.StatusCode.Should().Be(StatusCode.InvalidArgument);
        error.Message.Should().Contain($"heartbeat: {field}: ");
        await _side.RoundAsync();
        _side.State.Nodes.Should().BeEmpty();
    }

    [Fact]
    public async Task Heartbeat_OfAnotherNodeOnTheSameStream_IsRefused()
    {
        Task stream = Open(From("10.98.2.101"));
        await BeatAsync(Beat(1));

        await _requests.WriteAsync(Beat(2, r => r.Node = "n2"));

        (await stream.Invoking(s => s.WaitAsync(Patience)).Should().ThrowAsync<RpcException>()).Which.Message
            .Should().Contain("this stream belongs to node n1");
    }

    [Fact]
    public async Task Heartbeat_LeaderIsLost_EndsTheStreamWithUnavailable()
    {
        Task stream = Open(From("10.98.2.101"));
        await BeatAsync(Beat(1));

        _side.Contact.Set(false, TimeSpan.Zero);

        (await stream.Invoking(s => s.WaitAsync(Patience)).Should().ThrowAsync<RpcException>()).Which.StatusCode
            .Should().Be(StatusCode.Unavailable);
    }

    [Fact]
    public async Task Heartbeat_CallerIsGoneOrThisReplicaStops_Ends()
    {
        using CancellationTokenSource gone = new();
        Task stream = Open(From("10.98.2.101", gone.Token));
        await BeatAsync(Beat(1));

        await gone.CancelAsync();

        (await stream.Invoking(s => s.WaitAsync(Patience)).Should().ThrowAsync<RpcException>()).Which.StatusCode
            .Should().Be(StatusCode.Unavailable);
    }

    [Fact]
    public async Task Heartbeat_OptionalFields_ArePassedOnAndNoCharacterIsCutInHalf()
    {
        _side.Replica.Role = RaftRole.Follower;
        await _requests.WriteAsync(Beat(1, r => (r.Load, r.ChecksIndex, r.Detail) = (7, 9, new string('x', 1023) + "\U0001F525")));
        _requests.Complete();

        await Open(From("10.98.2.101"));

        _side.Registry.TakeUnsent(1).Single().Heartbeat.Should()
            .BeEquivalentTo(new { Load = 7u, ChecksIndex = 9ul, Detail = new string('x', 1023) });
    }

    [Fact]
    public async Task Heartbeat_ReplacedProcessLeaves_NeedNotWait()
    {
        await _side.RunAsync(4, ("n1", "10.98.2.101"));
        await _requests.WriteAsync(Beat(1, r => (r.Instance, r.Status) = (2, ServingStatus.Leaving)));
        _requests.Complete();

        await Open(From("10.98.2.101"));

        (await _answers.ReadAsync()).Should().BeEquivalentTo(new { HasReplicasBehind = true, ReplicasBehind = 0u });
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Heartbeat_NamesAnAddressOutsideTheAllowedNetworks_IsRefused(bool isRegisteredElsewhere)
    {
        if (isRegisteredElsewhere)
            await _side.RunAsync(4, ("n1", "10.98.2.101"));
        _side.Access.Allowed = [IPNetwork.Parse("10.98.2.0/24")];
        await _requests.WriteAsync(Beat(1, r => r.Address = "10.7.0.1"));
        _requests.Complete();

        Func<Task> stream = () => Open(From("10.98.2.101"));

        (await stream.Should().ThrowAsync<RpcException>()).Which.Status.Detail.Should()
            .Be("heartbeat: address: 10.7.0.1 is in none of the allowed networks (10.98.2.0/24); [security] allowed_nodes names them");
    }

    [Theory]
    [InlineData("10.98.2.7", false, "^$")]
    [InlineData("10.7.0.1", true, "^warning: .*10.7.0.1 is in none of the allowed networks")]
    [InlineData("fd00::1", false, "^warning: .*allowed_nodes")]
    [InlineData("fd00::1", true, "^$")]
    public async Task Heartbeat_NodeIsRegisteredAtItsAddress_StaysAcrossARestart(string address, bool followsInterface, string detail)
    {
        await _side.RunAsync(4, ("n1", address));
        (_side.Access.Allowed, _side.Access.FollowsInterface) = ([IPNetwork.Parse("10.98.2.0/24")], followsInterface);
        _side.Replica.Role = RaftRole.Follower;
        await _requests.WriteAsync(Beat(1, r => (r.Address, r.Instance) = (address, 2)));
        _requests.Complete();

        await Open(From("10.98.2.101"));

        _side.Registry.TakeUnsent(9).Last().Heartbeat.Detail.Should().MatchRegex(detail);
    }

    private static HeartbeatRequest Beat(ulong sequence, Action<HeartbeatRequest>? change = null)
    {
        HeartbeatRequest request = new() { Node = "n1", Instance = 1, Sequence = sequence, Status = ServingStatus.Serving };
        change?.Invoke(request);
        return request;
    }

    private Task Open(TestCall call) => _side.Service.Heartbeat(_requests, _answers, call);

    private async Task<HeartbeatResponse> BeatAsync(HeartbeatRequest request)
    {
        await _requests.WriteAsync(request);
        return await _answers.ReadAsync().WaitAsync(Patience);
    }

    private static TestCall From(string address, CancellationToken gone = default) => new(address, gone: gone);
}
