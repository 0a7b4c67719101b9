using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.Decisions.Leases;
using GaleLb.Decisions.Serving;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State.Addresses;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using static GaleLb.Decisions.Leases.Suitability;

namespace GaleLb.LoadBalancer.Tests.Rest.Resources;

/// <summary>The answering replica holds a floating address, and there is one other replica.</summary>
public sealed class FloatingApiTests : IAsyncLifetime
{
    private static readonly MemberId Other = new(0x12);

    private ApiHarness _api = null!;

    public async Task InitializeAsync()
    {
        _api = await ApiHarness.StartAsync(new ReplicaSetup(Failover: AddressFailover.Arp));
        _api.Time.Advance(TimeSpan.FromSeconds(1));
        _api.Replica.Membership = _api.Replica.Membership.With(new Member(Other, "10.98.2.2:9090", MemberRole.Voter));
        _api.Meet(new() { MemberId = Other.Value, Address = "10.98.2.2:9090" });
        (await ApplyAsync("192.0.2.9")).Being(200);
        _api.Replica.Apply(new AssignAddress(IPAddress.Parse("192.0.2.9"), default, SoleReplica.Id, default, _api.Replica.Status.Term));
    }

    public Task DisposeAsync() => _api.DisposeAsync().AsTask();

    [Theory]
    [InlineData(Passes, Passes, "passes", 200, 200)]
    [InlineData(Passes, Retries, "fails", 200, 409)]
    [InlineData(Passes, LastResort, "fails", 422, 409)]
    [InlineData(LastResort, LastResort, "fails", 200, 200)]
    [InlineData(Passes, Refuses, "fails", 422, 409)]
    [InlineData(Passes, Yields, "unknown", 422, 409)]
    public async Task MoveAndDrain_AreRefusedIfTheAddressWouldStay(Suitability own, Suitability other, string shown, int move, int drain)
    {
        _api.Fitness = new(SoleReplica.Id, Offering(own), FitnessView.Empty.Others.Add(Other, Offering(other)));

        var address = (await _api.GetAsync("addresses")).Json.GetProperty("addresses")[0];
        address.GetProperty("floating").GetString().Should().Be("front");
        address.GetProperty("checks").EnumerateArray().Single(check => check.GetProperty("replica").ValueEquals("10.98.2.2:9090"))
            .GetProperty("result").GetString().Should().Be(shown);
        (await _api.SendAsync("PUT", "addresses/192.0.2.9/holder", """{"replica":"10.98.2.2"}""")).Being(move);
        (await _api.SendAsync("POST", $"cluster/members/{SoleReplica.Id}/drain?dry_run=true")).Being(drain);
    }

    [Fact]
    public async Task Explain_FloatingAddress_NamesItsHolderIfItHasOne()
    {
        (await ExplainAsync()).Should().Match($"192.0.2.9 is the floating address front*{SoleReplica.Address} holds it*");

        AddressAssignment held = _api.Store.State.Addresses.Values.Single();
        _api.Replica.Apply(new AssignAddress(held.Address, held.Epoch, MemberId.None, default, _api.Replica.Status.Term));

        (await ExplainAsync()).Should().Contain("No replica holds it");

        async Task<string?> ExplainAsync() =>
            (await _api.GetAsync("explain?src=198.51.100.7:40000&dst=192.0.2.9:80")).Being(200).Json.GetProperty("why")[0].GetString();
    }

    [Fact]
    public async Task Addresses_ReplicaThatWaitsForRise_PassesAndSaysSo()
    {
        ReplicaFitness rising = Offering(Retries) with { Floating = FloatingOffer.None.Add("front", new(Retries, 0)) };
        _api.Fitness = new(SoleReplica.Id, Offering(Passes), FitnessView.Empty.Others.Add(Other, rising));

        var checks = (await _api.GetAsync("addresses")).Json.GetProperty("addresses")[0].GetProperty("checks");

        var check = checks.EnumerateArray().Single(one => one.GetProperty("replica").ValueEquals("10.98.2.2:9090"));
        $"{check.GetProperty("result")}: {check.GetProperty("detail")}".Should().Match("passes: *after 2 passed checks (rise)");
        (await _api.SendAsync("POST", $"cluster/members/{SoleReplica.Id}/drain?dry_run=true")).Being(200);
    }

    [Theory]
    [InlineData(Unknown, Passes, 200)]
    [InlineData(Refuses, Passes, 200)]
    [InlineData(Unknown, Refuses, 409)]
    public async Task Drain_WithWait_GivesTheChecksOfTheOtherHalfOfItsTime(Suitability before, Suitability after, int status)
    {
        Report(before);
        Task<ApiAnswer> answer = _api.SendAsync("POST", $"cluster/members/{SoleReplica.Id}/drain?wait=applied&timeout=2s");
        (await Task.WhenAny(answer, _api.Time.UntilDueAsync(FailoverTime.Default.Interval))).Should().NotBeSameAs(answer);

        Report(after);
        _api.Time.Advance(TimeSpan.FromSeconds(1));
        while (await Task.WhenAny(answer, _api.Time.UntilDueAsync(FailoverTime.Default.Interval)) != answer)
            _api.Time.Advance(TimeSpan.FromSeconds(1));

        (await answer).Being(status);

        void Report(Suitability offer) => _api.Fitness =
            new(SoleReplica.Id, Offering(Passes), FitnessView.Empty.Others.Add(Other, Offering(offer) with { IsCurrent = true }));
    }

    [Fact]
    public async Task Apply_Programs_SaysThatTheyStayOutOfTheCluster()
    {
        (await ApplyAsync("192.0.2.9", "on_hold = ['/bin/hidden']")).Being(200)["report"].Should().Contain("are not applied");

        _api.State.Floating.Single().HasPrograms.Should().BeTrue();
        Configuration.Writing.ExportWarnings.Find(_api.State, "", 0).Should().StartWith("exports lack exec");
        (await _api.GetAsync("config"))["settings"].Should().Contain("floating.front.programs").And.NotContain("hidden");
    }

    [Fact]
    public async Task Apply_AnotherAddress_NamesTheEndOfTheFormerOne() =>
        (await ApplyAsync("192.0.2.8")).Being(200)["report"].Should().Contain("192.0.2.9 floats no more");

    [Fact]
    public async Task Standby_OfAServerThatNeedsTheAddress_IsShownAsThatAndCanBeDrained()
    {
        (await ApplyAsync("192.0.2.9", "unit = 'a'\nstart_time = '5s'")).Being(200);
        _api.Fitness = new(SoleReplica.Id, Offering(Passes), FitnessView.Empty.Others.Add(Other, Offering(Passes)));
        (await _api.GetAsync("addresses"))["addresses"].Should().ContainAll("standby", "passes");

        _api.Fitness = _api.Fitness with { Own = Offering(Unknown) };
        (await _api.SendAsync("POST", $"cluster/members/{Other}/drain")).Being(200);
    }

    [Fact]
    public async Task Apply_AddressOfAMember_IsRefused() =>
        (await ApplyAsync("10.98.2.2")).Being(422)["detail"].Should().Contain("is an address of replica");

    private static ReplicaFitness Offering(Suitability offer) =>
        ReplicaFitness.Unknown with { TakesAddresses = true, Floating = FloatingOffer.None.Add("front", new(offer, 0, "why")) };

    private Task<ApiAnswer> ApplyAsync(string address, string keys = "") => _api.SendAsync("PUT", "config?force=true", $$"""
        private_interface.net_interface_private = "priv"
        public_interface = { net_interface_public = "pub", failover = "arp" }
        load_balancer_quorum.addresses = [{ ip = "10.98.2.1", port = 9090 }]
        [[floating]]
        name = "front"
        addresses = ["{{address}}"]
        {{keys}}
        """);
}
