using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Configuration;

/// <summary>Each replica has its own host name, hosts file and resolver. The first one is called db1.</summary>
public sealed class HostNameTests : BareReplicaTests
{
    private const int NameServer = 4;
    private const string OwnName = "127.0.1.1 db1";

    /// <summary>Takes the directory with the files, the host name and the command. nscd would answer from the machine's files.</summary>
    private const string Isolate = """
        for file in hosts resolv.conf nsswitch.conf; do mount --bind "$0/$file" "/etc/$file"; done
        [ ! -d /run/nscd ] || mount -t tmpfs tmpfs /run/nscd
        hostname "$1"
        shift
        exec "$@"
        """;

    private static string Scratch => Path.Combine(Lane.Directory, nameof(HostNameTests));

    [RootFact]
    public async Task Host_LoopbackOnItsOwnMachineAndUnknownToTheWitness_GetsTheAddressThatTheOtherBalancerFinds()
    {
        string[] hosts = [OwnName, $"{Topology.PrivateAddress(1)} db1", ""];
        foreach (var replica in Cluster.AllReplicas)
        {
            await StartAsync(replica, hosts[replica - 1], "GALE_WITNESS=3", "GALE_SHARED_MACHINES=true");
        }

        await Eventually.HoldsAsync("the node is defined", async () =>
            (await WeightedAsync(2)).SequenceEqual([$"db-{Topology.PrivateAddress(1)}"]));
        await Eventually.HoldsAsync("a replica warns", async () => (await WarningsAsync([.. Cluster.AllReplicas]))
            .Any(text => text.Contains($"db1 is 127.0.1.1 at {BareReplicas.Address(1)}; loopback addresses are left out")));
    }

    [RootFact]
    [Trait("Category", "Long")]
    public async Task Host_FilesChangeAndLeaderAndNameServerFail_MovesOnlyWhenTheReplicasAgree()
    {
        var records = Path.Combine(Scratch, "records");
        await File.WriteAllTextAsync(records, $"{Topology.NodeAddress(1)}\n");
        using var web1 = Start(1, "http_node.py", "node-1", $"{Topology.NodeAddress(1)}", $"{Topology.ClientsPort}");
        using var web2 = Start(2, "http_node.py", "node-2", $"{Topology.NodeAddress(2)}", $"{Topology.ClientsPort}");
        using var names = Start(NameServer, "name_server.py", $"{Topology.NodeAddress(NameServer)}", records, "db1.site.example");
        int[] all = [.. Cluster.AllReplicas];
        foreach (var replica in all)
        {
            await StartAsync(replica, "");
        }

        await Replicas.AgreeAsync(all);
        await HaveAsync(all, node: 1, warning: null);

        // Only the leader still uses the search domain.
        var leader = 0;
        await Eventually.HoldsAsync("a replica leads", async () =>
            (leader = 1 + Array.FindIndex(await Task.WhenAll(all.Select(n => Replicas.Api(n).StatusAsync())), s => s.IsLeader)) > 0);
        int[] others = [.. all.Except([leader])];
        var moved = $"{Topology.NodeAddress(2)} db1";
        Array.ForEach(others, replica => Write(replica, "hosts", moved));
        await HaveAsync(all, node: 1, "the replicas resolve db1 differently");
        Replicas.Process(leader).Kill();
        await HaveAsync(others, node: 1, $"stay until {BareReplicas.Address(leader)} answers again");
        await StartAsync(leader, moved);
        await HaveAsync(all, node: 2, warning: null);

        names.Pause();
        Array.ForEach(all, replica => Write(replica, "hosts", ""));
        await HaveAsync(all, node: 2, "the resolver does not answer");
        (await Replicas.Process(leader).TerminateAsync()).Should().Be(0, "a lookup does not keep the process alive");
        names.Resume();
        await HaveAsync(others, node: 1, warning: null);
    }

    private async Task StartAsync(int replica, string hosts, params string[] settings)
    {
        Directory.CreateDirectory(Etc(replica));
        Write(replica, "hosts", hosts);
        Write(replica, "nsswitch.conf", "hosts: files dns");
        Write(replica, "resolv.conf", $"nameserver {Topology.NodeAddress(NameServer)}\nsearch site.example\noptions timeout:30 attempts:5");
        await Replicas.RestartAsync(
            replica, ["GALE_NODE_HOST=db1", .. settings], "unshare", "--mount", "--uts", "sh", "-ec", Isolate, Etc(replica),
            $"db{replica}");
    }

    private Task<TimeSpan> HaveAsync(int[] replicas, int node, string? warning) => Eventually.HoldsAsync(
        $"only node {node} has a weight, and the warning is: {warning ?? "none"}", async () =>
        (await WarningsAsync(replicas)).All(text => warning is null ? !text.Contains("nodes db:") : text.Contains(warning))
        && (await WeightedAsync(replicas[0])).SequenceEqual([$"db-{Topology.NodeAddress(node)}"]));

    private Task<string[]> WarningsAsync(int[] replicas) => Task.WhenAll(replicas.Select(async replica =>
        string.Join('\n', (await Replicas.Api(replica).GetAsync("/api/v1/status")).GetProperty("warnings").EnumerateArray())));

    private async Task<IEnumerable<string>> WeightedAsync(int replica) =>
        (await Replicas.Api(replica).GetAsync("/api/v1/nodes?consistency=local")).GetProperty("nodes").EnumerateArray()
            .Where(node => node.GetProperty("weight").GetInt32() > 0).Select(node => node.GetProperty("id").GetString()!);

    private static string Etc(int replica) => Path.Combine(Scratch, $"etc-{replica}");

    private static void Write(int replica, string file, string text) => File.WriteAllText(Path.Combine(Etc(replica), file), text + "\n");

    private static Daemon Start(int node, string script, params IEnumerable<string> arguments) =>
        Daemon.Start(Topology.Node(node), Path.Combine(Scratch, $"{script}-{node}.log"), Repository.Script($"servers/{script}"), arguments);
}
