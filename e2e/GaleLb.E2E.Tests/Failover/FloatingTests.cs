using System.Net;
using System.Net.Sockets;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Failover;

/// <summary>Replicas on shared machines. The files of their runners are outside of the clone, which need not belong to root.</summary>
public sealed class FloatingFixture : ClusterFixture
{
    public static string Folder => $"/run/{Topology.Prefix}programs";

    protected override string[] Settings => ["GALE_FAILOVER=arp", "GALE_ON_EXIT=keep"];

    protected override ClusterShape Shape => ClusterShape.Plain with
    {
        Nodes = [],
        HasPriority = true,
        Variables = replica => [$"GALE_PROGRAMS_DIRECTORY={Folder}/{replica}"],
        Prepare = cluster => Task.WhenAll(Cluster.AllReplicas.Select(replica => WriteAsync(cluster, replica))),
    };

    public override async Task DisposeAsync()
    {
        await base.DisposeAsync();
        if (Directory.Exists(Folder))
            Directory.Delete(Folder, recursive: true);
    }

    private static async Task WriteAsync(Cluster cluster, int replica)
    {
        var (own, path) = (Directory.CreateDirectory($"{Folder}/{replica}").FullName, $"{cluster.Directory}/lb-{replica}/lb.toml");
        Array.ForEach(Directory.GetFiles(own), File.Delete);
        var lines = File.ReadLines(path).Where(line => !line.StartsWith("clients_port") && !line.StartsWith("addresses = [\""));
        var text = string.Join('\n', lines).WithKeys("[data_plane]", "shared_machines = true")
            .WithKeys(ConfigurationText.Quorum, "failover_time = '2s'") + $$"""

            [[floating]]
            name = "front"
            addresses = ["10.98.1.60", "fd98:1::60"]
            prefer = ["10.98.2.2", "10.98.2.3"]
            exec = ["/usr/bin/test", "-e", "{{own}}/works"]
            check = { interval = "200ms", timeout = "1m", rise = 1, fall = 1 }
            on_hold = ["/usr/bin/touch", "{{own}}/started"]
            on_release = ["/bin/sh", "-c", "cd {{own}}; rm started; while [ -e slow ]; do sleep 0.1; done"]
            program_timeout = "5m"
            """;
        await File.WriteAllTextAsync(path, text);
        await File.WriteAllTextAsync($"{own}/lb.toml", text);
    }
}

/// <summary>Follows docs/operations/floating.md with real processes. "guides keepalived" has systemd and real servers.</summary>
public sealed class FloatingTests(FloatingFixture fixture) : ClusterTests(fixture), IClassFixture<FloatingFixture>, IDisposable
{
    private static readonly IPAddress[] Addresses = [IPAddress.Parse("10.98.1.60"), IPAddress.Parse("fd98:1::60")];

    private readonly List<IDisposable> _owned = [];

    public void Dispose() => _owned.ForEach(one => one.Dispose());

    [RootFact]
    public Task Address_FollowsChecksMovesAndFailures_WithItsPrograms() => ObserveAsync(async () =>
    {
        foreach (var replica in Cluster.AllReplicas)
        {
            Set(replica, "works");
            Own(Daemon.Start(
                Topology.Replica(replica), $"{Cluster.Directory}/lb-{replica}/programs.log", "env",
                $"GALE_PROGRAMS_DIRECTORY={PathOf(replica, "")}", Repository.Binary("gale-lb"), "--config", PathOf(replica, "lb.toml"),
                "--run-programs"));
        }

        await ShouldBeAtAsync(2);
        await RemoveFromInterfaceAsync();

        Set(2, "slow");
        File.Delete(PathOf(2, "works"));
        await Eventually.HoldsAsync("on_release runs", () => Task.FromResult(!File.Exists(PathOf(2, "started"))));
        await Eventually.HoldsAsync("the failure is shown", async () => (await GalectlAsync("addresses")).Output.Contains("exited with 1"));
        (await Cluster.Api(1).HoldersAsync()).Values.Should().Equal([2, 2], "the move waits for the program");
        File.Delete(PathOf(2, "slow"));
        await ShouldBeAtAsync(3);

        Set(2, "works");
        await PauseHolderAsync(await ShouldBeAtAsync(2));

        // If the leader has not heard the target lately, as on a busy machine, the address goes to another replica instead of waiting.
        (await GalectlAsync("addresses", "move", "fd98:1::60", "10.98.2.1")).Should().Match<CommandResult>(move =>
            (move.ExitCode == 0 && move.Output.Contains("10.98.2.1 holds")) || move.Errors.Contains("10.98.2.1 did not take it"));
        await Cluster.MoveAsync(Addresses[1], to: 1);
        await ShouldBeAtAsync(1);
        (await Cluster.Replica(1).TerminateAsync()).Should().Be(0);
        File.Exists(PathOf(1, "started")).Should().BeFalse("a stop waits for on_release");
        await ShouldBeAtAsync(2);
    });

    private static string PathOf(int replica, string name) => $"{FloatingFixture.Folder}/{replica}/{name}";

    private static void Set(int replica, string name) => File.WriteAllText(PathOf(replica, name), "");

    private static Task<CommandResult> GalectlAsync(params string[] words) =>
        Command.InAsync(Topology.Replica(3), Repository.Binary("galectl"), ["--timeout", "1m", .. words]);

    private static async Task IpAsync(NetworkNamespace space, string words) =>
        await Command.SucceedAsync("ip", ["-n", space.Name, .. words.Split(' ')]);

    private async Task RemoveFromInterfaceAsync()
    {
        Cluster.Replica(2).Log.Should().NotContain("to the interface again");
        await IpAsync(Topology.Replica(2), $"address delete {Addresses[0]}/32 dev pub");
        await Eventually.HoldsAsync("the log warns", () => Task.FromResult(Cluster.Replica(2).Log.Contains("on_hold does not run again")));
        await ShouldBeAtAsync(2);
    }

    /// <summary>The address stays on the interface, and the client keeps sending there, so that only the fence can stop them.</summary>
    private async Task PauseHolderAsync(List<Socket> open)
    {
        var mac = await Topology.PublicMacAsync(Topology.Replica(2));
        Cluster.Replica(2).Pause();
        foreach (var address in Addresses)
        {
            await IpAsync(Topology.Replica(2), $"address replace {address} dev pub");
            await IpAsync(Topology.Client, $"neighbour replace {address} lladdr {mac} dev pub nud permanent");
        }

        await WaitForProgramsAsync(3);
        open.ForEach(end => end.Send([1]));
        open.Should().OnlyContain(end => !end.Poll(20_000, SelectMode.SelectRead), "no packet passes in either direction");

        foreach (var address in Addresses)
        {
            await IpAsync(Topology.Replica(2), $"address delete {address} dev pub");
            await IpAsync(Topology.Client, $"neighbour delete {address} dev pub");
        }

        await ShouldBeAtAsync(3);
        Cluster.Replica(2).Resume();
        await ShouldBeAtAsync(2);
    }

    private static Task<TimeSpan> WaitForProgramsAsync(int holder) => Eventually.HoldsAsync(
        $"only the server of replica {holder} is started",
        () => Task.FromResult(Cluster.AllReplicas.All(replica => File.Exists(PathOf(replica, "started")) == (replica == holder))));

    /// <summary>Connects from everywhere to a server that is bound to the addresses. Returns both ends of some connections.</summary>
    private async Task<List<Socket>> ShouldBeAtAsync(int holder)
    {
        await WaitForProgramsAsync(holder);
        using CancellationTokenSource limit = new(Eventually.Patience);
        List<Socket> ends = [];
        foreach (var address in Addresses)
        {
            using var listener = Topology.Replica(holder).Listen(new(address, 0));
            foreach (var space in Cluster.AllReplicas.Select(Topology.Replica).Append(Topology.Client))
            {
                var client = Own(await space.ConnectAsync((IPEndPoint)listener.LocalEndPoint!, limit.Token));
                var accepted = Own(await listener.AcceptAsync(limit.Token));
                accepted.RemoteEndPoint.Should().Be(client.LocalEndPoint);
                if (space == Topology.Client || space == Topology.Replica(holder))
                    ends.AddRange(client, accepted);
            }
        }

        return ends;
    }

    private T Own<T>(T one)
        where T : IDisposable
    {
        _owned.Add(one);
        return one;
    }
}
