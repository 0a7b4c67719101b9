using System.Net;
using System.Net.Sockets;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Security;

/// <summary>A cluster without security, whose addresses and connections move between the replicas.</summary>
public sealed class UnsecuredClusterFixture : ClusterFixture
{
    protected override string[] Settings =>
        ["GALE_ENFORCE_SINGLE_CONFIGURATION=true", "GALE_ON_EXIT=keep", "GALE_FAILOVER=arp", "GALE_MOVING_SOURCES=true"];

    protected override ClusterShape Shape => ClusterShape.Plain with { HasPriority = true, HasKey = false };
}

/// <summary>Follows docs/operations/security.md with real processes and clients.</summary>
public sealed class ClusterKeyTests(UnsecuredClusterFixture fixture) : ClusterTests(fixture), IClassFixture<UnsecuredClusterFixture>
{
    private const string Plain = "accept_plain = true\n";

    private static IPEndPoint Service => new(Topology.Address(1, 50, AddressFamily.InterNetwork), Topology.ClientsPort);

    [RootFact]
    public Task RunningCluster_ChangesItsSecurity_WithoutAFailedConnection() => ObserveAsync(async () =>
    {
        await Eventually.HoldsAsync("the service answers", () => ClientRequests.IsAnsweredAsync(Service.Address));
        await using var held = new HeldConnections(TimeSpan.FromMilliseconds(500));
        await held.OpenAsync(30, Service);
        await using var opened = new Load(
            new ServiceClient((to, cancellation) => Topology.Client.ConnectAsync(to, cancellation), Eventually.Patience),
            TimeSpan.FromMilliseconds(100), [Service]);

        await UseOwnCertificatesAndGoBackAsync();
        await UseKeyAsync("first", Plain, "no TLS");
        await UseKeyAsync("second", $"{Plain}former_cluster_key = \"{PathOf("first")}\"\n", "former key");

        await held.EachAnswersAsync();
        (await held.StopAsync()).Should().OnlyContain(connection => connection.Failure == null);
        (await opened.StopAsync()).Should().NotBeEmpty().And.OnlyContain(answer => answer.Failure == null);
        await Cluster.ShouldHaveLostNoNodeAsync(after: 0, asked: 1);
        await new AccessTable(GalectlAsync).ShouldHoldAsync(PathOf("second"));

        Daemon.KillTogether([.. Cluster.AllReplicas.Select(Cluster.Replica)]);
        Cluster.StartReplica(1);
        await Eventually.HoldsAsync("root passes the access rules without a quorum", async () =>
        {
            // Unless it has a snapshot, the replica first asks for the state that it has not replayed yet.
            string errors = (await TryWithinAsync("10s", "cluster", "hold")).Errors;
            return errors.Contains("no known leader", StringComparison.Ordinal)
                || errors.Contains("No leader could confirm", StringComparison.Ordinal);
        });
    });

    private static Task<CommandResult> TryAsync(params string[] words) => TryWithinAsync("1m", words);

    /// <summary>Without a leader, galectl repeats a write for the whole timeout.</summary>
    private static Task<CommandResult> TryWithinAsync(string timeout, params string[] words) =>
        Command.InAsync(Topology.Replica(1), Repository.Binary("galectl"), ["--timeout", timeout, .. words]);

    private static async Task<string> GalectlAsync(params string[] words)
    {
        var result = await TryAsync(words);
        result.ExitCode.Should().Be(0, "{0}", result);
        return result.Output.Trim();
    }

    private static Task<TimeSpan> FinishAsync() =>
        Eventually.HoldsAsync("the change can be finished", async () => (await TryAsync("security", "finish")).ExitCode == 0);

    private async Task UseOwnCertificatesAndGoBackAsync()
    {
        var own = await Credentials.CreateAsync(PathOf("pki"), Cluster.Shape.Nodes);
        await RestartReplicasAsync(replica => WithoutTokens(own.OfReplica(replica)) + Plain);
        await RestartNodesAsync(node => WithoutTokens(own.OfNode(node)));
        await FinishAsync();
        await GalectlAsync("security", "reopen", "--wait", "1m");
        await RestartNodesAsync(_ => "");
        await RestartReplicasAsync(_ => "");

        static string WithoutTokens(string section) =>
            string.Join('\n', section.Split('\n').Where(line => !line.Contains("token_file", StringComparison.Ordinal))) + "\n";
    }

    private async Task UseKeyAsync(string name, string change, string formerCalls)
    {
        await GalectlAsync("key", "create", PathOf(name));
        await RestartReplicasAsync(_ => $"[security]\ncluster_key = \"{PathOf(name)}\"\n{change}");
        await Eventually.HoldsAsync("the status names the nodes", async () =>
            (await TryAsync("status")).Output.Contains($"{Topology.NodeAddress(2)} (node port, {formerCalls})", StringComparison.Ordinal));
        (await TryAsync("security", "finish")).Errors.Should().Contain("is still called by");
        await File.WriteAllTextAsync(PathOf($"{name}.token"), await GalectlAsync("tokens", "create", name, "node"));
        await RestartNodesAsync(_ => $"[security]\nnode_token_file = \"{PathOf($"{name}.token")}\"\n");
        var file = PathOf("lb-1/lb.toml");
        await File.WriteAllTextAsync(file, (await File.ReadAllTextAsync(file)).Replace(change, "", StringComparison.Ordinal));
        await Eventually.HoldsAsync("a restart would end the change", NeedsRestartAsync);
        (await ReloadAsync()).Contains("the change is not finished").Should().Be(change.Contains("former_cluster_key"));
        await FinishAsync();
        await Eventually.HoldsAsync("the last step needs no restart", async () => !await NeedsRestartAsync());

        async Task<bool> NeedsRestartAsync() => (await ReloadAsync()).Contains("need a restart");

        async Task<string> ReloadAsync() => (await Command.InAsync(
            Topology.Replica(1), Repository.Binary("gale-lb"), "--config", file, "--reload")).Output;
    }

    private async Task RestartReplicasAsync(Func<int, string> section)
    {
        foreach (var replica in Cluster.AllReplicas)
        {
            var file = PathOf($"lb-{replica}/lb.toml");
            await File.WriteAllTextAsync(file, (await File.ReadAllTextAsync(file)).Split("[security]")[0] + section(replica));
            (await Cluster.Replica(replica).TerminateAsync()).Should().Be(0);
            Cluster.StartReplica(replica);
            await Cluster.WaitForReadyAsync();
            await Cluster.WaitForSameTableAsync(Cluster.AllReplicas);
        }
    }

    private async Task RestartNodesAsync(Func<int, string> section)
    {
        Cluster.NodeSecurity = section;
        foreach (var node in Cluster.Shape.Nodes)
        {
            // The restart must fit into checks_timeout on a busy machine, so the node gets the priority of the replicas. Most of its start
            // would be spent on the system's root certificates, which .NET reads even if it trusts none of them.
            var logged = Cluster.Node(node).Log.Length;
            await Cluster.RestartNodeAsync(
                node, "nice", "-n", "-10", "env", $"SSL_CERT_FILE={PathOf("no-roots")}", $"SSL_CERT_DIR={PathOf("no-roots")}");
            await Eventually.HoldsAsync($"node-{node} is back", () => Task.FromResult(
                Cluster.Node(node).Log[logged..].Split(" starting; ") is [_, var since]
                && since.Contains("connected to", StringComparison.Ordinal)));
        }
    }

    private string PathOf(string name) => Path.Combine(Cluster.Directory, name);
}
