using System.Net;
using System.Net.Sockets;
using GaleLb.Consensus;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using Grpc.Core;
using Microsoft.Extensions.Logging.Abstractions;

namespace GaleLb.LoadBalancer.Tests.Cluster;

/// <summary>
/// Tests write requests while the leader changes. A request that cannot have reached any replica waits for the next leader.
/// </summary>
public sealed class CommandProposerTests : IAsyncDisposable
{
    private static readonly MemberId Two = new(0x22);
    private static readonly CommandEnvelope Keyed = new(new RaiseStateVersion(ClusterState.StateVersionMax)) { IdempotencyKey = "k" };

    private readonly string _gone = NobodysAddress();
    private readonly ManualTime _time = new();
    private readonly PeerDirectory _directory = new();
    private readonly PeerNetwork _network;
    private readonly SoleReplica _replica;
    private readonly CommandProposer _proposer;

    public CommandProposerTests()
    {
        LogClock clock = new(_time);
        clock.Run(true);
        StateStore store = new(clock);
        _replica = new SoleReplica(store);
        FileSettings file = new(SampleOptions.Of());
        _replica.Found(file.Cluster);
        ReplicaIdentity identity = new(IPEndPoint.Parse(SoleReplica.Address), [SoleReplica.Address, _gone], "10.98.2.1:5555", "1.0");
        _network = new PeerNetwork(identity, _directory, tls: null, new ManualTime(), NullLogger<PeerNetwork>.Instance);
        _network.Start(
            SoleReplica.Id,
            new PeerHandshake(identity, file, _replica, store, Given.EmptyTable, Given.Heard(() => [])),
            _ => { }, addReport: _ => { });
        _proposer = new CommandProposer(_replica, _network, store, _time);
        _replica.Role = RaftRole.Follower;
    }

    public ValueTask DisposeAsync() => _network.DisposeAsync();

    [Fact]
    public async Task Propose_WithFullDisks_CommitsOnlyWhatAddressesNeed()
    {
        (_replica.Role, _replica.UsesReserve) = (RaftRole.Leader, true);
        Command move = new MoveAddress(IPAddress.Loopback, Two), other = new RemoveService("web");
        Command[] commands = [move, new Batch([move]), other, new Batch([move, other])];

        ProposalResult[] results =
            await Task.WhenAll(commands.Select(command => _proposer.ProposeHereAsync(CommandCodec.Encode(new(command), 9), default)));

        results.Select(result => result.Outcome == ProposalOutcome.Committed).Should().Equal(true, true, false, false);
    }

    [Fact]
    public async Task Submit_NoLeaderAndAPeerNeverMet_WaitsForALeader()
    {
        _directory.Update(_gone, record => record);

        await IsCarriedOutByTheNextLeaderAsync();
    }

    [Fact]
    public async Task Submit_TheLeadersPortIsClosed_WaitsForTheNextLeader()
    {
        _directory.Update(_gone, record => record with { Introduction = new Introduction { MemberId = Two.Value, Address = _gone } });
        _replica.Follows = Two;

        await IsCarriedOutByTheNextLeaderAsync();
    }

    [Theory]
    [InlineData(ProposalOutcome.Busy, StatusCode.OK, "the leader is busy", false)]
    [InlineData(ProposalOutcome.MembershipChangePending, StatusCode.OK, "the leader is busy", false)]
    [InlineData(ProposalOutcome.NotLeader, StatusCode.OK, "no longer the leader", false)]
    [InlineData(ProposalOutcome.Unknown, StatusCode.OK, "may or may not have been carried out", true)]
    [InlineData(null, StatusCode.FailedPrecondition, "no longer the leader", false)]
    [InlineData(null, StatusCode.PermissionDenied, "no longer the leader", false)]
    [InlineData(null, StatusCode.Internal, "may or may not have been carried out", true)]
    public async Task Submit_LeaderDoesNotCommit_SaysWhetherItMayHaveTakenEffect(
        ProposalOutcome? outcome, StatusCode code, string failure, bool isUnknown)
    {
        await using PeerDouble leader = await PeerDouble.StartAsync(Two);
        await using NodeSide side = await NodeSide.LinkedToAsync(leader);
        side.Apply(new RaiseStateVersion(ClusterState.StateVersionFloor));
        (side.Replica.Role, side.Replica.Follows) = (RaftRole.Follower, Two);
        leader.Called = _ => ProposalMessages.Write(new() { Outcome = outcome ?? throw new RpcException(new Status(code, "")) });
        using CancellationTokenSource timeout = new();
        int timers = side.Time.Pending;

        Task<CommandResult> command = side.Cluster.Proposer.SubmitAsync(new CommandEnvelope(new UnstageSettings()), timeout.Token);
        await Task.WhenAny(command, side.Time.UntilAsync(() => side.Time.Pending > timers));
        await timeout.CancelAsync();

        (await command).Failure.Should().Contain(failure);
        (await command).Unknown.Should().Be(isUnknown);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Submit_WithAKeyAndAnUnknownOutcome_IsCarriedOutOnce(bool wasCommitted)
    {
        LogIndex next = _replica.Status.AppliedIndex.Next();
        (_replica.Role, _replica.Delays) = (RaftRole.Leader, _ => true);

        Task<CommandResult> command = _proposer.SubmitAsync(Keyed, CancellationToken.None);
        if (wasCommitted)
            _replica.Apply(Keyed);
        _replica.Delays = _ => false;
        _time.Advance(TimeSpan.FromSeconds(1));

        (await command).Should().Match<CommandResult>(
            result => result.Answer != null && result.Answer.IsOk && result.Answer.Index == next && !result.Unknown);
    }

    [Theory]
    [InlineData(ProposalOutcome.NotLeader)]
    [InlineData(ProposalOutcome.Busy)]
    public async Task Submit_WithAKeyAndNoLeaderAfterAnUnknownOutcome_SaysThatItMayHaveTakenEffect(ProposalOutcome later)
    {
        (_replica.Role, _replica.Refuses) = (RaftRole.Leader, ProposalOutcome.Unknown);
        using CancellationTokenSource timeout = new();

        Task<CommandResult> command = _proposer.SubmitAsync(Keyed, timeout.Token);
        _replica.Refuses = later;
        _time.Advance(TimeSpan.FromSeconds(1));
        await Task.WhenAny(command, _time.UntilAsync(() => _time.Pending > 0));
        command.IsCompleted.Should().BeFalse("a leader may still answer");
        await timeout.CancelAsync();

        (await command).Failure.Should().Contain("may or may not have been carried out");
        (await command).Unknown.Should().BeTrue();
    }

    [Fact]
    public async Task Submit_WithoutAKeyAndAnUnknownOutcome_IsNotRepeated()
    {
        (_replica.Role, _replica.Refuses) = (RaftRole.Leader, ProposalOutcome.Unknown);

        Task<CommandResult> command = _proposer.SubmitAsync(Keyed with { IdempotencyKey = null }, CancellationToken.None);
        _replica.Refuses = null;
        _time.Advance(TimeSpan.FromSeconds(1));

        (await command).Should().Match<CommandResult>(result => result.Answer == null && result.Unknown);
    }

    private async Task IsCarriedOutByTheNextLeaderAsync()
    {
        Task<CommandResult> command = _proposer.SubmitAsync(
            new CommandEnvelope(new RaiseStateVersion(ClusterState.StateVersionMax)), CancellationToken.None);
        await Task.WhenAny(command, _time.UntilAsync(() => _time.Pending > 0));
        command.IsCompleted.Should().BeFalse("it reached nobody");

        _replica.Role = RaftRole.Leader;
        _time.Advance(TimeSpan.FromSeconds(1));

        (await command).Should().Match<CommandResult>(result => result.Answer!.IsOk && !result.Unknown);
    }

    private static string NobodysAddress()
    {
        using TcpListener listener = new(IPAddress.Loopback, 0);
        listener.Start();
        return listener.LocalEndpoint.ToString()!;
    }
}
