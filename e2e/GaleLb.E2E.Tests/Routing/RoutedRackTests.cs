using System.Net;
using GaleLb.E2E.Tests.Harness;
using static GaleLb.E2E.Tests.Harness.BgpPage;
using static GaleLb.E2E.Tests.Harness.BgpSite;

namespace GaleLb.E2E.Tests.Routing;

/// <summary>Three replicas in three racks, whose source addresses move by BGP.</summary>
[Trait("Category", "Routing")]
public sealed class RoutedRackTests
{
    /// <summary>The node is in the rack of the replica that fails.</summary>
    [RoutingFact]
    public async Task Sources_OutsideEverySubnet_ConnectionsOutliveAReplica()
    {
        await using var site = new BgpSite("racks", replicas: 3, nodeRack: 3);
        await StartAsync(site, inSubnets: false);
        await SurviveAsync(site);
    }

    [RoutingFact]
    public async Task Sources_InTheSubnetsOfRacks_ConnectionsOutliveAReplica()
    {
        await using var site = new BgpSite("subnets", replicas: 3, nodeRack: 4);
        await StartAsync(site, inSubnets: true);
        await SurviveAsync(site);
    }

    [RoutingFact]
    public async Task Sources_BesideANodeOrFilteredByTheRouter_AreNamed()
    {
        await using var site = new BgpSite("filter", replicas: 3, nodeRack: 2);
        await StartAsync(site, inSubnets: true, import: "where net !~ [10.0.0.0/16+]");
        await site.WaitForFindingAsync("source_address_cannot_move", "10.0.2.51");

        await site.Replica(3).TerminateAsync();

        await site.WaitForFindingAsync("source_blocked", "10.0.3.51");
    }

    [RoutingFact]
    public async Task Holder_CutOffWhileTheOwnerReturns_LeavesItTheRoute()
    {
        var source = IPAddress.Parse("10.0.255.3");
        await using var site = new BgpSite("cut-off", replicas: 3, nodeRack: 4);
        await StartAsync(site, inSubnets: false);
        await using var held = new HeldConnections(TimeSpan.FromMilliseconds(200));
        var names = await site.OpenCopiedAsync(held);
        await site.Replica(3).TerminateAsync();
        var holder = 0;
        await Eventually.HoldsAsync("another replica announces the address", async () => (holder = await AnnouncerAsync()) is 1 or 2);

        foreach (var other in Enumerable.Range(1, 3).Where(replica => replica != holder))
        {
            await IpAsync(Router, $"rule add from 10.0.{holder}.2 to 10.0.{other}.2 blackhole");
            await IpAsync(Router, $"rule add from 10.0.{other}.2 to 10.0.{holder}.2 blackhole");
        }

        site.StartReplica(3);

        await Eventually.HoldsAsync("only the owner announces the address", async () => await AnnouncerAsync() == 3);
        await WaitForPathsAsync(2, 2);
        await WaitForAnswersAsync();
        await held.ShouldContinueAsync(names);

        async Task<int> AnnouncerAsync()
        {
            var route = await IpAsync(Router, $"route show {source}");
            return Enumerable.Range(1, 3).Where(rack => route.Contains($"dev rack{rack}")).ToArray() is [var only] ? only : 0;
        }
    }

    internal static async Task StartAsync(BgpSite site, bool inSubnets, string import = "all")
    {
        var file = Block("# /etc/gale-lb/lb.toml") + Block("# In lb.toml: racks");
        for (var n = 1; inSubnets && n <= 3; n++)
        {
            file = Edit(file, ($"10.0.255.{n}", $"10.0.{n}.51"), ($"fd00:255::{n}", $"fd00:{n}::51"));
        }

        await site.StartAsync(_ => file);
        var bird = inSubnets ? Edit(Bird("racks"), ("10.0.255.0/24", "10.0.0.0/16"), ("fd00:255::/64", "fd00::/16")) : Bird("racks");
        for (var n = 1; n <= 3; n++)
        {
            await site.StartBirdAsync(n, Edit(bird, ("10.0.1.1", $"10.0.{n}.1"), ("fd00:1::1", $"fd00:{n}::1")));
        }

        await site.StartRouterAsync(import);
        await WaitForPathsAsync(3, 3);
    }

    private static async Task SurviveAsync(BgpSite site)
    {
        await using var held = new HeldConnections(TimeSpan.FromMilliseconds(200));
        var names = await site.OpenCopiedAsync(held);

        await PlugAsync(3, plugged: false, "eth0", "eth1");
        await ContinueAsync(paths: 2);
        await PlugAsync(3, plugged: true, "eth0", "eth1");
        await ContinueAsync(paths: 3);

        await BgpSite.GalectlAsync("cluster drain 10.0.3.2 --force");
        await ContinueAsync(paths: 2);
        await BgpSite.GalectlAsync("cluster undrain 10.0.3.2");
        await ContinueAsync(paths: 3);

        (await site.Replica(3).TerminateAsync()).Should().Be(0);
        await ContinueAsync(paths: 2);
        site.StartReplica(3);
        await ContinueAsync(paths: 3);

        site.Replica(3).Kill();
        site.StartReplica(3);
        await Eventually.HoldsAsync("it is ready again", site.Api(3).IsReadyAsync);
        await ContinueAsync(paths: 3);

        await WaitForAnswersAsync();
        await held.ShouldContinueAsync(names);

        async Task ContinueAsync(int paths)
        {
            await WaitForPathsAsync(paths, paths);
            await held.EachAnswersAsync();
        }
    }
}
