using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.DataPlane.Addresses;
using GaleLb.Decisions.Leases;
using GaleLb.Decisions.Serving;
using GaleLb.LoadBalancer.Tests.Addresses;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State.Addresses;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Rest.Resources;

public sealed class MemberDrainApiTests : IAsyncLifetime
{
    private const string Own = "cluster/members/127.0.0.1", Second = "cluster/members/0000000000000022";

    private static readonly MemberId Two = new(0x22);
    private static readonly ReplicaFitness Good =
        new(true, true, false, ReplicaFitness.Unknown.Services.Add("a", new(1, 1, false)), default);

    private static readonly ReplicaFitness Starting = ReplicaFitness.Unknown with { IsCurrent = true };

    private ApiHarness _api = null!;

    public Task InitializeAsync() => StartAsync(AddressFailover.None);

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
    [InlineData("1m", 1, true)]
    [InlineData("1m", 30, false)]
    [InlineData("2s", 1, false)]
    public async Task Wait_TheOtherHasJustStarted_GivesItTimeForItsFirstProbes(string timeout, int seconds, bool reports)
    {
        Report(Starting);
        Task<ApiAnswer> answer = _api.SendAsync("POST", $"{Own}/drain?wait=applied&timeout={timeout}");
        (await Task.WhenAny(answer, _api.Time.UntilDueAsync(FailoverTime.Default.Interval))).Should().NotBeSameAs(answer);
        _api.State.DrainedMembers.Should().BeEmpty();

        Report(reports ? Good : Starting);
        _api.Time.Advance(TimeSpan.FromSeconds(seconds));

        (await answer).Being(reports ? 200 : 409);
    }

    [Fact]
    public async Task Wait_TheOtherAnnouncesNoRoutesYet_DrainsOnceItDoes()
    {
        await HoldAsync(AddressFailover.Bgp, source: null);
        Report(Good with { TakesAddresses = false });
        Task<ApiAnswer> answer = _api.SendAsync("POST", $"{Own}/drain?wait=applied&timeout=1m");
        (await Task.WhenAny(answer, _api.Time.UntilDueAsync(FailoverTime.Default.Interval))).Should().NotBeSameAs(answer);
        (await _api.SendAsync("POST", $"{Own}/drain")).Being(409)["detail"].Should().Contain("127.0.0.2:9090").And.Contain("BGP sessions");

        _api.Fitness = new(SoleReplica.Id, Good with { TakesAddresses = false }, FitnessView.Empty.Others.Add(Two, Good));
        _api.Time.Advance(FailoverTime.Default.Interval);
        await _api.Time.UntilDueAsync(RoutedAddresses.Withdrawal);
        _api.Time.Advance(RoutedAddresses.Withdrawal);

        (await answer).Being(200);
        _api.State.DrainedMembers.Should().Equal(SoleReplica.Id);
    }

    [Fact]
    public async Task Drain_TheOtherHasJustStarted_NamesItUnlessItIsDrained()
    {
        Report(Starting);
        (await _api.SendAsync("POST", $"{Own}/drain")).Being(409)["detail"].Should().Contain("if 127.0.0.2:9090 has just started");

        (await _api.SendAsync("POST", $"{Second}/drain?wait=applied")).Being(200);
        (await _api.SendAsync("POST", $"{Own}/drain?wait=applied")).Being(409)["detail"].Should().Contain("undrain one");
    }

    [Fact]
    public async Task Wait_ForcedOrForAnUndrain_NeedsNoSuccessor()
    {
        Report(Starting);

        (await _api.SendAsync("POST", $"{Own}/drain?wait=applied&force=true")).Being(200);
        (await _api.SendAsync("POST", $"{Own}/undrain?wait=applied")).Being(200);
    }

    [Fact]
    public async Task Wait_TheOtherIsAWitness_IsRefusedAtOnce()
    {
        _api.Meet(new Rpc.V1.Introduction { MemberId = Two.Value, Address = "127.0.0.2:9090", Witness = true });
        _api.Fitness = new(SoleReplica.Id, Starting, FitnessView.Empty.Others.Add(Two, Starting));

        (await _api.SendAsync("POST", $"{Own}/drain?wait=applied")).Being(409)["detail"].Should().Contain("undrain one");
    }

    [Fact]
    public async Task Wait_ForTheDrainOfAWitness_IsRefusedAtOnce()
    {
        _api.Meet(new Rpc.V1.Introduction { MemberId = Two.Value, Address = "127.0.0.2:9090", Witness = true });

        Task<ApiAnswer> answer = _api.SendAsync("POST", $"{Second}/drain?wait=applied&timeout=1m");

        (await Task.WhenAny(answer, _api.Time.UntilDueAsync(FailoverTime.Default.Interval))).Should().BeSameAs(answer);
        (await answer).Being(422)["detail"].Should().Contain("is a witness");
    }

    [Fact]
    public async Task Wait_OwnBgpSessionsAreNewAndNobodyTakesOver_NamesTheReplicaAsMissing()
    {
        await HoldAsync(AddressFailover.Bgp, source: null);
        (await _api.SendAsync("POST", $"{Own}/drain")).Being(200);
        _api.Fitness = new(SoleReplica.Id, Good with { TakesAddresses = false }, FitnessView.Empty.Others.Add(Two, Starting));

        ApiAnswer answer = await WaitAsync("drain");

        answer["detail"].Should().Contain("may still announce its routes");
        answer["missing"].Should().Contain(SoleReplica.Address);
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
    public async Task Drain_IpOfTwoMembers_IsNotFound()
    {
        _api.Replica.Membership = _api.Replica.Membership.With(new Member(Two, "127.0.0.1:9091", MemberRole.Voter));

        (await _api.SendAsync("POST", $"{Own}/drain")).Being(404)["detail"].Should().Contain("names several");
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

    [Theory]
    [InlineData(AddressFailover.None, false, true, "")]
    [InlineData(AddressFailover.Arp, true, true, ", and hand over 192.0.2.1")]
    [InlineData(AddressFailover.Arp, false, true, ", and hand over 192.0.2.1; open L4 connections would end*")]
    [InlineData(AddressFailover.Bgp, true, true, ", and withdraw its routes")]
    [InlineData(AddressFailover.Bgp, true, false, ", and withdraw its routes once another replica is ready")]
    public async Task DryRun_OfADrain_SaysWhatMovesAndWhatEnds(AddressFailover failover, bool hasSource, bool hasOther, string effect)
    {
        await HoldAsync(failover, hasSource ? SoleReplica.Id : null);
        Report(hasOther ? Good : ReplicaFitness.Unknown);

        (await _api.SendAsync("POST", $"{Own}/drain?dry_run=true&force=true")).Being(200)["detail"]
            .Should().Match($"* would report that it is not ready{effect}");
    }

    [Fact]
    public async Task DryRun_NoServiceAtTheReplicasOwnAddress_HandsOverTheSourceAddressToo()
    {
        await HoldAsync(AddressFailover.Arp, SoleReplica.Id);
        (await _api.SendAsync("DELETE", "services/default")).Being(200);

        (await _api.SendAsync("POST", $"{Own}/drain?dry_run=true"))["detail"].Should().EndWith("hand over 10.98.2.51, 192.0.2.1");
    }

    [Theory]
    [InlineData(AddressFailover.None, null)]
    [InlineData(AddressFailover.Arp, "still holds 192.0.2.1")]
    [InlineData(AddressFailover.Bgp, "still announces its routes")]
    public async Task Wait_ClientsStillArriveAfterADrain_NamesTheReplicaAsMissing(AddressFailover failover, string? rest)
    {
        await HoldAsync(failover, source: null);

        ApiAnswer answer = await WaitAsync("drain");

        answer["detail"].Should().Be(rest is null ? null : $"{SoleReplica.Address} {rest}");
        answer["missing"]!.Contains(SoleReplica.Address, StringComparison.Ordinal).Should().Be(rest is not null);
    }

    [Theory]
    [InlineData(true, true, false)]
    [InlineData(false, true, true)]
    [InlineData(true, false, true)]
    public async Task Wait_AfterAnUndrain_NeedsReadinessAndTheSourceAddress(bool isReady, bool hasSource, bool isMissing)
    {
        await HoldAsync(AddressFailover.Bgp, hasSource ? SoleReplica.Id : Two);
        (await _api.SendAsync("POST", $"{Own}/drain")).Being(200);
        _api.Fitness = _api.Fitness with { Own = Good with { TakesAddresses = isReady } };

        (await WaitAsync("undrain"))["detail"]
            .Should().Be(isMissing ? $"{SoleReplica.Address} is not ready for clients yet" : null);
    }

    [Fact]
    public async Task Ready_OfADrainedReplica_NamesTheDrain()
    {
        (await _api.SendAsync("POST", $"{Own}/drain")).Being(200);
        _api.Facts.CatchUp.Publish(LogIndex.Zero);
        _api.Tables.Release();
        _api.Tables.Reconcile();

        using HttpResponseMessage answer = await _api.SendRawAsync("GET", "/readyz");

        answer.StatusCode.Should().Be(HttpStatusCode.ServiceUnavailable);
        (await answer.Content.ReadAsStringAsync()).Should().Contain("drained");
    }

    private async Task StartAsync(AddressFailover failover)
    {
        _api = await ApiHarness.StartAsync(new ReplicaSetup(Failover: failover));
        _api.Replica.Membership = _api.Replica.Membership.With(new Member(Two, "127.0.0.2:9090", MemberRole.Voter));
        Report(Good);
    }

    /// <summary>Starts again, as the holder of 192.0.2.1.</summary>
    /// <param name="source">The holder of this replica's source address, 10.98.2.51; null if it has none.</param>
    private async Task HoldAsync(AddressFailover failover, MemberId? source)
    {
        await DisposeAsync();
        await StartAsync(failover);
        IPAddress service = IPAddress.Parse("192.0.2.1"), own = IPAddress.Parse("10.98.2.51");
        _api.Replica.Apply(new AddService(new("web", [service], 81, Protocol.Tcp, ForwardingMode.L4, HashPolicy.FiveTuple, 81)));
        Assign(service, SoleReplica.Id);
        if (source is { } holder)
        {
            _api.Replica.Apply(new SetSourceAddresses(SoleReplica.Id, [own]));
            Assign(own, holder);
        }

        void Assign(IPAddress address, MemberId to)
        {
            LogIndex epoch = _api.State.Addresses.Values.FirstOrDefault(held => held.Address.Equals(address))?.Epoch ?? LogIndex.Zero;
            _api.Replica.Apply(new AssignAddress(address, epoch, to, AssignmentReason.First, _api.Replica.Status.Term))
                .IsOk.Should().BeTrue();
        }
    }

    /// <summary>Sends a request that waits, and lets its time run out if it does.</summary>
    private async Task<ApiAnswer> WaitAsync(string verb)
    {
        Task<ApiAnswer> answer = _api.SendAsync("POST", $"{Own}/{verb}?wait=applied&timeout=1s");
        if (await Task.WhenAny(answer, _api.Time.UntilDueAsync(FailoverTime.Default.Interval)) != answer)
            _api.Time.Jump(TimeSpan.FromSeconds(1));
        return await answer;
    }

    private void Report(ReplicaFitness other) => _api.Fitness = new(SoleReplica.Id, Good, FitnessView.Empty.Others.Add(Two, other));
}
