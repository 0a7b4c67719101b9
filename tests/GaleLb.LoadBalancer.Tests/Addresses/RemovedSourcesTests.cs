using System.Net;
using GaleLb.Consensus;
using GaleLb.LoadBalancer.Addresses;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Addresses;
using GaleLb.State.Commands;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Addresses;

/// <summary>A removed replica has left two source addresses, and the leader has one of its own.</summary>
public sealed class RemovedSourcesTests : IAsyncLifetime
{
    private static readonly MemberId Removed = new(0x33);
    private static readonly IPAddress Own = IPAddress.Parse("10.98.2.51");
    private static readonly IPAddress First = IPAddress.Parse("10.98.2.53"), Second = IPAddress.Parse("10.98.2.54");

    private readonly ToldLogger<RemovedSources> _log = new();
    private ApiHarness _api = null!;
    private RemovedSources _sources = null!;

    private IEnumerable<IPAddress> Known => _api.State.Addresses.Values.Select(assigned => assigned.Address);

    public async Task InitializeAsync()
    {
        _api = await ApiHarness.StartAsync();
        _sources = new(_api.Replica, _api.Store, _api.Proposer, _api.Modules.Cluster.Connections, _api.Directory, _api.Time, _log);
        _api.Replica.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        _api.Replica.Apply(new SetSourceAddresses(SoleReplica.Id, [Own])).IsOk.Should().BeTrue();
        _api.Replica.Apply(new SetSourceAddresses(Removed, [First, Second])).IsOk.Should().BeTrue();
        Assign(First, SoleReplica.Id);
        Assign(Second, SoleReplica.Id);
    }

    public async Task DisposeAsync()
    {
        await _sources.DisposeAsync();
        await _api.DisposeAsync();
    }

    [Fact]
    public async Task Round_NoConnectionsTwice_ReleasesOnlyTheAddressesOfTheRemovedReplica()
    {
        await SurveyAsync(times: 1);
        Known.Should().HaveCount(3);

        await SurveyAsync(times: 1);

        Known.Should().Equal(Own);
    }

    [Fact]
    public async Task Round_ConnectionsUseOneAddress_KeepsItUntilTwoSurveysFindNone()
    {
        _api.DataPlane.UsedSources.Add(First);
        await SurveyAsync(times: 3);
        Known.Should().Equal(Own, First);
        _log.Lines.Should().ContainSingle(line => line.Contains($"{First} of a removed replica stays", StringComparison.Ordinal));

        _api.DataPlane.UsedSources.Clear();
        await SurveyAsync(times: 1);
        Known.Should().Equal(Own, First);
        await SurveyAsync(times: 1);

        Known.Should().Equal(Own);
    }

    [Fact]
    public async Task Round_ABalancerIsSilent_ReleasesNothing()
    {
        _api.Replica.Membership = _api.Replica.Membership.With(new Member(new MemberId(0x22), "10.98.2.2:9090", MemberRole.Voter));

        await SurveyAsync(times: 3);

        Known.Should().HaveCount(3);
    }

    [Fact]
    public async Task Round_RemovedReplicaStillHoldsAnAddress_KeepsThatOne()
    {
        Assign(Second, Removed);

        await SurveyAsync(times: 3);

        Known.Should().Equal(Own, Second);
    }

    [Fact]
    public async Task Round_LeadershipWasLostBetweenTwoSurveys_BeginsAnew()
    {
        await SurveyAsync(times: 1);
        _api.Replica.Role = RaftRole.Follower;
        await SurveyAsync(times: 2);
        _api.Replica.Role = RaftRole.Leader;

        await SurveyAsync(times: 1);

        Known.Should().HaveCount(3);
    }

    private void Assign(IPAddress address, MemberId holder)
    {
        LogIndex epoch = _api.State.Addresses.Values.Single(assigned => assigned.Address.Equals(address)).Epoch;
        _api.Replica.Apply(new AssignAddress(address, epoch, holder, AssignmentReason.HolderLost, new Term(1))).IsOk.Should().BeTrue();
    }

    private async Task SurveyAsync(int times)
    {
        for (int i = 0; i < times; i++)
            await _sources.RunOnceAsync(CancellationToken.None);
    }
}
