using GaleLb.E2E.Tests.Harness;
using GaleLb.E2E.Tests.Routing;
using static GaleLb.E2E.Tests.Harness.BgpPage;
using static GaleLb.E2E.Tests.Harness.BgpSite;

namespace GaleLb.E2E.Tests.Slips;

/// <summary>Faults of one of three replicas with BGP, whose routing daemon keeps its sessions.</summary>
[Trait("Category", "Slips")]
public sealed class RoutedSlipTests
{
    /// <summary>Probes must have passed before their failure counts, and no request shows that they have.</summary>
    private static readonly TimeSpan TurnOfProbes = TimeSpan.FromSeconds(15);

    [RoutingFact]
    public Task PrivateNetwork_IsLostWithSources_TheOthersServe() => LosePrivateNetworkAsync(hasSources: true);

    [RoutingFact]
    public Task PrivateNetwork_IsLostWithoutSources_TheOthersServe() => LosePrivateNetworkAsync(hasSources: false);

    [RoutingFact]
    public Task DefaultRoute_IsLateWithSources_AllAddressesWait() => StartBeforeTheRouteAsync(hasSources: true);

    [RoutingFact]
    public Task DefaultRoute_IsLateWithoutSources_OneVersionWaits() => StartBeforeTheRouteAsync(hasSources: false);

    private static async Task StartBeforeTheRouteAsync(bool hasSources)
    {
        await using var site = new BgpSite($"late-route-{hasSources}", replicas: 3, nodeRack: 4);
        await StartAsync(site, hasSources);
        await WaitForAnswersAsync();
        await site.Replica(3).TerminateAsync();
        await WaitForPathsAsync(2, 2);

        await IpAsync(Topology.Replica(3), "-6 route delete default");
        site.StartReplica(3);
        await Eventually.HoldsAsync("health names the missing route", async () =>
            (await site.Api(1).GetAsync("/api/v1/status")).GetProperty("health").GetRawText()
            .Contains("this replica has no default route", StringComparison.Ordinal));
        await Eventually.HoldsAsync("/readyz says whether it serves", async () => await site.Api(3).IsReadyAsync() != hasSources);
        await WaitForPathsAsync(hasSources ? 2 : 3, 2);
        await WaitForAnswersAsync();

        await IpAsync(Topology.Replica(3), "-6 route add default via 2001:db8::1");
        await WaitForPathsAsync(3, 3);
        await WaitForAnswersAsync();
    }

    private static async Task LosePrivateNetworkAsync(bool hasSources)
    {
        await using var site = new BgpSite($"private-{hasSources}", replicas: 3, nodeRack: 4);
        await StartAsync(site, hasSources);
        await Task.Delay(TurnOfProbes);

        foreach (var (make, repair) in new[] { ("down", "up"), ("nomaster", "master rack2") })
        {
            await IpAsync(Router, $"link set lb-2-eth0 {make}");
            await WaitForPathsAsync(2, 2);
            await WaitForAnswersAsync();

            await IpAsync(Router, $"link set lb-2-eth0 {repair}");
            await WaitForPathsAsync(3, 3);
            await WaitForAnswersAsync();
        }
    }

    private static async Task StartAsync(BgpSite site, bool hasSources)
    {
        if (hasSources)
        {
            await RoutedRackTests.StartAsync(site, inSubnets: false);
            return;
        }

        await site.StartAsync(_ => Block("# /etc/gale-lb/lb.toml") + "[security]\nallowed_nodes = ['10.0.4.0/24', 'fd00:4::/64']\n");
        for (var replica = 1; replica <= 3; replica++)
        {
            await site.StartBirdAsync(replica, Bird());
        }

        await site.StartRouterAsync();
        await WaitForPathsAsync(3, 3);
        await WaitForAnswersAsync();
    }
}
