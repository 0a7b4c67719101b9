using System.Collections.Immutable;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Soak;

/// <summary>Begins and heals the faults of replicas, networks and servers.</summary>
internal sealed class Faults(Site site, Oracle oracle, Promises promises, Action<string> tell)
{
    private sealed record Fault(Damage Damage, Func<Task> Begin, Func<Task> End)
    {
        public Func<Task> Check { get; init; } = () => Task.CompletedTask;
    }

    private readonly List<(int Replica, DateTime From, DateTime To)> _offline = [];
    private int _writes;

    private Cluster Cluster => site.Cluster;

    public bool Allows(Step step) => step.Kind switch
    {
        ServerFault fault => Allows(fault, step.Server),
        ClusterFault.UnplugMajority or ClusterFault.CutOff or ClusterFault.CutInbound or ClusterFault.CutOutbound or ClusterFault.CutLink
            or ClusterFault.CutAll or ClusterFault.RollBackMajority => site.Members.Length > 1,
        ClusterFault.UnplugPrivate or ClusterFault.DeadPrivatePort => site.SetUp.Failover == Failover.Bgp && site.Members.Length > 1,
        ClusterFault.LostDisk => site.SetUp.HasAutoJoin && site.Members.Length > 1 && site.DrainedReplica == 0,
        ClusterFault.FloatingServerStops => !site.Present.Floating.IsEmpty,
        _ => true,
    };

    /// <summary>Returns the replicas that no packet could reach at that moment.</summary>
    public IEnumerable<int> OfflineAt(DateTime? at) =>
        _offline.Where(time => time.From <= at && at <= time.To).Select(time => time.Replica);

    public async Task SufferAsync(Step step)
    {
        var leader = await Cluster.WaitForLeaderAsync(site.Members);
        var replica = step.Replica == 0 ? leader : site.Members[(step.Replica - 1) % site.Members.Length];
        List<Fault> faults =
        [
            step.Kind switch
            {
                ClusterFault.RollBackOne => await RollBackAsync([replica], isLate: false),
                ClusterFault.RollBackMajority => await RollBackAsync(site.Members.Remove(replica), step.Variant),
                ClusterFault.RollBackAll => await RollBackAsync(site.Members, isLate: false),
                ClusterFault kind => Of(kind, replica),
                _ => Of((ServerFault)step.Kind, step.Server),
            },
        ];
        var damage = faults[0].Damage;
        if (step.Also is { } also && Allows(also, step.Server) && !damage.Servers.ContainsKey(step.Server))
        {
            faults.Add(Of(also, step.Server));
            damage = damage with { Servers = damage.Servers.Add(step.Server, also) };
        }

        tell($"lb-{leader} leads {site.Members.Length}; it hits the replicas [{string.Join(", ", damage.Replicas)}] "
            + string.Concat(damage.Servers));
        var began = DateTime.UtcNow;
        await Task.WhenAll(faults.Select(fault => fault.Begin()));
        promises.Suffer(damage, began, step.Seconds);
        await Task.Delay(TimeSpan.FromSeconds(step.Seconds));
        await Task.WhenAll(faults.Select(fault => fault.End()));
        _offline.AddRange(damage.Replicas.Where(_ => damage.IsOffline).Select(offline => (offline, began, DateTime.UtcNow)));
        promises.Heal(damage, began);
        tell("healed");
        await faults[0].Check();
    }

    /// <summary>Switches ports in one call, so that they change within milliseconds.</summary>
    private static async Task PlugAsync(NetworkNamespace at, IEnumerable<string> ports, bool plugged)
    {
        var commands = string.Concat(ports.Select(port => $"link set {port} {(plugged ? "up" : "down")}\n"));
        var result = await Command.RunWithInputAsync(Eventually.Patience, commands, "ip", "-n", at.Name, "-batch", "-");
        result.ExitCode.Should().Be(0, "{0}", result);
    }

    private static Fault Unplug(Damage damage, IEnumerable<string> ports, params NetworkNamespace[] switches) => new(
        damage, () => Task.WhenAll(switches.Select(at => PlugAsync(at, ports, plugged: false))),
        () => Task.WhenAll(switches.Select(at => PlugAsync(at, ports, plugged: true))));

    private static Fault Cut(Damage damage, IEnumerable<(int From, int To)> links) =>
        new(damage, () => Task.WhenAll(links.Select(link => Partition.CutPeersAsync(link.From, link.To))), Partition.HealAsync);

    private bool Allows(ServerFault fault, int server) => site.Present.Nodes.ContainsKey(server) && fault switch
    {
        ServerFault.ServerUnplugged => !site.SetUp.IsOnReplica(server),
        ServerFault.AgentStops or ServerFault.AgentCrashes => site.SetUp.IsRegistered(server),
        _ => true,
    };

    private Damage Lose(params ImmutableArray<int> replicas) => new(replicas, HasQuorum: 2 * replicas.Length < site.Members.Length);

    private Fault Of(ClusterFault kind, int replica)
    {
        var (process, others) = (Cluster.Replica(replica), site.Members.Remove(replica));
        var links = from a in site.Members from b in site.Members.Remove(a) select (From: a, To: b);
        var next = 1 + (replica % site.Members.Length);
        return kind switch
        {
            ClusterFault.Restart =>
                new(Lose(replica) with { IsPlanned = true }, async () => (await process.TerminateAsync()).Should().Be(0), StartAsync),
            ClusterFault.Crash => new(Lose(replica), () => Campaign.Done(process.Kill), StartAsync),
            ClusterFault.Pause => new(Lose(replica), () => Campaign.Done(process.Pause), () => Campaign.Done(process.Resume)),
            ClusterFault.StalledDisk =>
                new(Lose(replica) with { Delay = 3 }, Cluster.Disk(replica).StallAsync, Cluster.Disk(replica).ResumeAsync),
            ClusterFault.PowerCut => CutPower([replica]),
            ClusterFault.LostDisk => CutPower([replica], Cluster.Disk(replica).Clear),
            ClusterFault.FloatingServerStops => StopFloatingServer(oracle.ServerOf(site.Present.Floating[0])),
            ClusterFault.Blackout => CutPower(site.Members),
            ClusterFault.Unplug => Unplug([replica]),
            ClusterFault.UnplugMajority => Unplug(others),
            ClusterFault.UnplugPrivate => LosePrivateNetwork(replica, "down", "up"),
            ClusterFault.DeadPrivatePort => LosePrivateNetwork(replica, "nomaster", "master br0"),
            ClusterFault.SwitchOff => Unplug(
                Unplug(site.Members).Damage, [.. site.Members.Select(n => $"lb-{n}"), .. SetUp.Servers.Select(n => $"node-{n}")],
                Topology.PrivateSwitch),
            ClusterFault.CutOff => Cut(Lose(replica), links.Where(link => link.From == replica || link.To == replica)),
            ClusterFault.CutInbound => Cut(Lose(replica), links.Where(link => link.To == replica)),
            ClusterFault.CutOutbound => Cut(Lose(replica), links.Where(link => link.From == replica)),
            ClusterFault.CutLink => Cut(new([replica, next], HasQuorum: true), [(replica, next), (next, replica)]),
            ClusterFault.CutAll => Cut(Lose(site.Members), links),
            _ => throw new ArgumentOutOfRangeException(nameof(kind)),
        };

        Task StartAsync() => Campaign.Done(() => Cluster.StartReplica(replica));
    }

    private Fault Of(ServerFault kind, int server)
    {
        var (damage, name) = (Damage.None with { Servers = Damage.None.Servers.Add(server, kind) }, site.Present.Nodes[server].Name);
        return kind switch
        {
            ServerFault.ServerStops => new(damage, site.Server(server).StopAsync, StartAsync),
            ServerFault.ServerUnplugged => Unplug(damage, [$"node-{server}"], Topology.PrivateSwitch, Topology.PublicSwitch),
            ServerFault.ServerBanned =>
                new(damage, () => site.GalectlAsync(1, "ban", name, "--for", "1h", "--force"), () => site.GalectlAsync(1, "unban", name)),
            ServerFault.AgentStops => new(damage, site.Agent(server).TerminateAsync, StartAsync),
            ServerFault.AgentCrashes => new(damage, () => Campaign.Done(site.Agent(server).Kill), StartAsync),
            _ => throw new ArgumentOutOfRangeException(nameof(kind)),
        };

        Task StartAsync() => site.StartServerAsync(server);
    }

    private Fault LosePrivateNetwork(int replica, string begin, string end)
    {
        var needsProbes = !site.SetUp.HasSourceAddresses;
        var damage = Lose(replica) with { IsOffline = true, NeedsProbes = needsProbes, Delay = needsProbes ? 24 : 0 };
        return new(damage, () => SetPortAsync(begin), () => SetPortAsync(end));

        Task SetPortAsync(string setting) => BgpSite.IpAsync(Topology.PrivateSwitch, $"link set lb-{replica} {setting}");
    }

    private Fault StopFloatingServer(int replica) => new(
        Damage.None with { FloatingServer = replica }, site.FloatingServer(replica).StopAsync,
        () => Campaign.Done(site.FloatingServer(replica).Start));

    private Fault Unplug(ImmutableArray<int> replicas)
    {
        // Servers have failed only if a quorum misses them. A single replica is a quorum by itself.
        var damage = Lose(replicas) with { IsOffline = true };
        damage = damage with { Unnoticed = [.. replicas.Where(n => !damage.HasQuorum && site.SetUp.IsOnReplica(n))] };
        var servers = site.Members.Length == 1 ? SetUp.Servers : replicas.Where(n => damage.HasQuorum && site.SetUp.IsOnReplica(n));
        return Unplug(
            damage with { Servers = servers.ToImmutableDictionary(server => server, _ => ServerFault.ServerUnplugged) },
            replicas.Select(n => $"lb-{n}"), Topology.PrivateSwitch, Topology.PublicSwitch);
    }

    /// <summary>The machines are restored from images, each of which lacks a later write.</summary>
    /// <param name="isLate">Whether they elect a leader before they reach the others.</param>
    private async Task<Fault> RollBackAsync(ImmutableArray<int> replicas, bool isLate)
    {
        var (images, others, power) = (new List<DiskImage>(), site.Members.RemoveRange(replicas), CutPower(replicas));
        List<string> written = [];
        foreach (var replica in replicas)
        {
            images.Add(new(Cluster, replica));
            written.Add($"198.51.{++_writes}.0/24");
            await site.GalectlAsync(1, "block", written[^1], "--wait");
            // The disks learn a moment later that it is committed.
            await Task.Delay(TimeSpan.FromSeconds(0.5));
        }

        return power with { End = RestoreAsync, Check = CheckAsync };

        async Task RestoreAsync()
        {
            images.ForEach(image => image.Restore());
            foreach (var (one, other) in from a in replicas from b in others where isLate select (a, b))
            {
                await Task.WhenAll(Partition.CutPeersAsync(one, other), Partition.CutPeersAsync(other, one));
            }

            await power.End();
            await (isLate ? Cluster.WaitForLeaderAsync(replicas) : Task.CompletedTask);
            await Partition.HealAsync();
        }

        async Task CheckAsync()
        {
            await Eventually.HoldsAsync("all replicas have the same blocks", async () =>
                (await Task.WhenAll(site.Members.Select(BlocksAsync))).Distinct().Count() == 1);
            var blocks = await BlocksAsync(1);
            if (written.SkipLast(others.IsEmpty ? 1 : 0).Any(prefix => !blocks.Contains(prefix, StringComparison.Ordinal)))
            {
                tell("writes are lost");
                await Cluster.Api(1).WaitForFindingAsync("risk changes_lost");
            }

            site.Members.SelectMany(n => Directory.GetDirectories(DiskImage.DirectoryOf(Cluster, n), "lost-changes-*")).ToList()
                .ForEach(kept => Directory.Delete(kept, recursive: true));
        }

        async Task<string> BlocksAsync(int replica) => string.Join(
            ' ',
            (await Cluster.Api(replica).GetAsync("/api/v1/blocks")).GetProperty("blocks").EnumerateArray()
                .Select(block => block.GetProperty("cidr").GetString()));
    }

    /// <summary>The machines lose their network, their processes and what GaleLB has put into their kernels.</summary>
    private Fault CutPower(ImmutableArray<int> replicas, Action? beforeBoot = null)
    {
        var cables = Unplug(replicas);
        var servers = replicas.Where(site.SetUp.IsOnReplica).ToImmutableDictionary(server => server, _ => ServerFault.ServerStops);
        return new(cables.Damage with { LosesFlows = true, Servers = servers }, OffAsync, OnAsync);

        async Task OffAsync()
        {
            await cables.Begin();
            Daemon.KillTogether([.. replicas.Select(Cluster.Replica), .. servers.Keys.Where(site.SetUp.IsRegistered).Select(site.Agent)]);
            await Task.WhenAll(servers.Keys.Select(server => site.Server(server).StopAsync()));
        }

        async Task OnAsync()
        {
            await Task.WhenAll(replicas.Where(site.SetUp.IsBalancer).Select(replica => site.GaleLbAsync(replica, "--detach")));
            beforeBoot?.Invoke();
            await cables.End();
            foreach (var replica in replicas)
            {
                await (servers.ContainsKey(replica) ? site.StartServerAsync(replica) : Task.CompletedTask);
                Cluster.StartReplica(replica);
            }
        }
    }
}
