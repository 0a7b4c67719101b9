using GaleLb.E2E.Tests.Harness;
using static GaleLb.E2E.Tests.Harness.BgpSite;

namespace GaleLb.E2E.Tests.Routing;

/// <summary>What a router reaches at the service addresses by default.</summary>
public sealed class RoutedPortTests
{
    private const int BgpPort = 179;

    [RoutingFact]
    public async Task RoutingDaemon_OfAReplica_IsReachableOnlyAtItsOwnAddress()
    {
        await using var site = new BgpSite("ports", replicas: 1, nodeRack: 1);
        await site.StartAsync(_ => BgpPage.Block("# /etc/gale-lb/lb.toml"));
        await site.StartBirdAsync(1, BgpPage.Bird());
        await site.StartRouterAsync();
        await WaitForPathsAsync(1, 1);
        await WaitForAnswersAsync();

        (await ConnectAsync("203.0.113.2")).Should().Be("open");
        (await ConnectAsync("2001:db8::2")).Should().Be("open");
        (await ConnectAsync($"{Four.Address}")).Should().Be("refused");
        (await ConnectAsync($"{Six.Address}")).Should().Be("refused");
    }

    private static async Task<string> ConnectAsync(string address) => (await Command.SucceedAsync(
        "nsenter", $"--net={Topology.Client.Path}", "/usr/bin/python3", "-c", $"""
            import socket
            try: socket.create_connection(("{address}", {BgpPort}), 20); print("open")
            except ConnectionRefusedError: print("refused")
            """)).Trim();
}
