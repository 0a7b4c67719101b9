using GaleLb.E2E.Tests.Harness;
using static GaleLb.E2E.Tests.Harness.BgpPage;
using static GaleLb.E2E.Tests.Harness.BgpSite;

namespace GaleLb.E2E.Tests.Routing;

/// <summary>Runs the files of docs/operations/bgp.md with both IP versions. <see cref="RoutedRackTests"/> has those for racks.</summary>
public sealed class RoutedPageTests
{
    private static string Balancer => Block("# /etc/gale-lb/lb.toml");

    private static string WithTwoUplinks => Edit(Balancer, ("net_interface_public = \"eth1\"", Block("# In lb.toml: two uplinks")));

    private static string Anycast =>
        Balancer + Edit(Block("# In lb.toml: a service in several sites"), ("10s", "1s"), ("30s", "1s"))
        + "check = { interval = '500ms', timeout = '500ms' }\n";

    [RoutingFact]
    public async Task Service_LosesTheServerOfOneVersion_NoRouteLeadsToThatAddress()
    {
        await using var site = new BgpSite("sites", replicas: 1, nodeRack: 1);
        await site.StartAsync(
            _ => Anycast + "[data_plane]\nsource_addresses = ['10.0.1.51', 'fd00:1::51']\nannounce_source_addresses = true\n");
        await site.StartBirdAsync(1, Bird());
        await site.StartRouterAsync();
        await WaitForPathsAsync(1, 1);
        (await IpAsync(Topology.Replica(1), "address show dev lo")).Should().NotContainAny("10.0.1.51", "fd00:1::51");

        site.Server(Six).Kill();
        await WaitForPathsAsync(1, 0);
        await site.WaitForFindingAsync("address_withdrawn", $"{Six.Address}");

        site.StartServer(Six);
        await WaitForPathsAsync(1, 1);
        await WaitForAnswersAsync();
    }

    [Trait("Category", "Routing")]
    [RoutingTheory]
    [InlineData(8)]
    [InlineData(10)]
    public async Task Frr_OnTheRouterAndOneReplica_FollowsTheAddresses(int version)
    {
        await using var site = new BgpSite($"frr{version}", replicas: 3, nodeRack: 4);
        await site.StartAsync(_ => Anycast + "[security]\nallowed_nodes = ['10.0.4.0/24', 'fd00:4::/64']\n");
        var router = await site.StartFrrAsync(version, Router, Block("! /etc/frr/frr.conf of a router"));
        var replica = await site.StartFrrAsync(version, Topology.Replica(1), Block("! /etc/frr/frr.conf of a replica"));
        await site.StartBirdAsync(2, Bird());
        await site.StartBirdAsync(3, Bird());
        await WaitForPathsAsync(3, 3);
        await WaitForAnswersAsync();
        await WaitForBfdAsync(version, router, sessions: 6);
        await WaitForBfdAsync(version, replica, sessions: 2);

        site.Server(Four).Kill();
        site.Server(Six).Kill();
        await WaitForPathsAsync(0, 0);

        // The decision outlasts all processes, although the node is back.
        await BgpSite.GalectlAsync("services set web --announce-after 1h");
        site.StartServer(Four);
        site.StartServer(Six);
        Daemon.KillTogether(site.Replica(1), site.Replica(2), site.Replica(3));
        Array.ForEach([1, 2, 3], site.StartReplica);
        await Eventually.HoldsAsync("the node is back", async () =>
            await site.Api(1).IsReadyAsync() && (await site.Api(1).StatusAsync()).Routable == 1);
        await site.WaitForFindingAsync("address_withdrawn", $"{Four.Address}");
        (await PathsAsync(Four.Address)).Should().Be(0);

        await BgpSite.GalectlAsync("services set web --withdraw-after default");
        await WaitForPathsAsync(3, 3);
        await WaitForAnswersAsync();
    }

    [Trait("Category", "Routing")]
    [RoutingTheory]
    [InlineData(8)]
    [InlineData(10)]
    public async Task UnnumberedUplinks_FailInTurn_OpenConnectionsContinue(int version)
    {
        await using var site = new BgpSite($"unnumbered{version}", replicas: 1, nodeRack: 1) { IsUnnumbered = true };
        await site.StartAsync(_ => WithTwoUplinks);
        await site.StartFrrAsync(version, Topology.Replica(1), Block("! /etc/frr/frr.conf with unnumbered uplinks"));
        // FRR 8 does not put a next hop back into the kernel's group when its link returns.
        await site.StartFrrAsync(version, Router, """
            no zebra nexthop kernel enable
            router bgp 65000
             bgp router-id 192.0.2.1
             no bgp ebgp-requires-policy
             neighbor replicas peer-group
             neighbor replicas remote-as 65001
             neighbor replicas bfd
             neighbor replicas timers connect 1
             neighbor lb-1-eth1 interface peer-group replicas
             neighbor lb-1-eth2 interface peer-group replicas
             address-family ipv4 unicast
              neighbor replicas default-originate
             exit-address-family
             address-family ipv6 unicast
              neighbor replicas activate
              neighbor replicas default-originate
             exit-address-family

            """);

        await FailUplinksInTurnAsync(site);

        (await IpAsync(Topology.Replica(1), "route get 192.0.2.100")).Should().Contain("src 10.0.1.2 ");
    }

    [Trait("Category", "Routing")]
    [RoutingFact]
    public async Task Uplinks_FailInTurn_OpenConnectionsContinue()
    {
        await using var site = new BgpSite("uplinks", replicas: 1, nodeRack: 1);
        await site.StartAsync(_ => WithTwoUplinks);
        await IpAsync(Topology.Replica(1), "-4 route delete default");
        await IpAsync(Topology.Replica(1), "-6 route delete default");
        await site.StartBirdAsync(1, Bird("two uplinks"));
        await site.StartRouterAsync();

        await FailUplinksInTurnAsync(site);
    }

    private static async Task FailUplinksInTurnAsync(BgpSite site)
    {
        await WaitForPathsAsync(2, 2);
        await using var held = new HeldConnections(TimeSpan.FromMilliseconds(200));
        var names = await site.OpenCopiedAsync(held);

        foreach (var uplink in new[] { "eth1", "eth2" })
        {
            await PlugAsync(1, plugged: false, uplink);
            await WaitForPathsAsync(1, 1);
            await held.EachAnswersAsync();
            await PlugAsync(1, plugged: true, uplink);
            await WaitForPathsAsync(2, 2);
        }

        await held.ShouldContinueAsync(names);
    }

    private static Task<TimeSpan> WaitForBfdAsync(int version, Daemon frr, int sessions) => Eventually.HoldsAsync("BFD is up", async () =>
    {
        var shown = await Command.SucceedAsync(
            "nsenter", $"--target={frr.Id}", "--mount", "--net", Repository.Script("bgp/frr.sh"), $"{version}", "ask",
            "show bfd peers brief");
        return shown.Split().Count(word => word == "up") == sessions;
    });
}
