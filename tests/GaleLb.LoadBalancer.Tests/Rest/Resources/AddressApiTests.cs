using System.Net;
using System.Text.Json;
using GaleLb.Decisions.Leases;
using GaleLb.LoadBalancer.Findings;
using GaleLb.LoadBalancer.Tests.Addresses;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Addresses;
using GaleLb.State.Commands;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Rest.Resources;

public sealed class AddressApiTests : IAsyncLifetime
{
    private static readonly MemberId Other = new(0x12);

    private ApiHarness _api = null!;

    public Task InitializeAsync() => StartAsync(new ReplicaSetup());

    public Task DisposeAsync() => _api.DisposeAsync().AsTask();

    [Fact]
    public async Task Get_AnAddressThatNobodyHolds_HasNoHolder()
    {
        JsonElement address = (await Addresses()).Single();

        address.GetProperty("address").GetString().Should().Be("192.0.2.1");
        address.GetProperty("services").EnumerateArray().Select(s => s.GetString()).Should().Equal("vip");
        address.GetProperty("holder").ValueKind.Should().Be(JsonValueKind.Null);
        address.GetProperty("is_taken").ValueKind.Should().Be(JsonValueKind.Null);
        address.GetProperty("is_here").GetBoolean().Should().BeFalse();
    }

    [Fact]
    public async Task Get_AddressAssignedToThisReplica_IsTakenOnceItHasTheLease()
    {
        Assign();
        (await IsTakenAsync()).Should().BeFalse();

        _api.DataPlane.HoldAddresses([new(IPAddress.Parse("192.0.2.1"), TimeSpan.MaxValue)]);

        (await IsTakenAsync()).Should().BeTrue();
    }

    [Theory]
    [InlineData("192.0.2.1", 0, true)]
    [InlineData("192.0.2.1", 1, false)]
    [InlineData("192.0.2.2", 0, false)]
    public async Task Get_AddressAssignedToAnotherReplica_IsTakenOnceALaterReportNamesIt(string served, ulong behind, bool isTaken)
    {
        Assign(Other);
        (await IsTakenAsync()).Should().BeFalse();
        ulong epoch = (await Addresses()).Single().GetProperty("epoch").GetUInt64();
        ReplicaFindings report = new("127.0.0.2:9090", true, [], 0, []) { Served = new HashSet<IPAddress> { IPAddress.Parse(served) } };

        _api.Meet(new()
        {
            MemberId = Other.Value,
            Address = report.Replica,
            KernelIndex = epoch - behind,
            Fitness = new() { Findings = FindingCodec.Write(report) },
        });

        (await IsTakenAsync()).Should().Be(isTaken);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Get_AddressThatAReplicaHasAskedFor_IsMovingUnlessThatOneIsDrained(bool isDrained)
    {
        Assign();
        _api.Replica.Apply(new MoveAddress(IPAddress.Parse("192.0.2.1"), Other)).IsOk.Should().BeTrue();
        _api.Replica.Apply(new SetMemberDrain(Other, isDrained)).IsOk.Should().BeTrue();

        (await Addresses()).Single().GetProperty("next").GetString().Should().Be(isDrained ? null : $"{Other}");
    }

    [Fact]
    public async Task Get_WithBgpAfterArp_NamesNoHolder()
    {
        await _api.DisposeAsync();
        await StartAsync(new ReplicaSetup(RoutesAddresses: true));
        Assign();

        (await Addresses()).Single().GetProperty("holder").ValueKind.Should().Be(JsonValueKind.Null);
    }

    [Fact]
    public async Task DryRun_DrainOfTheLastNodeWithWithdrawal_NamesTheAddress()
    {
        (await _api.SendAsync("PUT", "services/vip", """{"port":443,"addresses":["192.0.2.1"],"withdraw_after":"5s"}""")).Being(200);
        _api.WithRoutable(1);

        ApiAnswer answer = await _api.SendAsync("POST", "nodes/node-1/drain?force=true&dry_run=true");

        answer.Being(200).Json.GetProperty("report").GetProperty("notes")[0].GetString().Should().StartWith("192.0.2.1 loses its last");
    }

    [Fact]
    public async Task Put_AHolder_BecomesTheNextOne()
    {
        Assign();
        _api.Time.Advance(TimeSpan.FromSeconds(1));
        _api.Replica.Membership = _api.Replica.Membership.With(new Member(Other, "127.0.0.2:9090", MemberRole.Voter));
        _api.Directory.Update("127.0.0.2:9090", r => r with
        {
            Introduction = new Rpc.V1.Introduction { MemberId = Other.Value, Address = r.Address },
            IntroducedAt = _api.Time.GetTimestamp(),
        });

        ApiAnswer answer = await _api.SendAsync("PUT", "addresses/192.0.2.1/holder", """{"replica":"127.0.0.2"}""");

        answer.Being(200);
        JsonElement address = (await Addresses()).Single();
        address.GetProperty("holder").GetString().Should().Be($"{SoleReplica.Id}");
        address.GetProperty("holder_address").GetString().Should().Be(SoleReplica.Address);
        address.GetProperty("next").GetString().Should().Be($"{Other}");
        address.GetProperty("reason").GetString().Should().Be("first");
    }

    [Theory]
    [InlineData("192.0.2.0/24", "has no link on vlan20")]
    [InlineData("10.20.0.0/24", "reports no public interface in that network")]
    public async Task Put_AReplicaOutsideTheNetworkOfTheAddress_IsRefused(string subnet, string reason)
    {
        Assign();
        _api.Replica.Membership = _api.Replica.Membership.With(new Member(Other, "127.0.0.2:9090", MemberRole.Voter));
        PublicNetworks own = NetworkWarningsTests.Networks(hasLink: true), theirs = NetworkWarningsTests.Networks(hasLink: false, subnet);
        _api.Fitness = _api.Fitness with { Networks = ClusterNetworks.None.With([new(SoleReplica.Id, own), new(Other, theirs)]) };

        ApiAnswer answer = await _api.SendAsync("PUT", "addresses/192.0.2.1/holder", """{"replica":"127.0.0.2"}""");

        answer["detail"].Should().Contain($"a replica in the network of 192.0.2.1 expected; {Other} at 127.0.0.2:9090 {reason}");
    }

    [Fact]
    public async Task Put_AReplicaThatWouldLoseTheAddress_IsRefused()
    {
        Assign();
        _api.Replica.Membership = _api.Replica.Membership.With(new Member(Other, "127.0.0.2:9090", MemberRole.Voter));
        _api.Fitness = new(
            SoleReplica.Id, ReplicaFitness.Unknown with { TakesAddresses = true, IsCurrent = true },
            _api.Fitness.Others.Add(Other, ReplicaFitness.Unknown with { IsOutdated = true }));

        ApiAnswer answer = await _api.SendAsync("PUT", "addresses/192.0.2.1/holder", """{"replica":"127.0.0.2"}""");

        answer["detail"].Should().Contain("a replica that serves 192.0.2.1 as well as its holder expected");
    }

    [Theory]
    [InlineData(
        "addresses/192.0.2.1/holder", """{"replica":"10.0.0.9"}""", 422, "the id or the address of a replica expected; not \"10.0.0.9\"")]
    [InlineData("addresses/192.0.2.1/holder", """{}""", 422, "the id or the address of a replica expected")]
    [InlineData(
        "addresses/192.0.2.9/holder", """{"replica":"0000000000000011"}""", 404, "192.0.2.9 is not an address that moves between replicas")]
    [InlineData("addresses/here/holder", """{"replica":"0000000000000011"}""", 404, "here")]
    public async Task Put_WhatDoesNotExist_IsRefusedWithTheReason(string path, string body, int status, string detail)
    {
        Assign();

        (await _api.SendAsync("PUT", path, body)).Being(status)["detail"].Should().Contain(detail);
    }

    [Theory]
    [InlineData("127.0.0.2:9090", false, 0, null)]
    [InlineData("127.0.0.2:9090", true, 0, "is a witness")]
    [InlineData("127.0.0.2:9090", false, 60, "a replica that responds expected")]
    [InlineData("127.0.0.2:9091", false, 0, "a replica that responds expected")]
    [InlineData("127.0.0.2", false, 0, "the id or the address of a replica expected")]
    public async Task Put_OneOfTwoReplicasOnAMachine_NeedsABalancerThatResponds(string to, bool isWitness, int silentFor, string? refusal)
    {
        Assign();
        _api.Replica.Membership = _api.Replica.Membership.With(new Member(Other, "127.0.0.2:9090", MemberRole.Voter))
            .With(new Member(new MemberId(0x13), "127.0.0.2:9091", MemberRole.Voter));
        _api.Meet(new() { MemberId = Other.Value, Address = "127.0.0.2:9090", Witness = isWitness });
        _api.Time.Advance(TimeSpan.FromSeconds(silentFor));

        ApiAnswer answer = await _api.SendAsync("PUT", "addresses/192.0.2.1/holder", $$"""{"replica":"{{to}}"}""");

        answer.Json.GetRawText().Should().Contain(refusal ?? "committed");
        (await Addresses()).Single().GetProperty("next").GetString().Should().Be(refusal is null ? $"{Other}" : null);
    }

    [Fact]
    public async Task Put_TheAskedWitnessItself_IsRefused()
    {
        await using ApiHarness witness = await ApiHarness.StartAsync(new ReplicaSetup(IsWitness: true));

        (await witness.SendAsync("PUT", "addresses/192.0.2.1/holder", $$"""{"replica":"{{SoleReplica.Id}}"}""")).Being(422)["detail"]
            .Should().EndWith("is a witness");
    }

    [Fact]
    public async Task Get_ASourceAddress_NamesItsReplica()
    {
        Assign();
        _api.Replica.Apply(new SetSourceAddresses(Other, [IPAddress.Parse("192.0.2.9")])).IsOk.Should().BeTrue();

        (await _api.GetAsync("addresses")).Column("addresses", "source_of").Should().BeEquivalentTo("", $"{Other}");
    }

    [Fact]
    public async Task Metrics_WithRoutedServiceAddresses_ShowOnlyWhoHoldsSourceAddresses()
    {
        await using ApiHarness api = await ApiHarness.StartAsync(new ReplicaSetup(RoutesAddresses: true));
        api.Replica.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        (await api.GetMetricsAsync()).Should().NotContain("galelb_service_address_held");
        IPAddress source = IPAddress.Parse("192.0.2.9");
        api.Replica.Apply(new SetSourceAddresses(SoleReplica.Id, [source])).IsOk.Should().BeTrue();

        api.DataPlane.HoldAddresses([new(source, TimeSpan.MaxValue, IsSource: true)]);

        (await api.GetMetricsAsync()).Should().Contain("galelb_service_address_held{address=\"192.0.2.9\"} 1\n");
    }

    private async Task StartAsync(ReplicaSetup setup)
    {
        _api = await ApiHarness.StartAsync(setup);
        _api.Replica.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        (await _api.SendAsync("POST", "services", """{"name":"vip","port":443,"addresses":["192.0.2.1"]}""")).Being(200);
    }

    private void Assign(MemberId? to = null) => _api.Replica.Apply(
        new AssignAddress(IPAddress.Parse("192.0.2.1"), LogIndex.Zero, to ?? SoleReplica.Id, AssignmentReason.First, new Term(1))).IsOk
            .Should().BeTrue();

    private async Task<bool> IsTakenAsync() => (await Addresses()).Single().GetProperty("is_taken").GetBoolean();

    private async Task<List<JsonElement>> Addresses() =>
        [.. (await _api.GetAsync("addresses")).Being(200).Json.GetProperty("addresses").EnumerateArray()];
}
