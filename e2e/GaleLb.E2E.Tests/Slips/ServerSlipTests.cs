using GaleLb.E2E.Tests.Harness;
using Xunit.Abstractions;

namespace GaleLb.E2E.Tests.Slips;

[CollectionDefinition(nameof(ServerSlipFixture))]
public sealed class ServerSlipFixture : SlipFixture, ICollectionFixture<ServerSlipFixture>;

/// <summary>Slips on servers and in definitions.</summary>
[Collection(nameof(ServerSlipFixture))]
[Trait("Category", "Slips")]
[Trait(ParallelTestFramework.Together, "")]
public sealed class ServerSlipTests(ServerSlipFixture fixture, ITestOutputHelper output) : SlipTests(fixture, output)
{
    private const string Question = "protocol=udp keys='--check type=udp --check send=a --check expect=a'";

    private static readonly Slip[] Table =
    [
        // The setup of nodes.
        new("l2-no-address", "mode=l2", "on node ip address delete $vip/32 dev lo", "on node ip address add $vip dev lo",
            "service_address_silent"),
        new("l2-no-address-ipv6", "mode=l2 family=6", "on node ip address delete $vip/128 dev lo", "on node ip address add $vip dev lo",
            "service_address_silent"),
        new("l2-no-mode", "mode=l2 agent=l2", "start_agent node none", "start_agent node l2", "node_unprepared", Reporter.AnyReplica)
            { Also = ["service_address_silent"] },
        new("l3-wrong-mode", "mode=l3 agent=l3", "start_agent node l2", "start_agent node l3", "node_unprepared", Reporter.AnyReplica)
            { Also = ["tunnel_silent"] },

        // Servers.
        new("l2-udp-wrong-address", $"mode=l2 agent=l2 {Question}", "serve_udp node $any", "serve_udp node $node_ip $vip",
            "wrong_answer_address", Reporter.Cluster),
        new("l4-udp-wrong-address", "protocol=udp other=1",
            "dummy node second 10.96.$number.9/32; on node ip route replace 10.98.2.0/24 dev eth0 src 10.96.$number.9; serve_udp node $any",
            "serve_udp node $node_ip", "node_silent", Reporter.Holder) { Also = ["port_closed"] }, // while the server restarts
        new("listens-on-loopback", "agent=none", "serve node 127.0.0.1", "serve node $any", "port_closed"),
        new("udp-listens-on-loopback", "protocol=udp", "serve_udp node 127.0.0.1", "serve_udp node $node_ip")
            { Warning = "Connection refused", Also = ["port_closed"] },
        new("listens-only-on-ipv4", "agent=none family=6", "serve node 0.0.0.0", "serve node $any", "port_closed"),
        new("l2-listens-on-own-address", "mode=l2", "serve node $node_ip", "serve node $any", "port_closed"),

        // Definitions.
        new("no-ipv6-node", "family=6", "on node ip address add 10.98.2.$((100 + number))/24 dev eth0; serve node 0.0.0.0; "
            + "ctl node add $service-node 10.98.2.$((100 + number)) --service $service --force",
            "serve node $any; ctl node add $service-node $node_ip --service $service --force", "family_without_node", Reporter.Cluster)
            { NamesNode = false },
        new("address-of-other-interface", "", "change --address 10.98.2.40", "change --address $vip", "address_on_other_interface")
            { NamesNode = false, Address = "10.98.2.40" },
        new("wrong-target-port", "keys='--check port=8080'", "change --target-port 8008 --force", "change --target-port 8080",
            "port_closed"),
        new("l3-without-tunnel", "mode=l2", "change --forwarding l3", "change --forwarding l2", "tunnel_silent"),
        new("l2-behind-router", "mode=l3 agent=l3 far=1", "change --forwarding l2", "change --forwarding l3") { Warning = "router 10." },
        new("misspelled-node", "", "change --node wbe-1 --force", "change --node all") { Warning = "there is no such node" },
    ];

    public static TheoryData<string> Names => [.. Table.Select(slip => slip.Name)];

    [RootTheory]
    [MemberData(nameof(Names))]
    public Task Slip_WhileClientsCome_IsNamedOrHarmless(string name) => TryAsync(Table.Single(slip => slip.Name == name));
}
