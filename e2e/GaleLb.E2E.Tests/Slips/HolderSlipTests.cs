using GaleLb.E2E.Tests.Harness;
using Xunit.Abstractions;

namespace GaleLb.E2E.Tests.Slips;

/// <summary>Faults of the holder alone, and of the way to it. They concern a whole replica, so they run one after the other.</summary>
[Trait("Category", "Slips")]
public sealed class HolderSlipTests(SlipFixture fixture, ITestOutputHelper output) : SlipTests(fixture, output), IClassFixture<SlipFixture>
{
    private const string Port = "on switch-pub ip link set lb-$holder";

    [RootTheory]
    [InlineData("own-source", "", "rule node input ip saddr 10.98.2.5$holder drop", "flush node", "source_blocked")]
    [InlineData("own-route", "", "on lb-$holder ip route delete $clients", "on lb-$holder ip route add $clients via $uplink",
        "no_route_to_client")]
    [InlineData("own-vlan", "family=6", $"{Port} nomaster", $"{Port} master br0", "public_side_silent")]
    public Task Holder_WhoseClientsFail_LosesItsAddress(string name, string options, string make, string repair, string code) =>
        Fixture.WithSiteAsync(name, options, async site =>
        {
            await site.WaitForSuccessAsync();
            var holder = await site.HolderAsync();
            await using var clients = site.StartClients();

            await site.RunAsync($"holder={holder}; {make}");
            await InTimeAsync(WaitForCodeAsync(code));
            await site.WaitForSuccessAsync();
            var next = await site.HolderAsync();
            await site.RunAsync($"holder={holder}; {repair}");
            await WaitForCodeAsync(code, isShown: false);

            await ShouldBeReadyAsync();
            (await site.HolderAsync()).Should().Be(next).And.NotBe(holder);
            (await site.RunAsync("ctl addresses | grep -Fw $vip")).Should().Contain(" ago");
        });

    [RootTheory]
    [InlineData("port-security", "",
        "on router nft \"add table arp t; add chain arp t c { type filter hook input priority 0; }; "
            + "add rule arp t c arp saddr ip $vip drop\"",
        "on router nft delete table arp t")]
    [InlineData("port-security-ipv6", "family=6", "rule router prerouting ip6 saddr $vip drop", "flush router")]
    public Task Gateway_ThatDropsTheServiceAddress_IsNamed(string name, string options, string make, string repair) =>
        Fixture.WithSiteAsync(name, options, async site =>
        {
            await site.RunAsync(make);
            await InTimeAsync(WaitForCodeAsync("address_filtered"));

            await site.RunAsync(repair);
            await WaitForCodeAsync("address_filtered", isShown: false);
        });

    [RootFact]
    public Task Router_ThatKeepsTheFormerHolder_IsNamed() => Fixture.WithSiteAsync("stale-router", "", async site =>
    {
        await site.WaitForSuccessAsync();
        await site.RunAsync("on router ip neigh change $vip dev pub nud permanent lladdr $(on router ip neigh show $vip | cut -d' ' -f5)");
        await site.RunAsync($"ctl addresses move $vip 10.98.2.{(await site.HolderAsync() % 3) + 1}");
        await using var clients = site.StartClients();

        await InTimeAsync(WaitForCodeAsync("router_stale"));

        await site.RunAsync("on router ip neigh delete $vip dev pub");
        await WaitForCodeAsync("router_stale", isShown: false);
    });

    private Task<TimeSpan> WaitForCodeAsync(string code, bool isShown = true) => Site.PollAsync(
        $"{code} {(isShown ? "appears" : "ends")}",
        async () => (await Cluster.Api(1).FindingsAsync()).Exists(finding => finding.Code == code) == isShown);
}
