using System.Text;
using System.Text.Json;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Changes;

/// <summary>Carries out changes, each after its dry run, and knows what the cluster should have then.</summary>
/// <param name="complain">Takes a fault after which the step can continue.</param>
internal sealed class ChangeOperator(Cluster cluster, Action<string> complain)
{
    private const string Wait = "wait=applied&timeout=50s";
    private (byte[] File, Definitions Definitions)? _backup;
    private int _drainedReplica;
    private int _version;

    public Definitions Present { get; private set; } = Definitions.Initial.Without(DefinedNode.Registered);

    /// <summary>The machine that the service with one node at a time uses.</summary>
    public int Writer { get; private set; }

    /// <summary>The connections that may end according to the dry runs of the last change.</summary>
    public HashSet<(ServiceKind Service, int Machine)> Announced { get; } = [];

    /// <summary>Adds the nodes of the file before the other one, so that one of them becomes the writer.</summary>
    public async Task BeginAsync(Func<Task> startGaleNode)
    {
        await cluster.WaitForSourcesAsync(Cluster.AllReplicas);
        await ApplyAsync(1, Present);
        await SettleAsync();
        await startGaleNode();
        Present = Definitions.Initial;
        await SettleAsync();
    }

    /// <summary>Whether a change is valid now. That depends only on the earlier changes, so a seed always gives the same ones.</summary>
    public bool Allows(Change change)
    {
        var node = Present.Nodes.GetValueOrDefault(change.Machine);
        var isInFile = node is { Machine: not DefinedNode.Registered };
        var othersServe = Present.Without(change.Machine).Serving.Any();
        return change.Kind switch
        {
            ChangeKind.AddNode => node is null,
            ChangeKind.RemoveNode => isInFile && othersServe,
            ChangeKind.RenameNode or ChangeKind.NewNodePort => isInFile,
            ChangeKind.WeightInFile => isInFile && node!.Weight != change.Weight,
            ChangeKind.WeightByCommand => node is not null,
            ChangeKind.DrainNode => node is { IsDrained: false } && othersServe,
            ChangeKind.UndrainNode => node is { IsDrained: true },
            ChangeKind.Restore => _backup is not null,
            ChangeKind.DrainReplica => _drainedReplica == 0,
            ChangeKind.UndrainReplica => _drainedReplica != 0,
            _ => true,
        };
    }

    /// <summary>Returns when all kernels use the change.</summary>
    /// <param name="useServices">Lets clients use the services in the middle of a change.</param>
    public async Task CarryOutAsync(Change change, Func<Task> useServices)
    {
        Announced.Clear();
        _version++;
        var node = Present.Nodes.GetValueOrDefault(change.Machine) ?? new DefinedNode(change.Machine, _version);
        var (service, l4) = (Present[change.Service], Present[ServiceKind.L4]);
        await (change.Kind switch
        {
            ChangeKind.AddNode => EditAsync(change, Present.With(node)),
            ChangeKind.RemoveNode =>
                EditAsync(change, Present.Without(node.Machine), (kind, name) => kind == ServiceKind.First && name == node.Name),
            ChangeKind.RenameNode => EditAsync(change, Present.With(node with { Version = _version })),
            ChangeKind.RenameService => EditAsync(change, Present.With(service with { Version = _version })),
            ChangeKind.WeightInFile or ChangeKind.WeightByCommand => WeighAsync(change, node),
            ChangeKind.DrainNode => DrainAsync(change.Replica, node with { IsDrained = true }),
            ChangeKind.UndrainNode => DrainAsync(change.Replica, node with { IsDrained = false }),
            ChangeKind.Backup => BackUpAsync(change.Replica),
            ChangeKind.Restore => RestoreAsync(change.Replica),
            ChangeKind.MoveAddresses => MoveAddressesAsync(change.Replica),
            ChangeKind.DrainReplica => DrainReplicaAsync(change),
            ChangeKind.UndrainReplica => UndrainReplicaAsync(change.Replica),
            ChangeKind.NewServicePort => EditAsync(change, Present.With(l4 with { TargetPort = Definitions.OtherPort(l4.TargetPort) })),
            ChangeKind.NewNodePort => EditAsync(change, Present.With(node with { Port = Definitions.OtherPort(node.Port) })),
            ChangeKind.WrongPort => SlipAsync(change, l4 with { TargetPort = Definitions.ClosedPort }, useServices),
            ChangeKind.WrongPath => SlipAsync(change, service with { Path = "/missing" }, useServices),
            _ => throw new ArgumentOutOfRangeException(nameof(change)),
        });
        await SettleAsync();
    }

    /// <summary>Returns the servers that should get the new connections of a service.</summary>
    public HashSet<string> ServersOf(ServiceKind kind) => kind == ServiceKind.First
        ? [Present.Nodes[Writer].ServerAt(Present.Nodes[Writer].Port)]
        : [.. Present.Serving.Select(node => node.ServerAt(Present[kind].TargetPort))];

    private static string Text(JsonElement element, string name) => element.GetProperty(name).GetString()!;

    private static bool IsHeld(JsonElement service) => service.TryGetProperty("change_held", out var held) && held.GetBoolean();

    private static async Task RunAsync(int replica, string program, params string[] arguments)
    {
        var result = await Command.InAsync(Topology.Replica(replica), Repository.Binary(program), arguments);
        result.ExitCode.Should().Be(0, "{0} {1} is valid ({2})", program, string.Join(' ', arguments), result);
    }

    private async Task EditAsync(Change change, Definitions next, Func<ServiceKind, string, bool>? mayEnd = null)
    {
        await DryRunAsync(HttpMethod.Put, "/api/v1/config?dry_run=true", Encoding.UTF8.GetBytes(next.Toml), mayEnd);
        if (change.Reloads)
        {
            // A reload takes only the keys that differ from the replica's last file, so that file must first be like the cluster.
            await ReloadAsync(change.Replica, Present);
            await ReloadAsync(change.Replica, next);
        }
        else
        {
            await ApplyAsync(change.Replica, next);
        }

        Present = next;
    }

    private Task<JsonElement> ApplyAsync(int replica, Definitions definitions) =>
        cluster.Api(replica).WriteAsync(HttpMethod.Put, "/api/v1/config", Encoding.UTF8.GetBytes(definitions.Toml));

    private async Task ReloadAsync(int replica, Definitions definitions) =>
        await RunAsync(replica, "gale-lb", "--config", await ChangeFixture.WriteFileAsync(cluster, replica, definitions), "--reload");

    /// <summary>Asks all replicas, because each counts only its own L4 connections.</summary>
    /// <param name="mayEnd">Whether the manual lets this change end the connections of a service to a node; null if it ends none.</param>
    private async Task DryRunAsync(HttpMethod method, string path, byte[] body, Func<ServiceKind, string, bool>? mayEnd)
    {
        var answers = await Task.WhenAll(Cluster.AllReplicas.Select(replica => cluster.Api(replica).WriteAsync(method, path, body)));
        var ending = answers.Where(answer => answer.TryGetProperty("report", out _))
            .SelectMany(answer => answer.GetProperty("report").GetProperty("ending").EnumerateArray());
        foreach (var (service, node) in ending.Select(pair => (Text(pair, "service"), Text(pair, "node"))).Distinct())
        {
            if (mayEnd?.Invoke(DefinedService.KindOf(service), node) == true)
            {
                Announced.Add((DefinedService.KindOf(service), DefinedNode.MachineOf(node)));
            }
            else
            {
                complain($"the dry run would end the connections of {service} to {node}, which this change must keep");
            }
        }
    }

    private async Task WeighAsync(Change change, DefinedNode node)
    {
        var (api, path) = (cluster.Api(change.Replica), $"/api/v1/nodes/{node.Name}");
        await (change.Kind == ChangeKind.WeightInFile
            ? EditAsync(change, Present.With(node with { Weight = change.Weight }))
            : api.WriteAsync(HttpMethod.Put, $"{path}/weight?{Wait}", new { weight = change.Weight }));
        var weight = (await api.GetAsync(path)).GetProperty("weight").GetInt32();
        if (weight != change.Weight)
        {
            complain($"{node.Name} has the weight {weight} instead of {change.Weight}");
        }
    }

    /// <summary>The dry run of a drain has no report. It announces a new writer as a change of that service's ring.</summary>
    private async Task DrainAsync(int replica, DefinedNode node)
    {
        var path = $"/api/v1/nodes/{node.Name}/{(node.IsDrained ? "drain" : "undrain")}";
        var rings = (await cluster.Api(replica).WriteAsync(HttpMethod.Post, $"{path}?dry_run=true")).GetProperty("services");
        if (rings.EnumerateArray().Any(ring => Text(ring, "service") == Present[ServiceKind.First].Name))
        {
            Announced.Add((ServiceKind.First, node.Machine));
        }

        await cluster.Api(replica).WriteAsync(HttpMethod.Post, $"{path}?{Wait}");
        Present = Present.With(node);
    }

    private async Task BackUpAsync(int replica)
    {
        using var response = await cluster.Api(replica).SendWithLeaderAsync(HttpMethod.Get, "/api/v1/backup");
        _backup = (await response.EnsureSuccessStatusCode().Content.ReadAsByteArrayAsync(), Present);
    }

    private async Task RestoreAsync(int replica)
    {
        var (file, saved) = _backup!.Value;
        await DryRunAsync(HttpMethod.Post, "/api/v1/restore?force=true&dry_run=true", file, (kind, name) =>
            saved[kind].Name != Present[kind].Name
            || (kind == ServiceKind.First ? saved.Serving : saved.Nodes.Values).All(node => node.Name != name));
        await cluster.Api(replica).WriteAsync(HttpMethod.Post, $"/api/v1/restore?force=true&{Wait}", file);
        Present = saved;
        // An edit removes only what belongs to the file, and restored definitions do not until they are applied.
        await ApplyAsync(replica, saved);
    }

    /// <summary>Moves each service address to the next replica that is not drained.</summary>
    private async Task MoveAddressesAsync(int replica)
    {
        var holders = await cluster.Api(replica).HoldersAsync();
        var usable = Cluster.AllReplicas.Remove(_drainedReplica);
        await Task.WhenAll(Enum.GetValues<ServiceKind>().Select(DefinedService.AddressOf)
            .Select(address => cluster.MoveAsync(address, usable[(usable.IndexOf(holders[address]) + 1) % usable.Length])));
    }

    /// <summary>Drains the replica that has the address of the service.</summary>
    private async Task DrainReplicaAsync(Change change)
    {
        var api = cluster.Api(change.Replica);
        await Eventually.HoldsAsync("the service address has a holder", async () =>
        {
            _drainedReplica = (await api.HoldersAsync())[DefinedService.AddressOf(change.Service)];
            return _drainedReplica != 0;
        });
        await RunAsync(change.Replica, "galectl", "cluster", "drain", await cluster.Api(_drainedReplica).IdAsync(), "--timeout", "60s");
        await Eventually.HoldsAsync($"others have the service addresses of lb-{_drainedReplica}", async () =>
        {
            var holders = await api.HoldersAsync();
            return Present.Services.Select(service => holders[DefinedService.AddressOf(service.Kind)])
                .All(holder => holder != 0 && holder != _drainedReplica);
        });
    }

    private async Task UndrainReplicaAsync(int replica)
    {
        await RunAsync(replica, "galectl", "cluster", "undrain", await cluster.Api(_drainedReplica).IdAsync(), "--timeout", "60s");
        _drainedReplica = 0;
        await cluster.WaitForSourcesAsync(Cluster.AllReplicas);
    }

    /// <summary>Makes a change that no node passes, and reverts it after its checks have failed.</summary>
    private async Task SlipAsync(Change change, DefinedService wrong, Func<Task> useServices)
    {
        var (right, path) = (Present, $"/api/v1/services/{wrong.Name}");
        await EditAsync(change, right.With(wrong));
        JsonElement service = default;
        await Eventually.HoldsAsync($"{wrong.Name} has the results of its new check", async () =>
        {
            service = await cluster.Api(change.Replica).GetAsync(path);
            return IsHeld(service) || !service.GetProperty("checking").GetBoolean();
        });
        if (!IsHeld(service))
        {
            complain($"the change of {wrong.Name} is not pending, although no node passes it");
        }

        await WaitForKernelsAsync();
        await useServices();
        await EditAsync(change, right);
    }

    private async Task SettleAsync()
    {
        foreach (var service in Present.Services)
        {
            var (api, path) = (cluster.Api(1), $"/api/v1/services/{service.Name}");
            var expected = Present.Serving.Select(node => node.Name).ToHashSet(StringComparer.Ordinal);
            await Eventually.HoldsAsync($"{service.Name} has no pending change, and the nodes {string.Join(", ", expected)}", async () =>
            {
                var shown = await api.GetAsync(path);
                var nodes = (await api.GetAsync($"{path}/nodes")).GetProperty("nodes").EnumerateArray()
                    .ToLookup(node => Text(node, "state"), node => Text(node, "id"), StringComparer.Ordinal);
                if (service.Kind == ServiceKind.First)
                {
                    Writer = nodes["active"].Select(DefinedNode.MachineOf).SingleOrDefault();
                }

                var isPending = IsHeld(shown) || shown.GetProperty("checking").GetBoolean();
                return !isPending && nodes.Contains("active") && expected.SetEquals(nodes["active"].Concat(nodes["standby"]));
            });
        }

        await WaitForKernelsAsync();
    }

    private Task WaitForKernelsAsync() => Task.WhenAll(Cluster.AllReplicas.Select(async replica =>
    {
        var index = await cluster.Api(replica).CatchUpAsync();
        await Eventually.HoldsAsync(
            $"the kernel of lb-{replica} has index {index}", async () => (await cluster.Api(replica).StatusAsync()).AppliedIndex >= index);
    }));
}
