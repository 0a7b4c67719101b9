using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Forwarding;

/// <summary>Nodes count as silent only after 20 s.</summary>
public sealed class SlowHeartbeatFixture : ClusterFixture
{
    protected override string[] Settings => ["GALE_CHECKS_TIMEOUT=20s", "GALE_CHECKS_BEFORE_ROUTING=1"];
}

/// <summary>
/// Tests that no new connection fails when a node dies, at 200 new connections a second. Connections that were open before may end. A
/// silent node must leave the rings before its heartbeats time out. One that refuses its clients is left to checks and heartbeats.
/// </summary>
public sealed class NewConnectionTests(SlowHeartbeatFixture fixture) : ClusterTests(fixture), IClassFixture<SlowHeartbeatFixture>
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(5);

    [RootFact]
    public Task Node_Killed_FailsNoNewConnection() => ObserveAsync(() => LosesNoneAsync(2, "timeout", () =>
    {
        Cluster.KillNode(2);
        return Task.CompletedTask;
    }));

    [RootFact]
    public Task Node_ServiceKilled_FailsNoNewConnection() => ObserveAsync(() => LosesNoneAsync(1, "not_serving", () =>
    {
        Cluster.NodeService(1).Kill();
        return Task.CompletedTask;
    }));

    [RootFact]
    public Task Node_MachineDisappears_FailsNoNewConnection() => ObserveAsync(async () =>
    {
        try
        {
            await LosesNoneAsync(3, "unanswered", () => Topology.PlugAsync("node-3", plugged: false));
        }
        finally
        {
            await Topology.PlugAsync("node-3", plugged: true);
        }
    });

    private async Task LosesNoneAsync(int node, string reason, Func<Task> fail)
    {
        // Each replica knows the node as one that answers.
        foreach (var replica in Cluster.AllReplicas)
        {
            (await ClientRequests.ManyAsync(replica, 50)).Should().OnlyContain(answer => answer.Failure == null);
        }

        await fail();

        await using var load = ClientRequests.LoadThrough(Interval, Cluster.AllReplicas);
        await Cluster.WaitForRoutableAsync(2, Cluster.AllReplicas);
        await load.ContinueAsync(100);
        (await load.StopAsync()).Should().OnlyContain(answer => answer.Failure == null);
        (await Cluster.Api(1).GetAsync($"/api/v1/nodes/node-{node}")).GetProperty("reason").GetString().Should().Be(reason);
    }
}
