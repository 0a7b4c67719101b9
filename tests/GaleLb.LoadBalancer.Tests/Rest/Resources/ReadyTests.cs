using System.Net;
using GaleLb.Consensus;
using GaleLb.Decisions.Serving;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Rest.Resources;

/// <summary>Tests the endpoint that tells routers and monitors whether this replica can handle clients.</summary>
public sealed class ReadyTests : IAsyncLifetime
{
    private ApiHarness _api = null!;

    public async Task InitializeAsync() => _api = await ApiHarness.StartAsync();

    public async Task DisposeAsync() => await _api.DisposeAsync();

    [Fact]
    public async Task Ready_AsLongAsNewConnectionsAreTaken()
    {
        (await AskAsync()).Should().Be((HttpStatusCode.ServiceUnavailable, "0"), "no leader has confirmed yet what is committed");

        _api.Facts.CatchUp.Publish(LogIndex.Zero);
        _api.Tables.Release();
        _api.Tables.Reconcile().Should().BeTrue();
        (await AskAsync()).Should().Be((HttpStatusCode.OK, "1"));

        _api.DataPlane.RefuseNewFlows(true);
        (await AskAsync()).Should().Be((HttpStatusCode.ServiceUnavailable, "0"));
        (await _api.GetAsync("status"))["warnings"].Should().Contain("dead_man");
    }

    /// <summary>Operators stop the next replica when this one is ready. Without its vote, no leader could be elected then.</summary>
    [Theory]
    [InlineData(LogLoss.Possible)]
    [InlineData(LogLoss.Certain)]
    public async Task Ready_AfterDamageToTheLog_WaitsUntilItIsComplete(LogLoss loss)
    {
        _api.Replica.Loss = loss;
        _api.Facts.CatchUp.Publish(LogIndex.Zero);
        _api.Tables.Release();
        _api.Tables.Reconcile().Should().BeTrue();

        (await AskAsync()).Should().Be((HttpStatusCode.ServiceUnavailable, "0"));
        using HttpResponseMessage ready = await _api.SendRawAsync("GET", "/readyz");
        (await ready.Content.ReadAsStringAsync()).Should().Contain("its log was damaged");

        _api.Replica.Loss = LogLoss.None;
        (await AskAsync()).Should().Be((HttpStatusCode.OK, "1"));
    }

    [Fact]
    public async Task Ready_DiskIsFull_WarnsAndIsNotReadyOnceAnotherReplicaServesBetter()
    {
        _api.Facts.CatchUp.Publish(_api.State.AppliedIndex);
        _api.Tables.Release();
        _api.Tables.Reconcile().Should().BeTrue();
        (await _api.GetMetricsAsync()).Should().Contain("\ngalelb_raft_disk_failed 0\n").And.Contain("\ngalelb_services_unreached 0\n");

        _api.Replica.DiskFailure = "The disk is full.";
        (await _api.GetAsync("status")).Json.GetProperty("warnings").ToString().Should().Contain("The disk is full.");
        (await AskAsync()).Should().Be((HttpStatusCode.OK, "1"));

        _api.Fitness = _api.Fitness with { Unreached = ["web"] };
        _api.Facts.Fitness.Publish(new ServingDecision { Unfitness = "another one is up to date" });
        (await AskAsync()).Should().Be((HttpStatusCode.ServiceUnavailable, "0"));
        (await _api.GetMetricsAsync()).Should().Contain("\ngalelb_raft_disk_failed 1\n").And.Contain("\ngalelb_services_unreached 1\n");
    }

    [Theory]
    [InlineData(LogHistory.Contradicted)]
    [InlineData(LogHistory.MustBeSetAside)]
    public async Task Ready_WithAnotherHistory_IsNot(LogHistory history)
    {
        _api.Facts.CatchUp.Publish(LogIndex.Zero);
        _api.Tables.Release();
        _api.Tables.Reconcile().Should().BeTrue();

        (_api.Replica.History, _api.Replica.HasLeaderContact) = (history, false);

        (await AskAsync()).Should().Be((HttpStatusCode.ServiceUnavailable, "0"));
    }

    /// <summary>Three machines from one image have the same member id. To add them to a cluster would not help.</summary>
    [Fact]
    public async Task Ready_OnACopiedMachine_SaysWhichDirectoryToEmpty()
    {
        _api.Replica.HasLeaderContact = false;
        _api.Replica.Bootstrap = new BootstrapStatus(true, "waits to be added to a cluster (galectl cluster add)");
        _api.Time.Advance(TimeSpan.FromSeconds(1));
        _api.Directory.Update("10.98.2.2:9090", peer => peer with
        {
            Introduction = new Introduction { MemberId = SoleReplica.Id.Value, Address = peer.Address },
            IntroducedAt = _api.Time.GetTimestamp(),
            Refusal = "its data directory seems to be a copy",
        });

        await SaysAsync($"{SoleReplica.Address} and 10.98.2.2:9090 have the same member id", "empty data_directory");
    }

    /// <summary>Nobody is elected until a second replica is upgraded, so whoever waits for readiness must learn not to.</summary>
    [Fact]
    public async Task Ready_BesideMembersBelowTheFloor_SaysToUpgradeThem()
    {
        const string Old = "10.98.2.2:9090";
        _api.Replica.HasLeaderContact = false;
        _api.Replica.Membership = _api.Replica.Membership.With(new Member(new MemberId(0x22), Old, MemberRole.Voter));
        _api.Time.Advance(TimeSpan.FromSeconds(1));
        _api.Directory.Update(Old, peer => peer with
        {
            Introduction = new Introduction { MemberId = 0x22, Address = Old, Version = "0.1.0", StateVersionMax = 5 },
            IntroducedAt = _api.Time.GetTimestamp(),
            Refusal = "it is too old",
        });

        await SaysAsync($"{Old} runs release 0.1.0, which is too old", "stop all replicas and upgrade them together");
    }

    /// <summary>The log in the copied directory names the machine that it comes from.</summary>
    [Fact]
    public async Task Ready_OnACopyOfAMember_SaysWhichDirectoryToEmpty()
    {
        _api.Replica.HasLeaderContact = false;
        _api.Replica.Membership = new Membership([new Member(SoleReplica.Id, "10.98.2.2:9090", MemberRole.Voter)]);

        await SaysAsync($"{SoleReplica.Address} and 10.98.2.2:9090 have the same member id", "empty data_directory");
    }

    [Fact]
    public async Task Ready_WhileOthersRefuseThisReplica_SaysWhy()
    {
        _api.Replica.HasLeaderContact = false;
        _api.Replica.Bootstrap = new BootstrapStatus(true, "waits to be added to a cluster (galectl cluster add)");
        _api.Time.Advance(TimeSpan.FromSeconds(1));
        _api.Directory.Update(
            "10.98.2.2:9090", peer => peer with { IntroducedAt = _api.Time.GetTimestamp(), Refusal = "it belongs to another cluster" });

        await SaysAsync("it belongs to another cluster");
    }

    [Fact]
    public async Task Ready_OfAMemberThatNoLeaderHasReached_NamesThePort()
    {
        _api.Replica.HasLeaderContact = false;
        _api.Replica.Bootstrap = new BootstrapStatus(true, "waits to be added to a cluster (galectl cluster add)");
        _api.Time.Advance(TimeSpan.FromSeconds(1));
        Rpc.V1.Introduction theirs = new() { MemberId = 0x22, Members = { new Rpc.V1.MemberAddress { MemberId = SoleReplica.Id.Value } } };
        _api.Directory.Update("10.98.2.2:9090", peer => peer with { IntroducedAt = _api.Time.GetTimestamp(), Introduction = theirs });

        await SaysAsync($"connect to {SoleReplica.Address}", "firewalls");
    }

    /// <summary>Checks the reason in all answers that have it.</summary>
    private async Task SaysAsync(params string[] texts)
    {
        using HttpResponseMessage ready = await _api.SendRawAsync("GET", "/readyz");
        string?[] reasons =
            [await ready.Content.ReadAsStringAsync(), (await _api.GetAsync("status"))["waiting"],
                (await _api.GetAsync("cluster"))["founding"]];
        reasons.Should().AllSatisfy(reason => reason.Should().ContainAll(texts).And.NotContain("cluster add"));
    }

    private async Task<(HttpStatusCode Status, string Gauge)> AskAsync()
    {
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false });
        using HttpResponseMessage ready = await http.GetAsync(new Uri(_api.Address, "/readyz"));
        string metrics = await http.GetStringAsync(new Uri(_api.Address, "/metrics"));
        return (ready.StatusCode, metrics.Split('\n').Single(line => line.StartsWith("galelb_ready ", StringComparison.Ordinal))[^1..]);
    }
}
