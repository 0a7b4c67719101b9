using GaleLb.E2E.Tests.Harness;
using static GaleLb.E2E.Tests.Harness.BgpPage;
using static GaleLb.E2E.Tests.Harness.BgpSite;

namespace GaleLb.E2E.Tests.Routing;

[Trait("Category", "Routing")]
public sealed class RoutedDrainTests
{
    private const string DropBgp =
        "table inet sessions { chain input { type filter hook input priority 0; tcp sport 179 drop; tcp dport 179 drop; }; }";

    [RoutingFact]
    public async Task Drain_TheOthersHaveNoBgpSession_WaitsUntilTheRouterHasAnotherPath()
    {
        await using var site = new BgpSite("drain", replicas: 3, nodeRack: 4);
        await site.StartAsync(_ => Block("# /etc/gale-lb/lb.toml") + "\n[security]\nallowed_nodes = ['10.0.0.0/16', 'fd00::/16']\n");
        await FilterAsync(2, DropBgp);
        await FilterAsync(3, DropBgp);
        await Task.WhenAll(Enumerable.Range(1, 3).Select(replica => site.StartBirdAsync(replica, Bird())));
        await site.StartRouterAsync();
        await WaitForPathsAsync(1, 1);
        await WaitForAnswersAsync();
        await Eventually.HoldsAsync("the successor is ready", site.Api(2).IsReadyAsync);

        Func<Task> early = () => BgpSite.GalectlAsync("cluster drain 10.0.1.2 --wait=10s");
        await early.Should().ThrowAsync<Exception>().WithMessage("*BGP sessions*");

        var drain = BgpSite.GalectlAsync("cluster drain 10.0.1.2 --wait=2m");
        await FilterAsync(2, "delete table inet sessions");
        await drain;

        (await IpAsync(Router, "route show table all")).Should().MatchRegex("via (203.0.113.3|2001:db8::3) ");
        await WaitForPathsAsync(1, 1);
        await WaitForAnswersAsync();
    }

    private static Task<string> FilterAsync(int replica, string rules) =>
        Command.SucceedAsync("nsenter", $"--net={Topology.Replica(replica).Path}", "nft", rules);
}
