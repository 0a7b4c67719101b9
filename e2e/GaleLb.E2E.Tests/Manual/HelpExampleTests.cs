using System.Net;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Manual;

/// <summary>A cluster with a key and moving addresses, which its one test takes apart.</summary>
public class HelpExampleFixture : ClusterFixture
{
    protected override string[] Settings => ["GALE_FAILOVER=arp", "GALE_MOVING_SOURCES=true"];

    protected override ClusterShape Shape => ClusterShape.Plain with { HasPriority = true, NodeServices = "default web" };
}

public sealed class HelpExampleTests(HelpExampleFixture fixture) : HelpExamples(fixture), IClassFixture<HelpExampleFixture>
{
    [RootFact]
    [Trait("Category", "Long")]
    public Task Examples_OnAClusterWithAKey_Succeed() => ObserveAsync(async () =>
        await ShouldSucceedAsync(Repository.Binary("galectl"), await File.ReadAllLinesAsync(Path.Combine(Repository.Root, Source))));
}

/// <summary>Base of tests that run each example of galectl --help in a shell on the first of three replicas.</summary>
public abstract class HelpExamples(HelpExampleFixture fixture) : ClusterTests(fixture)
{
    protected const string Source = "src/GaleLb.Cli/Commands/examples.txt";

    private const string Pool = "\n[[pools]]\nname = \"public\"\naddresses = [\"10.98.1.128/28\"]\n";

    /// <summary>The addresses and files of the test, for those of the examples.</summary>
    private static readonly (string Example, string Here)[] Places =
    [
        ("10.0.0.11", "10.98.2.14"), ("10.0.0.4", "10.0.0.3"), ("10.0.0.", "10.98.2."), ("203.0.113.10", "10.98.1.60"),
        ("/etc/haproxy/", ""), ("/var/lib/gale-lb", "lb-1/data"), ("key create", "key create new.key"), ("key show", "key show new.key"),
        (" --api", " --token-file reader.token --api"), ("galectl report", "galectl report --token-file reader.token"),
        ("bind prod", "bind shop"), ("key upgrade", "key upgrade new.key"), ("web-2 web-3", "node-2 node-3"),
    ];

    /// <summary>These examples create what others name.</summary>
    private static readonly string[] First = ["health", "services add", "node add"];

    /// <summary>These examples need stopped or empty replicas.</summary>
    private static readonly string[] Last = ["cluster replace", "replay", "cluster remove", "cluster add", "cluster recover", "restore"];

    protected async Task ShouldSucceedAsync(string galectl, IReadOnlyList<string> examples)
    {
        await WriteFilesAsync();
        // Health exits with 0 only with the package's setting, and with servers for the IPv6 addresses.
        foreach (var replica in Cluster.AllReplicas)
            await Topology.Replica(replica).SetAsync("net.ipv4.conf.all.arp_announce", "2");
        using Daemon one = StartServer(1, "fd98:2::11"), two = StartServer(2, "fd98:2::12"), three = StartServer(3, "fd98:2::13");
        using var added = StartServer(4, "10.98.2.14");
        await Cluster.WaitForServerAsync(4, new IPEndPoint(Topology.NodeAddress(4), Topology.ClientsPort));
        string[] first = [.. First.SelectMany(Of)], last = [.. Last.SelectMany(Of)];

        List<string> failures = [];
        foreach (var example in first.Concat(examples.Except(first).Except(last)).Concat(last))
        {
            await PrepareAsync(example);
            if (await FindFailureAsync(galectl, example) is { } failure)
                failures.Add($"{example}: {failure}");
        }

        string.Join('\n', failures).Should().BeEmpty();

        IEnumerable<string> Of(string command) => examples.Where(line => line.StartsWith($"galectl {command}", StringComparison.Ordinal));
    }

    private Daemon StartServer(int node, string address) =>
        Daemon.Start(Topology.Node(node), PathOf($"web-{node}.log"), Repository.Script("servers/http_node.py"), "web", address, "8080");

    private async Task WriteFilesAsync()
    {
        File.Copy(await Cluster.Key.TokenFileAsync("reader"), PathOf("reader.token"));
        await File.WriteAllTextAsync(PathOf("lb.toml"), await File.ReadAllTextAsync(PathOf("lb-1/lb.toml")) + Pool);
        await File.WriteAllTextAsync(PathOf("shop.toml"), "[[services]]\nname = \"shop\"\naddresses = [\"10.98.1.61\"]\nport = 8080\n");
        await File.WriteAllTextAsync(PathOf("haproxy.cfg"), "listen web\n mode tcp\n bind 10.98.1.62:80\n server a 10.98.2.14:80 check\n");
    }

    private async Task PrepareAsync(string example)
    {
        switch (example.Split(' '))
        {
            case [_, "cluster", "replace", ..]:
                await Cluster.Replica(3).TerminateAsync();
                await Command.SucceedAsync("cp", "-a", PathOf("lb-3/data"), PathOf("copy-of-data"));
                await StartEmptyAsync(3);
                break;
            case [_, "cluster", "add", ..]:
                await StartEmptyAsync(3);
                break;
            case [_, "cluster", "recover"]:
                await StopAsync(2, 3);
                break;
            case [_, "restore", _, "--wait" or "--keep-addresses"]:
                await StartEmptyAsync(1, 2, 3);
                break;
        }
    }

    private Task<int[]> StopAsync(params int[] replicas) =>
        Task.WhenAll(replicas.Select(Cluster.Replica).Where(daemon => daemon.IsRunning).Select(daemon => daemon.TerminateAsync()));

    private async Task StartEmptyAsync(params int[] replicas)
    {
        await StopAsync(replicas);
        foreach (var replica in replicas)
        {
            Directory.Delete(PathOf($"lb-{replica}/data"), recursive: true);
            Cluster.StartReplica(replica);
        }
    }

    /// <summary>Waits until an example is accepted, because the one before may have begun an election or a health check.</summary>
    private async Task<string?> FindFailureAsync(string galectl, string example)
    {
        const int stoppedByTimeout = 124;
        var line = Places.Aggregate(example, (text, place) => text.Replace(place.Example, place.Here, StringComparison.Ordinal));
        var isEndless = example.Split(' ').Any(word => word is "top" or "--follow");
        var script = $"cd \"$1\" && echo yes | timeout {(isEndless ? 3 : 60)} \"$0\" {line["galectl ".Length..]}";
        var outcome = "";
        try
        {
            await Eventually.HoldsAsync("it succeeds", Eventually.Patience, async () =>
            {
                var result = await Command.InAsync(Topology.Replica(1), "sh", "-c", script, galectl, Cluster.Directory);
                outcome = result.ToString();
                return result.ExitCode == (isEndless ? stoppedByTimeout : 0);
            });
            return null;
        }
        catch (TimeoutException)
        {
            return outcome;
        }
    }

    protected string PathOf(string name) => Path.Combine(Cluster.Directory, name);
}
