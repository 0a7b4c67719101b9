using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Soak;

/// <summary>Takes the steps of upgrade.md, security.md and maintenance.md, on one machine after the other.</summary>
internal sealed class Rollouts(Plan plan, Site site, Faults faults, Promises promises, Clients clients)
{
    private Cluster Cluster => site.Cluster;

    private Secrets Secrets => site.Secrets;

    private IEnumerable<DefinedNode> Deployable => site.Present.Nodes.Values
        .Where(node => !node.IsDrained && site.Present.ServesWithout(node.Server) && !site.Present.NeedsForce(node.Server));

    public bool Allows(Step step) => step.Kind switch
    {
        Rollout.UpgradeReplicas => !plan.IsReleased,
        Rollout.UpgradeNodes => !plan.IsReleased && site.HasReleasedAgents && SetUp.Servers.Any(site.SetUp.IsRegistered),
        Rollout.FinishUpgrade => site.IsPinned,
        Rollout.NewKey => site.SetUp.Protection != Protection.Certificates && !Secrets.IsChanging,
        Rollout.FinishKey => Secrets.IsChanging,
        Rollout.Deploy => !plan.IsReleased && Deployable.Any(),
        _ => throw new ArgumentOutOfRangeException(nameof(step)),
    };

    public Task CarryOutAsync(Step step) => step.Kind switch
    {
        Rollout.UpgradeReplicas => UpgradeReplicasAsync(step),
        Rollout.UpgradeNodes => UpgradeNodesAsync(),
        Rollout.FinishUpgrade => FinishUpgradeAsync(),
        Rollout.NewKey => BeginKeyAsync(step),
        Rollout.FinishKey => FinishKeyAsync(),
        Rollout.Deploy => DeployAsync(),
        _ => throw new ArgumentOutOfRangeException(nameof(step)),
    };

    private int[] OrderOf(Step step)
    {
        int[] order = [.. site.Members];
        new Random(step.Value).Shuffle(order);
        return order;
    }

    private async Task UpgradeReplicasAsync(Step step)
    {
        var version = await StateVersionAsync();
        if (site.Members is [var only])
        {
            await File.WriteAllTextAsync(Path.Combine(DiskImage.DirectoryOf(Cluster, only), "hold"), "");
        }

        Cluster.Binary = Repository.Binary;
        foreach (var replica in OrderOf(step))
        {
            await RestartAsync(replica);
            await (site.IsPinned ? Task.CompletedTask : site.GalectlAsync(replica, "cluster", "hold"));
            site.IsPinned = true;
        }

        await site.SettleAsync();
        (await StateVersionAsync()).Should().Be(version, "the state version is pinned");
    }

    private Task UpgradeNodesAsync()
    {
        site.HasReleasedAgents = false;
        return RestartAgentsAsync();
    }

    private async Task FinishUpgradeAsync()
    {
        await site.GalectlAsync(1, "cluster", "release");
        site.IsPinned = false;
        await Eventually.HoldsAsync(
            "the cluster has the newest state version", async () => await StateVersionAsync() == State.ClusterState.StateVersionMax);
    }

    private async Task<uint> StateVersionAsync() =>
        (await Cluster.Api(1).GetAsync("/api/v1/state")).GetProperty("state_version").GetUInt32();

    private async Task BeginKeyAsync(Step step)
    {
        await Secrets.CreateKeyAsync();
        Secrets.IsChanging = true;
        foreach (var replica in OrderOf(step))
        {
            await site.WriteFileAsync(replica, site.Present);
            await RestartAsync(replica);
        }

        await Secrets.IssueOperatorTokenAsync();
        if (Secrets.Key > 1)
        {
            (await WriteWithAsync(1, Secrets.Key - 1)).Should().BeTrue("the former key is valid until the change is finished");
        }
    }

    private async Task FinishKeyAsync()
    {
        await Secrets.IssueNodeTokenAsync();
        await RestartAgentsAsync();
        await Eventually.HoldsAsync("the replicas have forgotten the former callers", async () =>
        {
            await Task.Delay(TimeSpan.FromSeconds(2));
            var result = await Command.InAsync(Topology.Replica(1), Cluster.Binary("galectl"), "security", "finish");
            return result.ExitCode == 0 ? true : throw new IOException(result.Errors);
        });
        Secrets.IsChanging = false;
        await site.WriteFilesAsync();
        foreach (var replica in site.Members.Where(_ => Secrets.Key > 1))
        {
            await Eventually.HoldsAsync(
                $"replica {replica} takes only the new token",
                async () => await WriteWithAsync(replica, Secrets.Key) && !await WriteWithAsync(replica, Secrets.Key - 1));
        }
    }

    private async Task<bool> WriteWithAsync(int replica, int key) => (await Command.InAsync(
        Topology.Replica(replica), Cluster.Binary("galectl"), "--token-file", Secrets.OperatorTokenFile(key),
        "block", "203.0.113.0/24", "--dry-run")).ExitCode == 0;

    private async Task DeployAsync()
    {
        foreach (var node in Deployable)
        {
            promises.ServersChange(node.Server);
            await site.GalectlAsync(1, "node", "drain", node.Name, "--wait", "1m");
            // --until-empty would wait two minutes for the UDP flows.
            await clients.LeaveAsync(node.Server);
            promises.DrainedServerStops(node.Server);
            await (site.SetUp.IsRegistered(node.Server) ? site.Agent(node.Server).TerminateAsync() : Task.CompletedTask);
            await site.Server(node.Server).StopAsync();
            await Task.Delay(TimeSpan.FromSeconds(1));
            await site.StartServerAsync(node.Server);
            await site.GalectlAsync(1, "node", "undrain", node.Name, "--until-routable", "1m");
        }
    }

    /// <summary>The manual waits only until the replica is ready.</summary>
    private async Task RestartAsync(int replica)
    {
        await faults.SufferAsync(new(ClusterFault.Restart, Replica: replica));
        await site.WaitForReadyAsync(replica);
        promises.ChecksBeginAnew();
    }

    private async Task RestartAgentsAsync()
    {
        foreach (var server in SetUp.Servers.Where(site.SetUp.IsRegistered))
        {
            await faults.SufferAsync(new(ServerFault.AgentStops, server));
            await site.SettleAsync();
        }
    }
}
