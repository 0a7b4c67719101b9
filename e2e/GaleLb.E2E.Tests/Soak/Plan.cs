using System.Collections.Immutable;
using System.Security.Cryptography;

namespace GaleLb.E2E.Tests.Soak;

internal enum ChangeKind
{
    AddNode,
    RemoveNode,
    RenameNode,
    RenameService,
    TuneService,
    WeightInFile,
    WeightByCommand,
    DrainNode,
    UndrainNode,
    Backup,
    Restore,
    MoveAddresses,
    DrainReplica,
    UndrainReplica,
    NewServicePort,
    NewNodePort,
    WrongPort,
    WrongPath,
    Grow,
    Shrink,
    AddService,
    RemoveService,
    ManyReloads,
    SwitchNodes,
}

/// <summary>The parts of an upgrade or of a change of the key are separate events, so that others happen between them.</summary>
internal enum Rollout
{
    UpgradeReplicas,
    UpgradeNodes,
    FinishUpgrade,
    NewKey,
    FinishKey,
    Deploy,
}

internal enum ClusterFault
{
    Restart,
    Crash,
    Pause,
    StalledDisk,
    PowerCut,
    Blackout,
    Unplug,
    UnplugMajority,
    UnplugPrivate,
    DeadPrivatePort,
    SwitchOff,
    CutOff,
    CutInbound,
    CutOutbound,
    CutLink,
    CutAll,
    RollBackOne,
    RollBackMajority,
    RollBackAll,
    LostDisk,
    FloatingServerStops,
}

internal enum ServerFault
{
    ServerStops,
    ServerUnplugged,
    ServerBanned,
    AgentStops,
    AgentCrashes,
}

internal enum Attack
{
    Flood,
}

/// <summary>A change, or a fault with its healing. Each kind uses only the values that concern it.</summary>
/// <param name="Kind">One of <see cref="Kinds"/>.</param>
/// <param name="Replica">Gets the requests or the fault; 0 for the leader. The count wraps around at the last member.</param>
/// <param name="Value">A weight, or the seed of new keys or of the order of replicas.</param>
/// <param name="Variant">
/// An edited file is reloaded instead of applied, new replicas have join_only, a restored majority reaches the others late, and a replica
/// stops during a flood.
/// </param>
/// <param name="Also">Hits the server during a fault of the cluster.</param>
internal sealed record Step(
    Enum Kind, int Server = 1, int Service = 0, int Replica = 1, int Value = 100, bool Variant = false, int Seconds = 0,
    ServerFault? Also = null)
{
    public static ImmutableArray<Enum> Kinds { get; } =
    [
        .. Enum.GetValues<ChangeKind>(), .. Enum.GetValues<Rollout>(), .. Enum.GetValues<ClusterFault>(), .. Enum.GetValues<ServerFault>(),
        .. Enum.GetValues<Attack>(),
    ];

    /// <summary>Whether many clients read the REST API during a change.</summary>
    public bool HasReaders => Value % 7 == 0;

    public static Step Draw(Random random)
    {
        // Growth is seldom valid, and restarts are the most common event of a real cluster. A flood hits only one service.
        var kind = random.Pick(
            [.. Kinds.Remove(Rollout.UpgradeReplicas), ChangeKind.Grow, ChangeKind.Grow, ClusterFault.Restart, Attack.Flood, Attack.Flood]);
        // The longest time outlasts flow_grace, and the lifetimes of routes and of the flows of a lost address.
        var seconds = kind is ClusterFault.SwitchOff or ChangeKind.Grow or Attack.Flood
            ? 10
            : random.Pick(1, 1, 4, 4, 4, 10, 10, 10, 10, 15, 15, 50);
        return new(
            kind, random.Pick([.. SetUp.Servers]), random.Next(DefinedService.Count), random.OneIn(3) ? 0 : random.Next(1, 16),
            random.Next(40, 200), random.OneIn(2), seconds,
            kind is ClusterFault && random.OneIn(5) ? random.Pick(ServerFault.ServerStops, ServerFault.ServerUnplugged) : null);
    }

    /// <summary>Returns the change that only this one makes valid, and that chance would seldom give; null if there is none.</summary>
    public Step? Reverse() => Kind switch
    {
        ChangeKind.RemoveNode => this with { Kind = ChangeKind.AddNode },
        ChangeKind.DrainNode => this with { Kind = ChangeKind.UndrainNode },
        ChangeKind.DrainReplica => this with { Kind = ChangeKind.UndrainReplica },
        ChangeKind.Backup => this with { Kind = ChangeKind.Restore },
        ChangeKind.RemoveService => this with { Kind = ChangeKind.AddService },
        Rollout.NewKey => this with { Kind = Rollout.FinishKey },
        _ => null,
    };
}

/// <summary>A cluster and its events. A step that is not valid in its turn is passed over, so any selection of steps can run.</summary>
internal sealed record Plan(string Title, Definitions Definitions, ImmutableArray<Step> Steps)
{
    /// <summary>Whether only order and outcome count, and no time.</summary>
    public bool IsPatient { get; init; }

    /// <summary>Whether the binaries stay those of <see cref="Repository.ReleasedBinary"/>.</summary>
    public bool IsReleased { get; init; }

    /// <summary>Chooses the steps that run, by their numbers from 1 on.</summary>
    public Func<int, Step, bool> Includes { get; init; } = (_, _) => true;

    public SetUp SetUp => Definitions.SetUp;

    public bool StartsReleased => IsReleased || (Steps[0].Kind is Rollout.UpgradeReplicas && Includes(1, Steps[0]));

    public static Plan Draw(int seed, int steps = 20)
    {
        // The first numbers of neighbouring seeds follow a pattern.
        var random = new Random(BitConverter.ToInt32(SHA256.HashData(BitConverter.GetBytes(seed))));
        var definitions = Definitions.Draw(random, SetUp.Draw(random));
        var drawn = Enumerable.Range(0, steps).Select(_ => Step.Draw(random)).ToList();
        if (random.OneIn(3))
        {
            drawn.Insert(random.Next(steps / 2), new(Rollout.UpgradeNodes));
            drawn.Insert(random.Next(steps / 2), new(Rollout.FinishUpgrade));
            // Earlier events would only find the faults of the last release again.
            drawn.Insert(0, new(Rollout.UpgradeReplicas, Value: random.Next(40, 200)));
            definitions = definitions with { Catalog = [.. definitions.Catalog.Select(service => service.WithoutNewKeys())] };
        }
        else if (definitions.SetUp is { Failover: Failover.Bgp } routed)
        {
            var keys = routed.Keys.Draw(random, "public_interface.refuse_other_ports", "false");
            definitions = definitions with { SetUp = routed with { Keys = keys } };
        }

        return new($"seed-{seed}", definitions, [.. drawn, .. drawn.Select(step => step.Reverse()).OfType<Step>()]);
    }
}
