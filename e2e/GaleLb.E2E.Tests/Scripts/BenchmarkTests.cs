using System.Text.Json;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Scripts;

/// <summary>Checks that each benchmark runs to its end. The runs are too short for meaningful results.</summary>
[Trait("Category", "Long")]
public sealed class BenchmarkTests
{
    [RootFact]
    public Task Raft_Quick_MeasuresCommittedWrites() => MeasuresAsync("raft", "16 clients, writes", "1/s");

    [RootFact]
    public Task Cluster_Quick_MeasuresHeartbeats() => MeasuresAsync("cluster", "heartbeats answered", "1/s");

    [RootFact]
    public async Task Cluster_QuickWithOwnConnections_CountsTheNodesThatReturn() =>
        (await RunAsync("cluster", "--connections", "30")).Single(figure => figure.Name == "restart: nodes back within 15 s")
            .Median.Should().Be(30);

    [RootFact]
    public Task Tables_Quick_MeasuresMapOperations() => MeasuresAsync("tables", "5 services share 100 nodes: map operations", "");

    [RootFact]
    public Task Packets_Quick_MeasuresAPacket() => MeasuresAsync("packets", "l4 tcp4 established", "ns/packet");

    [RootFact]
    public Task Flood_Quick_ServesClients() => MeasuresAsync("flood", "1,000 SYNs/s, 100 ms: within 5 s", "%");

    [RootFact]
    public Task Wire_Quick_MeasuresRequests() => MeasuresAsync("wire", "requests", "1/s");

    [RootFact]
    public Task Copies_Quick_MeasuresProcessorTime() => MeasuresAsync("copies", "receiver, open", "ms/s");

    [RootFact]
    public Task Records_Quick_FindsLinesInTheLog() => MeasuresAsync("records", "paced: logged", "%");

    [RootFact]
    public async Task Release_QuickAgainstItself_MeasuresAllParts() =>
        (await RunAsync("release", "--against", Repository.Root)).Select(figure => figure.Variant).Distinct()
            .Should().Equal("packets", "traffic", "writes");

    [RootFact]
    public async Task Busy_Quick_FindsAllThreadsRaisedAndOneHolder()
    {
        var medians = (await RunAsync("busy")).ToDictionary(figure => figure.Name, figure => figure.Median);

        medians["4 clients: priority of gale-lb"].Should().Be(-10);
        medians["4 clients: two holders"].Should().Be(0);
    }

    /// <summary>Also the test of a cluster with five replicas, one of which disappears.</summary>
    [RootFact]
    public async Task Failover_QuickWithFiveReplicas_LosesNoOpenConnection()
    {
        var medians = (await RunAsync("failover", "--replicas", "5")).ToDictionary(figure => figure.Name, figure => figure.Median);

        medians["machine_dies: holders"].Should().BeGreaterThan(1);
        medians["machine_dies: open connections lost"].Should().Be(0);
        medians["machine_dies: two holders for"].Should().Be(0);
    }

    [RootFact]
    public async Task Recovery_Quick_SeesTheFaultsInBothProducts()
    {
        var medians = (await RunAsync("recovery")).ToDictionary(figure => (figure.Name, figure.Variant), figure => figure.Median);

        medians[("server_killed: failed", "gale l2 static")].Should().BePositive("with L2, the reset of a node bypasses the replica");
        medians[("holder_dies: waited", "gale l4 gale-node")].Should().BePositive();
        medians[("holder_dies: waited", "pair-tuned")].Should().BePositive();
    }

    private static async Task MeasuresAsync(string bench, string name, string unit) =>
        (await RunAsync(bench)).Where(figure => (figure.Name, figure.Unit) == (name, unit) && figure.Variant != "kernel")
            .Should().NotBeEmpty().And.OnlyContain(figure => figure.Median > 0 && double.IsFinite(figure.Median));

    private static async Task<IReadOnlyList<Figure>> RunAsync(string bench, params IEnumerable<string> options)
    {
        var records = Path.Combine(Repository.Scratch($"bench-{bench}"), "records.json");

        // The test run has already built the benchmark's programs.
        var result = await Command.RunAsync(
            TimeSpan.FromMinutes(5), "env",
            ["GALE_BENCH_BUILT=1", $"GALE_BENCH_PREFIX={Topology.Prefix}", Path.Combine(Repository.Root, "bench", bench, "run.sh"),
                "--quick", "--json", records, .. options]);

        result.ExitCode.Should().Be(0, "{0}", result);
        return JsonSerializer.Deserialize<Figure[]>(await File.ReadAllTextAsync(records), JsonSerializerOptions.Web)!;
    }

    private sealed record Figure(string Name, string Variant, string Unit, double Median);
}
