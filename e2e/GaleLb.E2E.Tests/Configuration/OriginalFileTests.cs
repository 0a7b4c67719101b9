using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Configuration;

/// <summary>Runs the project's original sample files without changes, on machines with their addresses and interfaces.</summary>
public sealed class OriginalFileTests
{
    private const string Private = "192.168.1", Node = "node", Client = "client";
    private static readonly int[] Replicas = [2, 3, 4];

    /// <summary>The files name no directories, so each replica gets empty ones of its own at the default paths.</summary>
    private const string WithOwnDirectories =
        "mount -t tmpfs -o mode=755 none /var/lib; mount -t tmpfs -o mode=755 none /run; mount -t bpf bpf /sys/fs/bpf; exec \"$@\"";

    [RootTheory]
    [InlineData("lb-000.toml", "wlo1", "wlo1", Private)]
    [InlineData("lb-001.toml", "eth0", "eth1", "203.0.113")]
    public async Task Files_WithoutChanges_ServeAClientThroughEachReplica(string file, string inner, string outer, string outerNetwork)
    {
        await using var machines = new PageMachines($"original-{file}");
        await NetworkAsync();
        var outerBridge = inner == outer ? "br0" : "br1";
        await NetworkAsync(Node, $"{Private}.10");
        await NetworkAsync(Client, $"{outerNetwork}.100", "eth0", outerBridge);
        machines.Start(Node, "server", Repository.Script("servers/http_node.py"), Node, "0.0.0.0", "8080");
        machines.Start(Node, "gale-node", Repository.Binary("gale-node"), "--config", Sample("node.toml"));
        foreach (var number in Replicas)
        {
            await NetworkAsync($"lb-{number}", $"{Private}.{number}", inner);
            if (inner != outer)
            {
                await NetworkAsync($"lb-{number}", $"{outerNetwork}.{number}", outer, outerBridge);
            }

            machines.Start(
                $"lb-{number}", "gale-lb", "unshare", "--mount", "--propagation", "private", "sh", "-ec", WithOwnDirectories, "sh",
                Repository.Binary("gale-lb"), "--config", Sample(file));
        }

        foreach (var number in Replicas)
        {
            await machines.RunAsync($"lb-{number}", $"galectl nodes | grep -w routable # → {Private}.10");
            await machines.RunAsync(Client, $"curl -fsS -m 2 http://{outerNetwork}.{number}:8080/ # → {Node}");
        }

        (await machines.RunAsync(Node, "journalctl -u gale-node")).Should()
            .Match($"*warning: this node uses {Private}.?:7070, but load_balancer.addresses names port 8082*");
    }

    private static string Sample(string name) => Path.Combine(Repository.Root, "tests", "GaleLb.Configuration.Tests", "Samples", name);

    private static Task<string> NetworkAsync(params string[] machine) =>
        Command.SucceedAsync(Repository.Script("topology/flat-network.sh"), [Topology.Prefix, .. machine]);
}
