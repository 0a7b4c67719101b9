using GaleLb.E2E.Tests.Harness;
using Xunit.Abstractions;

namespace GaleLb.E2E.Tests.Slips;

[CollectionDefinition(nameof(BypassFixture))]
public sealed class BypassFixture : SlipFixture, ICollectionFixture<BypassFixture>;

/// <summary>When a finding costs a node its new connections, and which traffic raises none.</summary>
[Collection(nameof(BypassFixture))]
[Trait("Category", "Slips")]
[Trait(ParallelTestFramework.Together, "")]
public sealed class BypassTests(BypassFixture fixture, ITestOutputHelper output) : SlipTests(fixture, output)
{
    [RootTheory]
    [InlineData("l4", AdmitOnlyReplicas, "source_blocked")]
    [InlineData("l2", "rule node input ip daddr $vip drop", "service_address_silent")]
    public Task Node_WhoseProbeFails_StaysUntilClientsFailToo(string mode, string slip, string code) =>
        Fixture.WithSiteAsync($"confirmed-{mode}", $"mode={mode} other=1", async site =>
        {
            await site.RunAsync(slip);
            await InTimeAsync(site.WaitForFindingAsync(code, Reporter.EachReplica));
            await site.ShouldStayAsync(code);

            await using var clients = site.StartClients();
            await ShouldLeaveAndReturnAsync(site, "flush node");
        });

    [RootFact]
    public Task Node_ThatItsAgentCallsUnprepared_LeavesWithoutAnyClient() =>
        Fixture.WithSiteAsync("unprepared", "mode=l3 agent=l3 other=1", async site =>
        {
            await site.RunAsync("start_agent node l2");
            await InTimeAsync(site.WaitForFindingAsync("node_unprepared", Reporter.AnyReplica));
            await ShouldLeaveAndReturnAsync(site, "start_agent node l3");
        });

    [RootTheory]
    [InlineData("first", "other=1 keys='--scheduler first --node first-node --node first-other'", "node")]
    [InlineData("all-blocked", "other=1", "node other")]
    public Task Node_WithoutAReplacement_StaysAlthoughClientsFail(string name, string options, string blocked) =>
        Fixture.WithSiteAsync(name, options, async site =>
        {
            await site.WaitForSuccessAsync();
            await using var clients = site.StartClients();
            await site.RunAsync($"for each in {blocked}; do rule $each input ip saddr $sources drop; done");
            await InTimeAsync(site.WaitForFindingAsync("source_blocked", Reporter.EachReplica));
            await site.ShouldStayAsync("source_blocked");
            (await site.AnswersAsync()).Should().OnlyContain(answer => answer == null);
        });

    /// <summary>The check of gale-node always passes here, so only the probes on the clients' path can tell.</summary>
    [RootTheory]
    [InlineData("l2")]
    [InlineData("l3")]
    public Task Servers_AtTheServiceAddressEndInTurn_EachLeavesUntilItIsBack(string mode) =>
        Fixture.WithSiteAsync($"restarts-{mode}", $"mode={mode} agent={mode} other=1", async site =>
        {
            await site.RunAsync("serve node $vip; serve other $vip");
            await site.WaitForSuccessAsync();
            await site.WaitForAllNodesAsync();
            await using var clients = site.StartClients();
            await site.ShouldStayAsync();
            var before = await Cluster.Api(1).CatchUpAsync();

            foreach (var (machine, name, remaining) in new[] { ("node", site.Node, site.Other), ("other", site.Other, site.Node) })
            {
                var fails = (await Cluster.Api(1).NodeAsync(name))!.Fails;
                await site.RunAsync($"stop {machine} http");
                await site.WaitForRingAsync(remaining);
                await site.WaitForSuccessAsync();
                await clients.ContinueAsync(20);
                await site.RunAsync($"serve {machine} $vip");
                await site.WaitForAllNodesAsync();

                (await Cluster.Api(1).EventsAsync(before)).Where(e => e.Subject == name).Select(e => e.Kind)
                    .Should().ContainInOrder("node_down", "node_returned", "node_routable")
                    .And.ContainSingle(kind => kind == "node_down", "it returns only when its server accepts");
                (await Cluster.Api(1).NodeAsync(name))!.Fails.Should().Be(fails, "a restart is no failure");
            }
        });

    [RootFact]
    public Task Standby_WhoseSourceAddressIsBlocked_IsNamedWithoutAnyClient() => Fixture.WithSiteAsync("standby", "other=1", async site =>
    {
        var standby = (await site.HolderAsync() % 3) + 1;
        await site.RunAsync($"rule node input ip saddr 10.98.2.5{standby} drop");
        await InTimeAsync(Site.PollAsync("there is a finding", async () => (await site.FindingsAsync()).Count > 0));
        await site.ShouldStayAsync("source_blocked");
        (await site.FindingsAsync()).Should().Equal(new FindingView("source_blocked", "standby", site.Node, BareReplicas.Address(standby)));
        await ShouldBeReadyAsync();

        await site.RunAsync("flush node");
        await site.WaitForNoFindingAsync();
    });

    [RootTheory]
    [InlineData("l4")]
    [InlineData("l2")]
    public Task FloodAndScan_BesideClientsThatSucceed_RaiseNothing(string mode) =>
        Fixture.WithSiteAsync($"flood-{mode}", $"mode={mode} other=1", async site =>
        {
            await site.WaitForSuccessAsync();
            await site.RunAsync("rule router forward ip daddr 10.97.$number.128/25 counter drop");
            await using var clients = site.StartClients();
            await Task.WhenAll(site.RunAsync("on client \"$e2e/slips/flood.py\" $number $vip $port"), site.ShouldStayAsync());
            await site.ShouldStayAsync();

            (await clients.StopAsync()).Select(answer => answer.Failure).Should().OnlyContain(failure => failure == null);
            (await site.RunAsync("on router nft list ruleset")).Should().MatchRegex(@"packets \d{5}", "the nodes have answered the flood");
        });

    [RootFact]
    public Task Datagrams_ThatNoServerAnswers_RaiseNothing() =>
        Fixture.WithSiteAsync("one-way", "protocol=udp other=1", async site =>
        {
            await site.RunAsync("for each in node other; do rule $each input udp dport 8080 counter drop; done");
            await using var clients = site.StartClients();
            await clients.ContinueAsync(20);
            await site.ShouldStayAsync();
            (await site.RunAsync("on node nft list ruleset")).Should().MatchRegex(@"packets \d{2}");
        });

    private async Task ShouldLeaveAndReturnAsync(Site site, string repair)
    {
        await site.WaitForRingAsync(site.Other);
        await site.WaitForSuccessAsync();
        (await site.FindingsAsync()).Should().NotBeEmpty().And.OnlyContain(finding => finding.Node == site.Node);
        await ShouldBeReadyAsync();

        await site.RunAsync(repair);
        await site.WaitForAllNodesAsync();
        await site.WaitForNoFindingAsync();
        await Eventually.HoldsAsync("the node answers again", async () => (await site.AnswersAsync()).Contains("node"));
    }
}
