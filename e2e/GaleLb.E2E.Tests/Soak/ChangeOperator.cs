using System.Text;
using System.Text.Json;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Soak;

/// <summary>Carries out valid changes, each after its dry run.</summary>
/// <param name="complain">Takes a fault after which the step can continue.</param>
internal sealed class ChangeOperator(Site site, Oracle oracle, Promises promises, Clients clients, Action<string> complain)
{
    private const string Wait = "wait=applied&timeout=50s";
    private (byte[] File, Definitions Definitions)? _backup;
    private int _version;

    private Definitions Present => site.Present;

    private Cluster Cluster => site.Cluster;

    /// <summary>Whether a change is valid now. That depends only on the earlier changes, so a seed always gives the same ones.</summary>
    public bool Allows(Step step)
    {
        var (node, service) = (Present.Nodes.GetValueOrDefault(step.Server), ServiceOf(step));
        var isInFile = node is not null && !site.SetUp.IsRegistered(step.Server);
        var othersServe = Present.ServesWithout(step.Server);
        return step.Kind switch
        {
            ChangeKind.AddNode => node is null,
            ChangeKind.RemoveNode => isInFile && othersServe && !Present.NeedsForce(step.Server),
            ChangeKind.RenameNode or ChangeKind.NewNodePort => isInFile,
            ChangeKind.WeightInFile => isInFile && node!.Weight != step.Value,
            ChangeKind.WeightByCommand => node is not null,
            ChangeKind.DrainNode => node is { IsDrained: false } && othersServe,
            ChangeKind.UndrainNode => node is { IsDrained: true },
            ChangeKind.Restore => _backup is not null,
            ChangeKind.MoveAddresses => site.SetUp.Failover == Failover.Arp && site.Balancers.Remove(site.DrainedReplica).Length > 1,
            ChangeKind.DrainReplica => site.SetUp.Failover != Failover.None && site.Members.Length > 1 && site.DrainedReplica == 0,
            ChangeKind.UndrainReplica => site.DrainedReplica != 0,
            ChangeKind.NewServicePort => !service.IsDirect,
            ChangeKind.WrongPort => service is { IsDirect: false, IsUnchecked: false } && service.Keys["check.port"] is null,
            ChangeKind.SwitchNodes => !site.IsPinned && Switched().Length > 0,
            ChangeKind.WrongPath => service.Keys["check.type"] == "http",
            ChangeKind.Grow => site.Members.Length < site.SetUp.Machines,
            ChangeKind.Shrink => site.Members.Length > 1 && site.DrainedReplica == 0
                && Present.Catalog.All(each => each.Entry <= site.Members.Length - 2),
            ChangeKind.AddService => Present.Catalog.Any(each => each.IsAbsent),
            ChangeKind.RemoveService => Present.Services.Length > 1,
            _ => true,
        };
    }

    public Task CarryOutAsync(Step step)
    {
        _version++;
        step = step with { Replica = site.Balancers[Math.Max(0, step.Replica - 1) % site.Balancers.Length] };
        var node = Present.Nodes.GetValueOrDefault(step.Server) ?? new DefinedNode(step.Server, _version);
        var service = ServiceOf(step);
        if (step.Kind is ChangeKind.AddNode or ChangeKind.RemoveNode or ChangeKind.DrainNode or ChangeKind.UndrainNode)
        {
            promises.ServersChange(step.Server);
        }
        else if (step.Kind is ChangeKind.MoveAddresses or ChangeKind.DrainReplica or ChangeKind.UndrainReplica
            or ChangeKind.Grow or ChangeKind.Shrink)
        {
            promises.AddressesMove();
        }

        return step.Kind switch
        {
            ChangeKind.AddNode => EditAsync(step, Present.With(node), (each, _) => each.FailsBack),
            ChangeKind.RemoveNode => EditAsync(
                step, Present.Without(node.Server),
                (each, name) => (each.HasWriter || each.Keys["flow_grace"] == "0s") && name == node.Name),
            ChangeKind.RenameNode => EditAsync(step, Present.With(node with { Version = _version })),
            ChangeKind.RenameService => EditAsync(step, Present.With(service with { Version = _version })),
            ChangeKind.TuneService => EditAsync(step, Present.With(Tune(service, new Random(step.Value)))),
            ChangeKind.WeightInFile or ChangeKind.WeightByCommand => WeighAsync(step, node),
            ChangeKind.DrainNode => DrainAsync(step.Replica, node with { IsDrained = true }),
            ChangeKind.UndrainNode => DrainAsync(step.Replica, node with { IsDrained = false }),
            ChangeKind.Backup => BackUpAsync(step.Replica),
            ChangeKind.Restore => RestoreAsync(step.Replica),
            ChangeKind.MoveAddresses => MoveAddressesAsync(step.Replica),
            ChangeKind.DrainReplica => DrainReplicaAsync(step.Replica, "drain"),
            ChangeKind.UndrainReplica => DrainReplicaAsync(site.DrainedReplica, "undrain"),
            ChangeKind.NewServicePort => EditAsync(
                step, Present.With(service.With("target_port", $"{Definitions.OtherPort((int)service.Keys.Number("target_port", 0))}"))),
            ChangeKind.NewNodePort => EditAsync(step, Present.With(node with { Port = Definitions.OtherPort(node.Port) })),
            ChangeKind.WrongPort => SlipAsync(step, service.With("target_port", $"{Definitions.ClosedPort}")),
            ChangeKind.WrongPath => SlipAsync(step, service.With("check.path", "'/missing'")),
            ChangeKind.AddService => EditAsync(step, Present.With(Present.Catalog.First(each => each.IsAbsent) with { IsAbsent = false })),
            ChangeKind.RemoveService => RemoveServiceAsync(step, service),
            ChangeKind.ManyReloads => ReloadOftenAsync(new Random(step.Value)),
            ChangeKind.SwitchNodes => SwitchAsync(step),
            ChangeKind.Grow => GrowAsync(step),
            ChangeKind.Shrink => ShrinkAsync(),
            _ => throw new ArgumentOutOfRangeException(nameof(step)),
        };
    }

    /// <summary>Replicas do not know the clients of L2 and L3, so a dry run warns. The list admits all clients of the test.</summary>
    private static bool GainsAllowList(DefinedService before, DefinedService after) =>
        before.IsDirect && before.Keys["allow"] is null && after.Keys["allow"] is not null;

    /// <summary>A run can outlast the default timeout of UDP, so a dry run can find idle flows. Those in use must last.</summary>
    private static bool LosesLongTimeout(DefinedService before, DefinedService after) =>
        before.IsUdp && before.Keys["idle_timeout"] is not null && after.Keys["idle_timeout"] is null;

    private static string Text(JsonElement element, string name) => element.GetProperty(name).GetString()!;

    private DefinedService ServiceOf(Step step) => Present.Services[step.Service % Present.Services.Length];

    private DefinedService Tune(DefinedService service, Random random) =>
        site.IsPinned ? service.Tune(random).WithoutNewKeys() : service.Tune(random);

    private byte[] FileOf(Definitions definitions) => Encoding.UTF8.GetBytes(site.FileOf(1, definitions));

    private async Task EditAsync(Step step, Definitions next, Func<DefinedService, string, bool>? mayEnd = null)
    {
        await DryRunAsync(HttpMethod.Put, "/api/v1/config?dry_run=true", FileOf(next), next, mayEnd);
        promises.ServicesChange(next);
        if (step.Variant)
        {
            // A reload takes only the keys that differ from the replica's last file, so it must first read the present one.
            await site.GaleLbAsync(step.Replica, "--reload");
            await site.WriteFileAsync(step.Replica, next);
            await site.GaleLbAsync(step.Replica, "--reload");
        }
        else
        {
            await Cluster.Api(step.Replica).WriteAsync(HttpMethod.Put, "/api/v1/config", FileOf(next));
        }

        site.Present = next;
        await site.WriteFilesAsync();
    }

    /// <summary>Asks all replicas, because each counts only its own L4 connections.</summary>
    /// <param name="mayEnd">Whether the manual lets this change end the connections of a service to a node; null if it ends none.</param>
    private async Task DryRunAsync(
        HttpMethod method, string path, byte[] body, Definitions next, Func<DefinedService, string, bool>? mayEnd)
    {
        var answers = await Task.WhenAll(site.Balancers.Select(replica => Cluster.Api(replica).WriteAsync(method, path, body)));
        var ending = answers.Where(answer => answer.TryGetProperty("report", out _))
            .SelectMany(answer => answer.GetProperty("report").GetProperty("ending").EnumerateArray());
        foreach (var (name, node) in ending.Select(pair => (Text(pair, "service"), Text(pair, "node"))).Distinct())
        {
            var service = Present.Catalog[DefinedService.NumberOf(name)];
            var after = next.Catalog[service.Number];
            if (after.IsAbsent || mayEnd?.Invoke(service, node) == true)
            {
                oracle.AllowEnd(service, DefinedNode.ServerOf(node));
            }
            else if (!GainsAllowList(service, after) && !LosesLongTimeout(service, after))
            {
                complain($"the dry run would end the connections of {name} to {node}, which this change must keep");
            }
        }
    }

    private async Task RemoveServiceAsync(Step step, DefinedService service)
    {
        await EditAsync(step, Present.With(service with { IsAbsent = true }));
        await site.WaitForKernelsAsync();
        if (await clients.IsAnsweredAsync(service))
        {
            complain($"{service.Name} answers although it is removed");
        }
    }

    /// <summary>Reloads each edit on all replicas at once, as a tool for configurations does. It waits for no check.</summary>
    private async Task ReloadOftenAsync(Random random)
    {
        await site.ReloadAllAsync();
        for (var round = 0; round < 20; round++)
        {
            var service = Tune(random.Pick([.. Present.Services]), random);
            site.Present = Present.With(service);
            await site.WriteFilesAsync();
            await site.ReloadAllAsync();
            var scheduler = Text(await Cluster.Api(1).GetAsync($"/api/v1/services/{service.Name}"), "scheduler");
            if (scheduler != (service.Keys["scheduler"] ?? "maglev"))
            {
                complain($"{service.Name} still has the scheduler {scheduler} after reload {round}");
            }
        }
    }

    private async Task WeighAsync(Step step, DefinedNode node)
    {
        var (api, path) = (Cluster.Api(step.Replica), $"/api/v1/nodes/{node.Name}");
        await (step.Kind is ChangeKind.WeightInFile
            ? EditAsync(step, Present.With(node with { Weight = step.Value }))
            : api.WriteAsync(HttpMethod.Put, $"{path}/weight?{Wait}", new { weight = step.Value }));
        var weight = (await api.GetAsync(path)).GetProperty("weight").GetInt32();
        if (weight != step.Value)
        {
            complain($"{node.Name} has the weight {weight} instead of {step.Value}");
        }
    }

    /// <summary>The dry run of a drain has no report. It announces a new writer as a change of that service's ring.</summary>
    private async Task DrainAsync(int replica, DefinedNode node)
    {
        var force = Present.NeedsForce(node.Server) ? "force=true&" : "";
        var path = $"/api/v1/nodes/{node.Name}/{(node.IsDrained ? "drain" : "undrain")}?{force}";
        var rings = (await Cluster.Api(replica).WriteAsync(HttpMethod.Post, $"{path}dry_run=true")).GetProperty("services");
        var losingWriter = Present.Services.Where(service => service.HasWriter && oracle.ServerOf(service) == node.Server);
        foreach (var name in losingWriter.Select(service => service.Name)
            .Except(rings.EnumerateArray().Select(ring => Text(ring, "service"))))
        {
            complain($"the dry run does not announce that {name} gets a new writer");
        }

        await Cluster.Api(replica).WriteAsync(HttpMethod.Post, $"{path}{Wait}");
        site.Present = Present.With(node);
    }

    private async Task BackUpAsync(int replica)
    {
        using var response = await Cluster.Api(replica).SendWithLeaderAsync(HttpMethod.Get, "/api/v1/backup");
        _backup = (await response.EnsureSuccessStatusCode().Content.ReadAsByteArrayAsync(), Present);
    }

    private async Task RestoreAsync(int replica)
    {
        var (file, saved) = _backup!.Value;
        var changed = SetUp.Servers.Where(server => StateIn(saved, server) != StateIn(Present, server)).ToList();
        promises.ServersChange(changed);
        promises.ServicesChange(saved);
        var renamed = Present.Services.Where(service => saved.Catalog[service.Number].Name != service.Name).ToList();
        renamed.ForEach(service => oracle.AllowServers(service, service.Servers));
        await DryRunAsync(HttpMethod.Post, "/api/v1/restore?force=true&dry_run=true", file, saved, (service, name) =>
            renamed.Contains(service) || (service.HasWriter && changed.Count > 0) || saved.Nodes.Values.All(node => node.Name != name));
        await Cluster.Api(replica).WriteAsync(HttpMethod.Post, $"/api/v1/restore?force=true&{Wait}", file);
        site.Present = saved;
        // An edit removes only what belongs to the file, and restored definitions do not until they are applied.
        await Cluster.Api(replica).WriteAsync(HttpMethod.Put, "/api/v1/config", FileOf(saved));
        await site.WriteFilesAsync();

        static (string, bool)? StateIn(Definitions all, int server) =>
            all.Nodes.TryGetValue(server, out var n) ? (n.Name, n.IsDrained) : null;
    }

    /// <summary>Moves each service address to the next replica that is not drained.</summary>
    private async Task MoveAddressesAsync(int replica)
    {
        var holders = await Cluster.Api(replica).HoldersAsync();
        var usable = site.Balancers.Remove(site.DrainedReplica);
        await Task.WhenAll(Present.Services.Where(service => service.Entry == 0).Select(service => service.Address).Distinct()
            .Select(address => Cluster.MoveAsync(address, usable[(usable.IndexOf(holders[address]) + 1) % usable.Length])));
    }

    private async Task DrainReplicaAsync(int replica, string verb)
    {
        promises.HolderChanges(replica);
        await site.GalectlAsync(1, "cluster", verb, await Cluster.Api(replica).IdAsync(), "--wait");
        site.DrainedReplica = verb == "drain" ? replica : 0;
        await Eventually.HoldsAsync("the service addresses have holders that are not drained", async () =>
            site.SetUp.Failover != Failover.Arp || (await Cluster.Api(1).HoldersAsync())
                .Where(held => Present.Services.Any(service => service.Address.Equals(held.Key)))
                .All(held => held.Value != 0 && held.Value != site.DrainedReplica));
    }

    /// <summary>Makes a change that no node passes, and reverts it after its checks have failed.</summary>
    private async Task SlipAsync(Step step, DefinedService wrong)
    {
        var right = Present;
        await EditAsync(step, right.With(wrong));
        await Eventually.HoldsAsync(
            $"{wrong.Name} has the results of its new check", async () => await site.PendingAsync(wrong) != (false, true));
        if (!(await site.PendingAsync(wrong)).IsHeld)
        {
            complain($"the change of {wrong.Name} is not pending, although no node passes it");
        }

        await site.WaitForKernelsAsync();
        await clients.AskEachAsync();
        await EditAsync(step, right);
    }

    /// <summary>Returns the services whose clients may use any node, each with the servers that it does not list.</summary>
    private DefinedService[] Switched() =>
    [
        .. Present.Services.Where(each => each is { IsDirect: false, IsUdp: false, KeepsServer: false, HasBackup: false })
            .Select(each => each with { Servers = SetUp.Servers.RemoveRange(each.Servers), Spares = each.Servers })
            .Where(each => !Present.Serving(each).IsEmpty),
    ];

    /// <summary>Gives a service other servers with one edit, and takes that back. Its open connections must outlast both.</summary>
    private async Task SwitchAsync(Step step)
    {
        var green = Switched()[step.Service % Switched().Length];
        var blue = site.Present = Present.With(green with { Servers = green.Spares, Spares = green.Servers });
        oracle.AllowServers(green, green.Servers);
        await clients.AskEachAsync();
        await EditAsync(step, blue.With(green));
        await site.SettleAsync();
        await clients.WaitForServicesAsync();
        await EditAsync(step, blue);
    }

    /// <summary>Starts two replicas together, and adds them some time later: by a command, or with auto_join by a reload.</summary>
    private async Task GrowAsync(Step step)
    {
        int[] added = [site.Members.Length + 1, site.Members.Length + 2];
        site.Members = site.Members.AddRange(added);
        site.Joining.UnionWith(added.Where(_ => step.Variant));
        await site.WriteFilesAsync();
        Array.ForEach(added, promises.HolderChanges);
        Array.ForEach(added, Cluster.StartReplica);
        await Task.Delay(TimeSpan.FromSeconds(step.Seconds));
        await Task.WhenAll(site.Members.Except(added).Where(_ => site.SetUp.HasAutoJoin).Select(n => site.GaleLbAsync(n, "--reload")));
        foreach (var replica in added)
        {
            await (site.SetUp.HasAutoJoin ? Task.CompletedTask : site.GalectlAsync(1, "cluster", "add", BareReplicas.Address(replica)));
            await Eventually.HoldsAsync($"lb-{replica} has joined", Cluster.Api(replica).IsReadyAsync);
        }
    }

    /// <summary>Takes the last two replicas out, as docs/operations/maintenance.md describes it.</summary>
    private async Task ShrinkAsync()
    {
        foreach (var replica in site.Members.TakeLast(2).Reverse())
        {
            if (site.SetUp.IsBalancer(replica) && site.SetUp.Failover != Failover.None)
            {
                await DrainReplicaAsync(replica, "drain");
            }

            (site.Members, site.DrainedReplica) = (site.Members.Remove(replica), 0);
            if (site.SetUp.HasAutoJoin)
            {
                await site.WriteFilesAsync();
                await site.ReloadAllAsync();
            }

            await site.GalectlAsync(1, "cluster", "remove", await Cluster.Api(replica).IdAsync());
            await Cluster.Replica(replica).TerminateAsync();
            await (site.SetUp.IsBalancer(replica) ? site.GaleLbAsync(replica, "--detach") : Task.CompletedTask);
            Cluster.Disk(replica).Clear();
            await site.SettleAsync();
        }

        await site.WriteFilesAsync();
    }
}
