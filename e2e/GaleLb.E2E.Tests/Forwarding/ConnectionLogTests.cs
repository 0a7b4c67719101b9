using System.Net;
using System.Net.Sockets;
using GaleLb.E2E.Tests.Failover;
using GaleLb.E2E.Tests.Harness;
using static GaleLb.E2E.Tests.Harness.LoggedConnections;

namespace GaleLb.E2E.Tests.Forwarding;

/// <summary>The log of connections, from the packets to galectl and standard output.</summary>
[Collection(nameof(QuietClusterFixture))]
public sealed class ConnectionLogTests(QuietClusterFixture fixture) : ClusterTests(fixture)
{
    [RootFact]
    public Task Connections_ThroughAllReplicas_AreFoundFollowedAndWritten() => ObserveAsync(async () =>
    {
        await Cluster.SetLoggingAsync();
        using var follower = Daemon.Start(
            Topology.Replica(2), Path.Combine(Cluster.Directory, "follower.log"), Repository.Binary("galectl"),
            "connections", "-f", "-o", "json", "--timeout", "1m");
        await using HeldConnections closed = new(Timeout.InfiniteTimeSpan), ended = new(Timeout.InfiniteTimeSpan);
        await closed.OpenAsync(9, Cluster.AllReplicas);
        var sockets = await Task.WhenAll(Cluster.Shape.Nodes.Select(node => Command.InAsync(Topology.Node(node), "ss", "-Htn")));
        var connections = await closed.StopAsync();

        var records = await WaitAsync([.. connections.Select(c => c.Name)], "--client 10.98.1.0/24");

        records.Select(r => (r.Name, r.Node, r.End)).Should().BeEquivalentTo(connections.Select(c => (c.Name, c.Node, "client_closed")));
        string.Concat(sockets.Select(seen => seen.Output)).Should().ContainAll(records.Select(r => r.Source));
        await WaitAsync([records[0].Name], $"--node {records[0].Node} --source-port {IPEndPoint.Parse(records[0].Source!).Port}");

        await ended.OpenAsync(3, Cluster.AllReplicas);
        await GalectlAsync($"disconnect --service {Cluster.Service}");
        records.AddRange(await WaitAsync(ended.Open));

        records[9..].Should().HaveCount(3).And.OnlyContain(r => r.End == "ended" && r.Reason == "disconnect");
        await Eventually.HoldsAsync("each record is written and followed once", () => Task.FromResult(
            records.All(r => Cluster.CountLines(r) == 1 && Parse(follower.Log).Count(followed => followed == r) == 1)));
    });
}

[Trait("Category", "Long")]
public sealed class ConnectionLogOutputTests(ClusterFixture fixture) : ClusterTests(fixture), IClassFixture<ClusterFixture>
{
    [RootFact]
    public Task Output_BlockedAndThenClosed_LosesOnlyCountedRecords() => ObserveAsync(async () =>
    {
        await Cluster.SetLoggingAsync();
        await Cluster.Replica(1).TerminateAsync();
        string file = Path.Combine(Cluster.Directory, "lb-1/lb.toml"), pipe = Path.Combine(Cluster.Directory, "pipe");
        await File.AppendAllTextAsync(file, "[connection_log]\noutput = 'stdout'\nformat = 'json'\nrecent_records = 1024\n");
        await Command.SucceedAsync("mkfifo", pipe);
        using StreamReader reader = new(new FileStream(pipe, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite));
        using var replica = Daemon.Start(
            Topology.Replica(1), Cluster.Replica(1).LogPath, "sh", "-c", "exec \"$0\" --config \"$1\" >\"$2\"", Cluster.Binary("gale-lb"),
            file, pipe);
        await Eventually.HoldsAsync("replica 1 is ready", Cluster.Api(1).IsReadyAsync);

        (await ClientRequests.ManyAsync(1, 2000)).Should().OnlyContain(answer => answer.Failure == null);

        await AnnouncesAsync("cannot write to standard output: it is blocked");
        await AnnouncesAsync("that standard output did not take");
        Parse(await reader.ReadLineAsync() + "\n").Should().ContainSingle("the replica's messages are on standard error");
        reader.Close();
        await AnnouncesAsync("cannot write to standard output: Broken pipe");
        await using HeldConnections later = new(Timeout.InfiniteTimeSpan);
        await later.OpenAsync(1, 1);
        await WaitAsync([.. (await later.StopAsync()).Select(c => c.Name)]);
        (await replica.TerminateAsync()).Should().Be(0);

        Task AnnouncesAsync(string text) => Eventually.HoldsAsync($"status and log say \"{text}\"", async () =>
            (await Cluster.Api(1).GetTextAsync("/api/v1/status")).Contains(text, StringComparison.Ordinal)
            && replica.Log.Contains(text, StringComparison.Ordinal));
    });
}

/// <summary>A connection has one record, although it has passed several replicas.</summary>
public abstract class ConnectionLogFailoverTests(ClusterFixture fixture) : ClusterTests(fixture)
{
    protected const int Held = 12;

    /// <summary>Kills replica 1, closes the connections, and lets the replica return with its pinned entries of them.</summary>
    protected async Task<List<LoggedConnection>> FailOverAsync(HeldConnections held, IReadOnlyList<string> names)
    {
        Cluster.Replica(1).Kill();
        await Eventually.HoldsAsync("replica 1 has no address", async () => !(await Cluster.Api(3).HoldersAsync()).ContainsValue(1));
        await held.EachAnswersAsync();
        await held.ShouldContinueAsync(names);
        await WaitAsync(names);
        (await GalectlAsync("connections")).Errors.Should().Contain("10.98.2.1:9090 does not answer");

        await Cluster.MendAsync();
        await WaitForReturnAsync();
        // An entry that is still open anywhere would give a second record now.
        (await GalectlAsync("disconnect --client 10.98.1.100")).ExitCode.Should().Be(0);
        var records = await WaitAsync(names);
        foreach (var replica in Cluster.AllReplicas)
        {
            await Cluster.Replica(replica).TerminateAsync();
        }

        records.Should().HaveCount(names.Count).And.OnlyContain(r => r.Node != null && Cluster.CountLines(r) == 1);
        return records;
    }

    protected virtual Task WaitForReturnAsync() => Task.CompletedTask;
}

[Trait("Category", "Long")]
public sealed class ConnectionLogFailoverTestsL4(ConnectionFailoverFixture fixture)
    : ConnectionLogFailoverTests(fixture), IClassFixture<ConnectionFailoverFixture>
{
    [RootFact]
    public Task Connection_ThatSurvivesItsReplica_HasOneRecord() => ObserveAsync(async () =>
    {
        await Cluster.SetLoggingAsync();
        await Cluster.WaitForSourcesAsync(Cluster.AllReplicas);
        await Cluster.SpreadAddressesAsync();
        await MovingAddresses.WaitForAnswersAsync();
        await using HeldConnections held = new(TimeSpan.FromMilliseconds(200));
        var names = await held.OpenCopiedAsync(Held, MovingAddresses.Services, Cluster, Cluster.AllReplicas);
        await held.AnswerAsync(3 * Held);
        var failedAt = DateTimeOffset.UtcNow;

        var records = await FailOverAsync(held, names);

        records.Should().OnlyContain(r => r.Start < failedAt && r.End.EndsWith("closed", StringComparison.Ordinal));
    });

    protected override Task WaitForReturnAsync() => Cluster.WaitForSourcesAsync(Cluster.AllReplicas);
}

[Trait("Category", "Long")]
public sealed class ConnectionLogFailoverTestsDirect(DirectFailoverFixture fixture)
    : ConnectionLogFailoverTests(fixture), IClassFixture<DirectFailoverFixture>
{
    private static readonly AddressFamily[] Families = [AddressFamily.InterNetwork, AddressFamily.InterNetworkV6];

    private static readonly IPEndPoint[] Services =
        [.. from family in Families from host in new[] { 2, 3 } select new IPEndPoint(Topology.Address(9, host, family), 8080)];

    [RootFact]
    public Task Connection_WithL2OrL3_HasOneRecordWithTheClientAsSource() => ObserveAsync(async () =>
    {
        foreach (var service in (await Cluster.Api(1).GetAsync("/api/v1/services")).GetProperty("services").EnumerateArray())
        {
            await Cluster.SetLoggingAsync(service.GetProperty("name").GetString()!);
        }

        await Task.WhenAll(Services.Select(service => Cluster.MoveAsync(service.Address, 1)));
        await using HeldConnections held = new(TimeSpan.FromMilliseconds(200));
        await held.OpenAsync(Held, Services);
        // L2 and L3 connections are copied only when they have lasted for a while.
        await held.AnswerAsync(20 * Held);

        var records = await FailOverAsync(held, held.Open);

        records.Should().OnlyContain(r => r.End == "closed" && r.Source == r.Client);
    });
}
