using System.Collections.Immutable;
using GaleLb.Consensus;
using GaleLb.Decisions.Leases;
using GaleLb.Decisions.Serving;
using GaleLb.LoadBalancer.Addresses;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Addresses;
using GaleLb.State.Commands;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Addresses;

public sealed class AddressLeaderTests : IAsyncDisposable
{
    private static readonly MemberId Second = new(0x22);

    private readonly LatestFitness _fitness = new();
    private readonly NodeSide _side = new(services: "[[services]]\nname = 'web'\nport = 80\naddresses = ['192.0.2.1']");
    private readonly ToldLogger<AddressLeader> _log = new();
    private readonly AddressLeader _leader;

    public AddressLeaderTests()
    {
        _side.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        _leader = new AddressLeader(_side.Replica, _side.Store, _side.Cluster.Proposer, _fitness, _side.Time, _log);
    }

    public ValueTask DisposeAsync() => _side.DisposeAsync();

    [Fact]
    public async Task Answer_AssignmentIsNotCommitted_SaysSoAndRepeatsIt()
    {
        _side.Replica.Refuses = ProposalOutcome.Busy;
        await AskForASecondAsync(SoleReplica.Id);

        _side.Replica.Refuses = null;
        await AskForASecondAsync(SoleReplica.Id);

        _log.Lines.First().Should().Contain("not committed (Busy)");
        _side.State.Addresses.Values.Should().ContainSingle().Which.Holder.Should().Be(SoleReplica.Id);
    }

    [Fact]
    public async Task Answer_OnlyAnotherReplicaReachesTheNodes_MovesTheAddressThere()
    {
        await AskForASecondAsync(SoleReplica.Id);
        TaskCompletionSource committed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        _side.Store.WhenChanged(() => committed.TrySetResult());
        _fitness.Publish(new FitnessView(SoleReplica.Id, Reaching(0), FitnessView.Empty.Others.Add(Second, Reaching(2))));

        await AskForASecondAsync(Second, SoleReplica.Id);

        await committed.Task.WaitAsync(TimeSpan.FromMinutes(2));
        _side.State.Addresses.Values.Should().ContainSingle().Which.Next.Should().Be(Second);
        _log.Lines.Should().Equal($"Service address 192.0.2.1 moves to replica {Second}, which serves it better");
    }

    [Fact]
    public async Task Compared_HolderHasLostItsNodes_TheNextRequestMovesTheAddress()
    {
        await AskForASecondAsync(SoleReplica.Id);
        _fitness.Publish(new FitnessView(SoleReplica.Id, Reaching(2), FitnessView.Empty.Others.Add(Second, Reaching(2))));
        await AskForASecondAsync(Second, SoleReplica.Id);
        TaskCompletionSource committed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        _side.Store.WhenChanged(() => committed.TrySetResult());

        _leader.Compared(
            SoleReplica.Id,
            new(2, HearsNoNode: true, ["web"], ImmutableDictionary<MemberId, ImmutableArray<string>>.Empty.Add(Second, ["web"])));
        await _leader.AnswerAsync(new(Second, 1, TakesAddresses: true, [], new Term(1), null), CancellationToken.None);

        await committed.Task.WaitAsync(TimeSpan.FromMinutes(2));
        _side.State.Addresses.Values.Should().ContainSingle().Which.Next.Should().Be(Second);
    }

    [Fact]
    public async Task AnswerAtOnce_SuccessorRaisesTheTimeMeanwhile_GrantsNothing()
    {
        await AskForASecondAsync(SoleReplica.Id);
        LeaseRequest request = new(SoleReplica.Id, 1, TakesAddresses: true, [], new Term(1), null);
        _leader.AnswerAtOnce(request, _leader.Now)!.Granted.Should().ContainSingle();
        _side.Replica.AfterConfirmation = () =>
        {
            _side.Replica.Role = RaftRole.Follower;
            _side.Apply(new SetFailoverTime(FailoverTime.Longest));
        };

        _leader.AnswerAtOnce(request, _leader.Now).Should().BeNull();
    }

    private static ReplicaFitness Reaching(int nodes) => ReplicaFitness.Unknown with
    {
        TakesAddresses = true,
        IsCurrent = true,
        Services = ReplicaFitness.Unknown.Services.Add("web", new(2, nodes, IsUnreached: nodes == 0)),
    };

    private async Task AskForASecondAsync(params MemberId[] replicas)
    {
        for (int round = 0; round < 20; round++)
        {
            _side.Time.Advance(FailoverTime.Default.Interval);
            foreach (MemberId replica in replicas)
                await _leader.AnswerAsync(new(replica, 1, TakesAddresses: true, [], new Term(1), null), CancellationToken.None);
        }
    }
}
