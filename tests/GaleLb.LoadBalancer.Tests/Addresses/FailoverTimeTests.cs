using System.Text;
using GaleLb.Configuration;
using GaleLb.Consensus;
using GaleLb.Decisions.Leases;
using GaleLb.Decisions.Serving;
using GaleLb.LoadBalancer.Addresses;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Hosting;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Addresses;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Addresses;

public sealed class FailoverTimeTests
{
    [Fact]
    public void Write_Answer_LetsAFollowerOfRelease050RenewWithHeartbeats() =>
        LeaseCodec.Write(new LeaseAnswer([], [])).AnswersHeartbeats.Should().BeTrue();

    [Fact]
    public async Task AnswerAsync_AnotherFileHasALongerTime_GrantsItsLeases()
    {
        await using HolderSide side = new();
        await side.RenewForAsync(TimeSpan.FromSeconds(1));
        LeaseRequest sent = new(new MemberId(0x99), 1, TakesAddresses: false, [], Term.Zero, null) { FailoverTime = new(5500) };
        LeaseRequest request = LeaseCodec.Read(sent.From, LeaseCodec.Write(sent));
        TaskCompletionSource changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        side.Store.WhenChanged(() => changed.TrySetResult());

        await side.Leader.AnswerAsync(request, CancellationToken.None);
        await changed.Task.WaitAsync(TimeSpan.FromMinutes(1));

        LeaseAnswer? answer = await side.Leader.AnswerAsync(request, CancellationToken.None);
        LeaseCodec.Read(LeaseCodec.Write(answer!)).Duration.Should().Be(TimeSpan.FromSeconds(5));
    }

    [Theory]
    [InlineData("failover_time = '200ms'", null)]
    [InlineData("failover_time = '5s'", 300.0)]
    [InlineData("election_timeout = '1s'", null)]
    public void WithTimes_LeaseReads_RelyOnNoTimeoutThatFailoverTimeHasProlonged(string key, double? promisedMs)
    {
        byte[] file = Encoding.UTF8.GetBytes($$"""
            private_interface.net_interface_private = "priv"
            public_interface.net_interface_public = "pub"
            [load_balancer_quorum]
            addresses = [{ ip = "10.0.1.1", port = 9090 }]
            lease_reads = true
            {{key}}
            """);

        ReplicaOptions engine = ConsensusEngine.WithTimes(
            new() { Address = "a", Addresses = [] }, ConfigurationFile.ReadLoadBalancer("f", file).Options!.Quorum, leasesAddresses: true);

        (engine.PromisedTimeout?.TotalMilliseconds).Should().Be(promisedMs);
    }

    [Theory]
    [InlineData("", 180.0)]
    [InlineData("failover_time = '5s'", 1630.0)]
    [InlineData("failover_time = '200ms'", 60.0, 200u)]
    [InlineData("failover_time = '200ms'", 180.0)]
    [InlineData("heartbeat_interval = '80ms'", 240.0)]
    [InlineData("election_timeout = '300ms'", null)]
    [InlineData("", null, 550u, false)]
    [InlineData("", null, 550u, true, StateVersions.EarlyElections - 1)]
    public void FindEarlyTimeout_Settings_FollowsTheLongestLease(
        string key, double? expectedMs, uint grantedMs = 550, bool leases = true, uint version = StateVersions.EarlyElections)
    {
        byte[] file = Encoding.UTF8.GetBytes($$"""
            private_interface.net_interface_private = "priv"
            public_interface.net_interface_public = "pub"
            [load_balancer_quorum]
            addresses = [{ ip = "10.0.1.1", port = 9090 }]
            {{key}}
            """);
        ClusterState state = ClusterState.Empty with
        {
            StateVersion = version,
            FailoverTimes = FailoverTimes.Default with { Granted = new(grantedMs) },
        };

        TimeSpan? early = ConsensusEngine.FindEarlyTimeout(ConfigurationFile.ReadLoadBalancer("f", file).Options!.Quorum, leases, state);

        (early?.TotalMilliseconds).Should().Be(expectedMs);
    }

    [Fact]
    public async Task Read_AnotherTimeAppliesForSeconds_WarnsWithTheReason()
    {
        await using HolderSide side = new();

        Finding found = AddressFindings.Find(FitnessView.Empty, side.Store.State, [], FailoverTime.Shortest).Single();

        found.After.Should().Be(TimeSpan.FromSeconds(5));
        found.Message.Should().Contain("200ms here, but 550ms in the cluster; the longest one");
    }
}
