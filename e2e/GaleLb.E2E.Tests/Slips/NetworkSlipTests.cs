using GaleLb.E2E.Tests.Harness;
using Xunit.Abstractions;

namespace GaleLb.E2E.Tests.Slips;

[CollectionDefinition(nameof(NetworkSlipFixture))]
public sealed class NetworkSlipFixture : SlipFixture, ICollectionFixture<NetworkSlipFixture>;

/// <summary>Slips in networks and firewalls.</summary>
[Collection(nameof(NetworkSlipFixture))]
[Trait("Category", "Slips")]
[Trait(ParallelTestFramework.Together, "")]
public sealed class NetworkSlipTests(NetworkSlipFixture fixture, ITestOutputHelper output) : SlipTests(fixture, output)
{
    private static readonly Slip[] Table =
    [
        // Firewalls of servers.
        new("sources-dropped", "", AdmitOnlyReplicas, "flush node", "source_blocked"),
        new("sources-dropped-ipv6", "family=6", AdmitOnlyReplicas, "flush node", "source_blocked"),
        new("sources-prohibited", "", "rule node input ip saddr $sources reject with icmpx admin-prohibited", "flush node",
            "source_blocked"),
        new("sources-reset", "", "rule node input ip saddr $sources reject with tcp reset", "flush node", "source_blocked"),
        new("only-check-port-open", "agent=none", "rule node input tcp dport 8080 drop", "flush node", "node_unreached"),
        new("only-tcp-open", "protocol=udp other=1", "rule node input udp dport 8080 drop", "flush node",
            "node_silent", Reporter.Holder),
        new("udp-sources-dropped", "protocol=udp keys='--check type=udp --check send=a --check expect=a'",
            "rule node input udp dport 8080 ip saddr != $replicas drop", "flush node", "node_silent", Reporter.Holder),
        new("l2-only-private-clients", "mode=l2", "rule node input ip saddr != 10.98.2.0/24 drop", "flush node",
            "client_silent", Reporter.Holder),
        new("l2-only-outside-clients", "mode=l2", "rule node input ip daddr $vip ip saddr != $clients drop", "flush node"),
        new("icmp-dropped", "mode=l3 agent=l3", "rule node input ip protocol icmp drop", "flush node"),
        new("low-source-ports-dropped", "", "rule node input tcp sport 0-1023 drop", "flush node"),
        new("stateful-firewall", "", "rule node input ct state invalid drop; rule node output ct state invalid drop", "flush node"),

        // Routers.
        new("ipip-dropped", "mode=l3 agent=l3 far=1", "rule router forward ip protocol 4 drop", "flush router", "tunnel_silent"),
        new("ipip-dropped-ipv6", "mode=l3 agent=l3 far=1 family=6", "rule router forward ip6 nexthdr 41 drop", "flush router",
            "tunnel_silent"),
        new("l3-small-mtu", "mode=l3 agent=l3 far=1", "on router ip link set rack mtu 1400",
            "on_replicas ip route change $rack via $gateway mtu 1400", "mtu_too_small"),
        new("l4-small-mtu", "far=1", "on router ip link set rack mtu 1400", "on router ip link set rack mtu 1500"),
        new("l4-mtu-black-hole", "", "drop_frames_above 1400", "on node nft delete table netdev cable", "mtu_too_small"),
        new("l2-mtu-black-hole", "mode=l2", "drop_frames_above 1400", "on node nft delete table netdev cable", "mtu_too_small"),
        new("l2-answers-dropped", "mode=l2", "on router sysctl -w net.ipv4.conf.priv.rp_filter=1",
            "on router sysctl -w net.ipv4.conf.priv.rp_filter=0", "client_silent", Reporter.Holder),
        new("l3-answers-dropped-ipv6", "mode=l3 agent=l3 family=6", "rule router forward oifname out drop", "flush router",
            "client_silent", Reporter.Holder),
        new("l4-answers-dropped", "", "rule router forward oifname out drop", "flush router", "client_silent", Reporter.Holder)
            { NamesNode = false },

        // Routes and addresses.
        new("route-on-private-side", "", "on_replicas ip route replace $clients via $gateway",
            "on_replicas ip route replace $clients via $uplink"),
        new("route-on-private-side-ipv6", "family=6", "on_replicas ip route replace $clients via $gateway",
            "on_replicas ip route replace $clients via $uplink"),
        new("no-route-ipv6", "family=6", "on_replicas ip route delete $clients", "on_replicas ip route add $clients via $uplink",
            "no_route_to_client", Reporter.Holder) { NamesNode = false },
        new("wrong-gateway", "", "on_replicas ip route replace $clients via 10.98.1.253",
            "on_replicas ip route replace $clients via $uplink", "no_route_to_client", Reporter.Holder) { NamesNode = false },
        new("container-network-hides-sources", "", "dummy node docker0 10.98.2.49/28", "on node ip link delete docker0", "source_blocked"),
        new("l2-no-default-route", "mode=l2", "on node ip route delete default", "on node ip route add default via $gateway",
            "client_silent", Reporter.Holder),
        new("l2-strict-reverse-path", "mode=l2", "behind_router node eth1 96 rack; on node sysctl -w net.ipv4.conf.eth0.rp_filter=1",
            "on node sysctl -w net.ipv4.conf.eth0.rp_filter=2", "client_silent", Reporter.Holder),
        new("address-in-use", "", "on router ip address add $vip dev pub", "on router ip address delete $vip/32 dev pub")
            { Warning = "also answers for" },
    ];

    public static TheoryData<string> Names => [.. Table.Select(slip => slip.Name)];

    [RootTheory]
    [MemberData(nameof(Names))]
    public Task Slip_WhileClientsCome_IsNamedOrHarmless(string name) => TryAsync(Table.Single(slip => slip.Name == name));
}
