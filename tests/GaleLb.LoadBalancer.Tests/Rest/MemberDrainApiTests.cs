using GaleLb.LoadBalancer.Addresses;
using GaleLb.LoadBalancer.Tests.Addresses;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Addresses;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Rest;

public sealed class MemberDrainApiTests : IAsyncLifetime
{
    private const string Own = "cluster/members/127.0.0.1", Second = "cluster/members/0000000000000022";

    private static readonly MemberId Two = new(0x22);
    private static readonly ReplicaFitness Good =
        new(true, true, false, ReplicaFitness.Unknown.Services.Add("a", new(1, 1, false)), default);

    private ApiHarness _api = null!;

    public async Task InitializeAsync()
    {
        _api = await ApiHarness.StartAsync();
        _api.Replica.Membership = _api.Replica.Membership.With(new Member(Two, "127.0.0.2:9090", MemberRole.Voter));
        _api.Replica.Apply(new RaiseStateVersion(StateVersions.MemberDrains));
        Report(Good);
    }

    public Task DisposeAsync() => _api.DisposeAsync().AsTask();

    [Fact]
    public async Task Drain_AnotherReplicaServes_IsShownUntilTheUndrain()
    {
        (await _api.SendAsync("POST", $"{Own}/drain?dry_run=true")).Being(200)["detail"].Should().Contain("would report");
        _api.State.DrainedMembers.Should().BeEmpty();

        (await _api.SendAsync("POST", $"{Own}/drain")).Being(200);
        (await _api.GetAsync("cluster")).Column("members", "drained").Should().Equal("True", "False");
        (await _api.GetAsync("status")).Json.GetProperty("replica").GetProperty("drained").GetBoolean().Should().BeTrue();
        (await _api.SendAsync("PUT", "addresses/192.0.2.1/holder", """{"replica":"127.0.0.1"}""")).Being(422)["detail"]
            .Should().Contain("galectl cluster undrain");

        (await _api.SendAsync("POST", $"{Own}/undrain")).Being(200);
        _api.State.DrainedMembers.Should().BeEmpty();
    }

    [Fact]
    public async Task Drain_TheOtherIsDrained_NeedsForce()
    {
        (await _api.SendAsync("POST", $"{Second}/drain")).Being(200);

        (await _api.SendAsync("POST", $"{Own}/drain")).Being(409)["field"].Should().Be("force");
        (await _api.SendAsync("POST", $"{Own}/drain?force=true")).Being(200);
        (await _api.SendAsync("POST", $"{Own}/drain")).Being(200)["detail"].Should().Be("nothing to change");
    }

    [Fact]
    public async Task Drain_TheOtherIsDownOrReachesNoNode_IsRefused()
    {
        Report(ReplicaFitness.Unknown);
        (await _api.SendAsync("POST", $"{Own}/drain?dry_run=true")).Being(409);

        Report(Good with { Services = Good.Services.SetItem("a", new(1, 0, true)) });
        (await _api.SendAsync("POST", $"{Own}/drain")).Being(409);
        (await _api.SendAsync("POST", $"{Second}/drain")).Being(200);
    }

    [Theory]
    [InlineData(true, 200)]
    [InlineData(false, 409)]
    public async Task Drain_AddressInAVlan_NeedsAnotherReplicaWithALinkThere(bool hasLink, int status)
    {
        _api.Replica.Apply(new AddService(new("vlan", [HolderSide.Vip], 81, Protocol.Tcp, ForwardingMode.L4, HashPolicy.FiveTuple, 81)));
        PublicNetworks own = NetworkWarningsTests.Networks(hasLink: true), theirs = NetworkWarningsTests.Networks(hasLink);
        _api.Fitness = _api.Fitness with { Networks = ClusterNetworks.None.With([new(SoleReplica.Id, own), new(Two, theirs)]) };

        (await _api.SendAsync("POST", $"{Own}/drain")).Being(status);
    }

    [Fact]
    public async Task Drain_WrongRequest_IsRefused()
    {
        _api.Meet(new Rpc.V1.Introduction { MemberId = Two.Value, Address = "127.0.0.2:9090", Witness = true });

        (await _api.SendAsync("POST", $"{Second}/drain")).Being(422)["detail"].Should().Contain("is a witness");
        (await _api.SendAsync("POST", "cluster/members/lb-9/drain")).Being(404);
        (await _api.SendAsync("POST", $"{Own}/drain", ifMatch: "\"4\"")).Being(422);
        (await _api.SendAsync("POST", $"{Own}/drain", """{"dry_run":true}""")).Being(400);
        _api.State.DrainedMembers.Should().BeEmpty();
    }

    [Fact]
    public async Task Drain_EarlierStateVersion_IsRefused()
    {
        await using ApiHarness old = await ApiHarness.StartAsync();

        (await old.SendAsync("POST", $"{Own}/drain?force=true")).Being(409)["detail"].Should().Contain("later state version");
    }

    private void Report(ReplicaFitness other) => _api.Fitness = new(SoleReplica.Id, Good, FitnessView.Empty.Others.Add(Two, other));
}
