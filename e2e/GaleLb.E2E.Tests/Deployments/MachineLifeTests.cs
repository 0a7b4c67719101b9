using System.Net.Sockets;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Deployments;

/// <summary>Takes the README's cluster through the life of its machines, under load.</summary>
[Trait("Category", "Long")]
public sealed class MachineLifeTests
{
    /// <summary>A check with interval = "10s" and fall = 3 has failed after this time.</summary>
    private static readonly TimeSpan SlowCheck = TimeSpan.FromSeconds(30);

    /// <summary>The default checks_timeout.</summary>
    private static readonly TimeSpan ChecksTimeout = TimeSpan.FromSeconds(5);

    [RootFact]
    public async Task Cluster_CrashDeploymentShrinkingAndReplacement_OnlyConnectionsToDeadServersFail()
    {
        await using var cluster = new ReadmeCluster("life", new(ProtocolType.Tcp));
        NodeMachine[] machines =
        [
            .. await cluster.StartAsync(nodes: 4),
            await cluster.BootAsync("web-5", 15, "health_check.interval = \"10s\"", "health_check.fall = 3"),
        ];

        await CrashAsync(cluster, machines[4], machines[..4]);
        await cluster.Clients.UnnoticedAsync(Names(machines), () => DeploymentScript.SucceedAsync(machines));
        await LoseAsync(cluster, machines[1..], machines[..1], () => Task.WhenAll(machines[1..].Select(one => one.VanishAsync())));
        await cluster.Clients.UnnoticedAsync(["web-6", "web-7"], () => ReplaceAsync(cluster, machines[0], machines[1..]));

        await cluster.WaitForHealthAsync();
        (await cluster.NodesAsync()).Select(node => node.Name).Should().NotIntersectWith(Names(machines[1..]));
        (await cluster.Api.EventsAsync()).Select(one => one.Kind).Should().Contain("node_down").And.NotContain("node_blacklisted");
    }

    [RootFact]
    public async Task Nodes_ServersOfFourCrashWhileHeartbeatsContinue_NoneCountsAsHealthyAgain()
    {
        await using var cluster = new ReadmeCluster("crashed", new(ProtocolType.Tcp));
        var living = await cluster.StartAsync(nodes: 1);
        List<NodeMachine> dying = [];
        for (var number = 2; number <= 5; number++)
        {
            dying.Add(await cluster.BootAsync($"web-{number}", 10 + number, "health_check.interval = \"10s\"", "health_check.fall = 3"));
        }

        await cluster.Clients.UnnoticedAsync(Names([.. living, .. dying]), () => Task.CompletedTask);
        await LoseAsync(cluster, [.. dying], living, () => Task.WhenAll(dying.Select(machine => Task.Run(machine.KillServer))));

        (await cluster.Api.EventsAsync()).Select(one => one.Kind).Should().NotContain("node_suspect_cleared");
        (await cluster.NodesAsync()).Select(node => node.Fails).Should().Equal(0, 1, 1, 1, 1);
    }

    [RootFact]
    public async Task UdpNodes_ProcessesOfFourDieOnRunningMachines_AllFourLeave()
    {
        await using var cluster = new ReadmeCluster("udp-killed", new(ProtocolType.Udp));
        var machines = await cluster.StartAsync(nodes: 5);

        await LoseAsync(cluster, machines[1..], machines[..1], () => Task.WhenAll(machines[1..].Select(m => Task.Run(m.KillProcesses))));
    }

    [RootTheory]
    [InlineData(ProtocolType.Udp)]
    [InlineData(ProtocolType.Tcp)]
    public async Task Nodes_OnlyTheHeartbeatsOfFourAreBlocked_SuspectsStayAndServe(ProtocolType protocol)
    {
        await using var cluster = new ReadmeCluster($"blocked-{protocol}", new(protocol));
        var machines = await cluster.StartAsync(nodes: 5);

        var answers = await cluster.Clients.DuringAsync(async () =>
        {
            await Task.WhenAll(machines[1..].Select(machine => machine.BlockHeartbeatsAsync()));
            await Task.Delay(5 * ChecksTimeout);
        });

        answers.Where(answer => answer.Failure is not null).Should().BeEmpty();
        string[] suspects = [.. (await cluster.NodesAsync()).Where(node => node.IsSuspect).Select(node => node.Name)];
        suspects.Should().HaveCount(2, "max_eject_share lets two of five nodes leave");
        await cluster.Clients.UnnoticedAsync(["web-1", .. suspects], async () =>
            (await cluster.TryGalectlAsync("node drain web-1")).Errors.Should().Contain("--force", "only suspects would remain"));
    }

    [RootTheory]
    [InlineData("l2", ProtocolType.Tcp, false, true)]
    [InlineData("l3", ProtocolType.Tcp, true, false)]
    [InlineData("l4", ProtocolType.Tcp, false, false)]
    [InlineData("l4", ProtocolType.Udp, true, true)]
    public async Task Suspects_WithOtherFeatures_ServeUntilTheirMachinesVanish(
        string forwarding, ProtocolType protocol, bool isIPv6, bool hasWitness)
    {
        ClusterVariant variant = new(protocol) { Forwarding = forwarding, IsIPv6 = isIPv6, HasWitness = hasWitness };
        await using var cluster = new ReadmeCluster($"suspects-{forwarding}-{protocol}", variant);
        var machines = await cluster.StartAsync(nodes: 5);
        await Task.WhenAll(machines[1..].Select(machine => machine.BlockHeartbeatsAsync()));

        // No clients run yet, so only the probes keep the suspects.
        await Task.Delay(4 * ChecksTimeout);

        string[] suspects = [.. (await cluster.NodesAsync()).Where(node => node.IsSuspect).Select(node => node.Name)];
        suspects.Should().HaveCount(2);
        await cluster.Clients.UnnoticedAsync(["web-1", .. suspects], () => Task.CompletedTask);
        await LoseAsync(cluster, machines[1..], machines[..1], () => Task.WhenAll(machines[1..].Select(one => one.VanishAsync())));
    }

    private static string[] Names(IEnumerable<NodeMachine> machines) => [.. machines.Select(machine => machine.Name)];

    /// <summary>Each crash counts as one failure, whether further checks fail after the node has left or not.</summary>
    private static async Task CrashAsync(ReadmeCluster cluster, NodeMachine crashing, NodeMachine[] others)
    {
        foreach (var (fails, outage) in new[] { (1, SlowCheck), (2, TimeSpan.Zero) })
        {
            await LoseAsync(cluster, [crashing], others, () => Task.Run(crashing.KillServer));
            await cluster.Clients.UnnoticedAsync(Names([crashing, .. others]), async () =>
            {
                await Task.Delay(outage);
                (await cluster.StatusAsync(crashing)).State.Should().Be("down");
                await crashing.StartServerAsync();
                await cluster.WaitForAsync("routable", crashing);
            });
            (await cluster.StatusAsync(crashing)).Fails.Should().Be(fails);
        }
    }

    /// <summary>
    /// Lets nodes die. Requests may fail only until these have left. The living nodes must stay in the ring and finish their downloads.
    /// </summary>
    private static async Task LoseAsync(ReadmeCluster cluster, NodeMachine[] dying, NodeMachine[] living, Func<Task> kill)
    {
        var before = await Task.WhenAll(living.Select(cluster.StatusAsync));

        var answers = await cluster.Clients.EndingWithAsync(Names(living), async () =>
        {
            await kill();
            await cluster.WaitForAsync("down", dying);
        });

        answers.Where(answer => answer.Failure is not null).Select(answer => answer.Node).Should().NotIntersectWith(Names(living));
        (await Task.WhenAll(living.Select(cluster.StatusAsync))).Should().Equal(before);
    }

    /// <summary>One new machine gets the address of a dead one, and another that of the machine that stops in order.</summary>
    private static async Task ReplaceAsync(ReadmeCluster cluster, NodeMachine last, NodeMachine[] dead)
    {
        // Linux ignores the ARP broadcast of a new machine for this long after each change of its entry. The default is a second.
        foreach (var replica in ReadmeCluster.Replicas)
        {
            (await Command.InAsync(Topology.Replica(replica), "sysctl", "-w", "net.ipv4.neigh.eth0.locktime=6000")).ExitCode.Should().Be(0);
        }

        foreach (var machine in dead)
        {
            await cluster.GalectlAsync($"node remove {machine.Name}");
        }

        await cluster.BootAsync("web-6", 12);
        await cluster.GalectlAsync($"node drain {last.Name} --until-empty 2m");
        await last.StopAgentAsync();
        await last.VanishAsync();
        await cluster.BootAsync("web-7", 11);
    }
}
