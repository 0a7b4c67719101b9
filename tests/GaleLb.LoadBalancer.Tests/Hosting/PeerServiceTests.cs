using System.Net;
using GaleLb.LoadBalancer.Access;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;
using Grpc.Core;
using Microsoft.Extensions.Logging.Abstractions;
using PeerService = GaleLb.LoadBalancer.Hosting.PeerService;

namespace GaleLb.LoadBalancer.Tests.Hosting;

/// <summary>
/// Tests that a replica may act only for itself. Any other request must be rejected and counted, and must have no effect.
/// </summary>
public sealed class PeerServiceTests : IAsyncDisposable
{
    private static readonly MemberId Second = new(0x22);

    private readonly PeerDirectory _directory = new();
    private readonly Refusals _refusals = new(new ManualTime(), new ToldLogger<Refusals>());
    private readonly PeerNetwork _network;
    private readonly PeerService _peers;

    public PeerServiceTests()
    {
        ReplicaIdentity identity = new(
            IPEndPoint.Parse("10.98.2.1:9090"), ["10.98.2.1:9090", "10.98.2.2:9090", "10.98.2.3:9090"], "10.98.2.1:5555", "1.0");
        _directory.Update(
            "10.98.2.2:9090", r => r with { Introduction = new Introduction { MemberId = Second.Value, Address = r.Address } });
        PeerAccess access = new(
            identity, Given.Members(() => Membership.Empty), () => [], mutualTls: false, _refusals, callers: null, claimed: _ => { });
        _network = new PeerNetwork(identity, _directory, tls: null, new ManualTime(), new ToldLogger<PeerNetwork>());
        // The services behind the check must not be reached.
        _peers = new PeerService(
            _network, _ => throw new InvalidOperationException(), null!, null!, null!, null!, null!, access,
            NullLogger<PeerService>.Instance)
        {
            NodeUse = null!,
            Hosts = null!,
            Traffic = null!,
            Counters = null!,
            Connections = null!,
            Records = null!,
            Checks = null!,
            Copies = null,
            Idle = null,
            Leases = null!,
        };
    }

    public ValueTask DisposeAsync() => _network.DisposeAsync();

    [Fact]
    public async Task Introduce_AsAnotherReplica_IsDeniedAndCounted()
    {
        await IsDeniedAsync(() => _peers.Introduce(new Introduction { Address = "10.98.2.2:9090" }, From("10.98.2.3")));
    }

    /// <summary>The port is open shortly before the replica knows its own identity.</summary>
    [Fact]
    public async Task Introduce_WhileThisReplicaStarts_IsUnavailable()
    {
        Func<Task> introduce = () => _peers.Introduce(new Introduction { Address = "10.98.2.2:9090" }, From("10.98.2.2"));

        (await introduce.Should().ThrowAsync<RpcException>()).Which.StatusCode.Should().Be(StatusCode.Unavailable);
    }

    [Fact]
    public Task ReadIdleTimes_InAnotherMembersName_IsDenied() =>
        IsDeniedAsync(() => _peers.ReadIdleTimes(new IdleQuery(), From("10.98.2.3", Second)));

    [Fact]
    public async Task Call_InAnotherMembersName_IsDeniedAndCounted()
    {
        await IsDeniedAsync(() => _peers.Propose(new ProposeRequest(), From("10.98.2.3", Second)));
        await IsDeniedAsync(() => _peers.LastHeard(new LastHeardRequest(), From("10.98.2.3", Second)), times: 2);
        await IsDeniedAsync(() => _peers.ReportUnanswered(new UnansweredReport(), From("10.98.2.3", Second)), times: 3);
        await IsDeniedAsync(() => _peers.Connect(new ConnectRequest(), From("10.98.2.3", Second)), times: 4);
        await IsDeniedAsync(() => _peers.CopyFlows(null!, null!, From("10.98.2.3", Second)), times: 5);
        await IsDeniedAsync(() => _peers.ListHeartbeats(new HeartbeatListRequest(), From("10.98.2.3", Second)), times: 6);
        await IsDeniedAsync(() => _peers.ReadTraffic(new TrafficRequest(), From("10.98.2.3", Second)), times: 7);
        await IsDeniedAsync(() => _peers.Exchange(null!, From("10.98.2.3", Second)), times: 8);
        await IsDeniedAsync(() => _peers.Observe(null!, null!, From("10.98.2.3", Second)), times: 9);
        await IsDeniedAsync(() => _peers.ChangeMembers(new MembersRequest(), From("10.98.2.3", Second)), times: 10);
        await IsDeniedAsync(() => _peers.CountConnections(new ConnectionQuery(), From("10.98.2.3", Second)), times: 11);
        await IsDeniedAsync(() => _peers.EndConnections(new ConnectionQuery(), From("10.98.2.3", Second)), times: 12);
        await IsDeniedAsync(() => _peers.ListChecks(new CheckListRequest(), From("10.98.2.3", Second)), times: 13);
        await IsDeniedAsync(() => _peers.ReadNodeUse(new NodeUseRequest(), From("10.98.2.3", Second)), times: 14);
        await IsDeniedAsync(() => _peers.LeaseAddresses(new AddressLeaseRequest(), From("10.98.2.3", Second)), times: 15);
        await IsDeniedAsync(() => _peers.ResolveHost(new HostQuery(), From("10.98.2.3", Second)), times: 16);
        await IsDeniedAsync(() => _peers.FindRecords(new RecordQuery(), From("10.98.2.3", Second)), times: 17);
        await IsDeniedAsync(() => _peers.EndOldestConnections(new ConnectionQuotas(), From("10.98.2.3", Second)), times: 18);
        await IsDeniedAsync(() => _peers.CountBlocked(new BlockQuery(), From("10.98.2.3", Second)), times: 19);
        await IsDeniedAsync(() => _peers.FindUsedSources(new SourceList(), From("10.98.2.3", Second)), times: 20);
    }

    [Fact]
    public async Task Introduce_WithoutAnAddress_IsInvalid()
    {
        Func<Task> introduce = () => _peers.Introduce(new Introduction { Address = "lb-2" }, From("10.98.2.2"));

        (await introduce.Should().ThrowAsync<RpcException>()).Which.StatusCode.Should().Be(StatusCode.InvalidArgument);
    }

    [Theory]
    [InlineData(null, StatusCode.Unauthenticated, "missing or malformed")]
    [InlineData(0x33ul, StatusCode.FailedPrecondition, "introduce yourself first")]
    [InlineData(0x22ul, StatusCode.FailedPrecondition, "another cluster")]
    public async Task Call_OfAnUnnamedUnknownOrRefusedReplica_FailsWithTheReason(ulong? id, StatusCode code, string reason)
    {
        _directory.Update("10.98.2.2:9090", record => record with { Refusal = "another cluster" });

        Func<Task> call = () => _peers.Propose(new ProposeRequest(), From("10.98.2.2", id is { } value ? new MemberId(value) : null));

        (await call.Should().ThrowAsync<RpcException>().WithMessage($"*{reason}*")).Which.StatusCode.Should().Be(code);
    }

    private async Task IsDeniedAsync(Func<Task> call, ulong times = 1)
    {
        (await call.Should().ThrowAsync<RpcException>()).Which.StatusCode.Should().Be(StatusCode.PermissionDenied);
        _refusals.Count(ListenerKind.Peer, RefusalReason.Address).Should().Be(times);
    }

    private static TestCall From(string address, MemberId? member = null) =>
        new(address, member is { } id ? new Metadata { { PeerLink.MemberHeader, id.ToString() } } : null);
}
