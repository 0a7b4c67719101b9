using System.Net.Sockets;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Deployments;

/// <summary>A firewall rule blocks the heartbeats of both nodes of the README's cluster, while their servers work.</summary>
[Trait("Category", "Long")]
public sealed class SilentPairTests
{
    /// <summary>Both nodes would have left after twice the default checks_timeout.</summary>
    private static readonly TimeSpan Silence = TimeSpan.FromSeconds(20);

    [RootTheory]
    [InlineData(ProtocolType.Tcp)]
    [InlineData(ProtocolType.Udp)]
    public async Task Pair_OnlyTheHeartbeatsAreBlocked_ServesUntilItsServersDie(ProtocolType protocol)
    {
        await using var cluster = new ReadmeCluster($"pair-{protocol}", new(protocol));
        var machines = await cluster.StartAsync(nodes: 2);
        await Task.WhenAll(machines.Select(machine => machine.BlockHeartbeatsAsync()));

        // No clients run yet, so only the probes keep the nodes.
        await Task.Delay(Silence);

        (await cluster.NodesAsync()).Should().HaveCount(2).And.OnlyContain(node => node.State == "routable" && node.IsSuspect);
        await cluster.Clients.UnnoticedAsync(["web-1", "web-2"], () => Task.CompletedTask);

        machines[0].KillServer();
        await cluster.WaitForAsync("down", machines[0]);
        await cluster.Clients.UnnoticedAsync(["web-2"], () => Task.CompletedTask);

        await machines[1].VanishAsync();
        await cluster.WaitForAsync("down", machines[1]);
    }
}
