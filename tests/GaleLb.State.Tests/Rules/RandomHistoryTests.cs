using System.Collections.Immutable;
using System.Net;
using GaleLb.Decisions.Preview;
using GaleLb.State.Blocks;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;
using GaleLb.State.Settings;
using GaleLb.State.Snapshots;

namespace GaleLb.State.Tests.Rules;

/// <summary>Applies random commands. A failure reports its seed and step, and the same seed repeats the same commands.</summary>
[Trait("Category", "Extended")]
public sealed class RandomHistoryTests
{
    private static readonly string[] Names = ["a", "b", "c", "d", "e", "f"];

    [Theory]
    [InlineData(1, 1)]
    [InlineData(2, 1)]
    [InlineData(3, ClusterState.StateVersionMax)]
    [InlineData(4, ClusterState.StateVersionMax)]
    [InlineData(5, ClusterState.StateVersionMax)]
    [InlineData(6, ClusterState.StateVersionMax)]
    [InlineData(7, 6)]
    public void Apply_AnyHistory_KeepsTheInvariants(int seed, uint version)
    {
        Random random = new(seed);
        Cluster cluster = Cluster.BootstrappedAt(
            version, new NodeHealthSettings { BlackListAfterFails = 2, BlackListExpiryMs = 20_000 }, Cluster.Service("s1", 1),
            Cluster.Service("s2", 2));
        for (int step = 0; step < 1500; step++)
        {
            ClusterState before = cluster.State;
            cluster.Wait(random.Next(3) == 0 ? random.Next(40_000) : 0);
            Command command = random.Next(12) == 0
                ? new Batch([.. Enumerable.Range(0, random.Next(1, 6)).Select(_ => Anything(random, cluster.State))])
                : Anything(random, cluster.State);
            CommandAnswer answer = cluster.Apply(command);

            try
            {
                StateInvariants.Check(before, cluster.State);
                if (!answer.IsOk && command is not Batch)
                    Assert.Same(before.Nodes, cluster.State.Nodes);
                if (step % 50 == 0)
                    CheckSnapshot(cluster.State);
            }
            catch (Exception e)
            {
                throw new InvalidOperationException($"seed {seed}, step {step}: {command} was answered {answer}: {e.Message}", e);
            }
        }
    }

    [Theory]
    [InlineData(21)]
    [InlineData(22)]
    [InlineData(23)]
    public void Apply_HistoryWithEditsAndRestores_KeepsTheInvariants(int seed)
    {
        Random random = new(seed);
        Cluster cluster = Cluster.Bootstrapped(new() { BlackListAfterFails = 2 }, Cluster.Service("s1", 1), Cluster.Service("s2", 2));
        ClusterState saved = cluster.State;
        int renames = 0, lingering = 0;
        for (int step = 0; step < 2000; step++)
        {
            ClusterState before = cluster.Wait(random.Next(5_000)).State;
            saved = random.Next(30) == 0 ? before : saved;
            Command command = random.Next(30) switch
            {
                0 => RestoreState.Of(saved, force: true),
                1 when before.Lingering.Min is { } left => new PlaceEmptied(left.Name, left.Place.Generation, left.Since),
                2 => new StageSettings(Edited(random, before)),
                < 9 when before.Staged is { } staged => new SwitchSettings(staged.Index),
                < 9 => new ApplySettings(Edited(random, before), [], Prune: true, random.Next(4) == 0 ? Overrides.Force : Overrides.None),
                _ => Anything(random, before),
            };
            CommandAnswer answer = cluster.Apply(command);
            try
            {
                Assert.True(answer.IsOk || command is not RestoreState);
                Action<ClusterState, ClusterState> check = command is RestoreState ? StateInvariants.CheckRestored : StateInvariants.Check;
                check(before, cluster.State);
                CheckSnapshot(cluster.State with { Events = [] });
                renames += ChangeOutcome.Describe(before, cluster.State, isDryRun: true).Count(note => note.Contains("is the former"));
                lingering += cluster.State.Lingering.Except(before.Lingering).Count;
            }
            catch (Exception e)
            {
                throw new InvalidOperationException($"seed {seed}, step {step}: {command.Kind} was answered {answer}: {e.Message}", e);
            }
        }

        Math.Min(renames, lingering).Should().BeGreaterThan(10);
    }

    /// <summary>Most nodes are up, so that lists are held and failed nodes are kept.</summary>
    [Theory]
    [InlineData(31)]
    [InlineData(32)]
    [InlineData(33)]
    public void Apply_HistoryWithSwitchesAndKeptNodes_AReplicaFromASnapshotAgrees(int seed)
    {
        Random random = new(seed);
        Cluster cluster = Cluster.Bootstrapped(new() { BlackListAfterFails = 2 }, Cluster.Service("s1", 1), Cluster.Service("s2", 2));
        ClusterState saved = cluster.State;
        int held = 0, kept = 0, closed = 0;
        for (int step = 0; step < 2500; step++)
        {
            ClusterState before = cluster.Wait(random.Next(2_000)).State;
            saved = random.Next(30) == 0 ? before : saved;
            Command command = random.Next(100) switch
            {
                0 => RestoreState.Of(saved, force: true),
                < 5 => new ApplySettings(Edited(random, before), [], Prune: true, Overrides.None),
                < 20 => Anything(random, before),
                _ => SwitchOrFailure(random, before),
            };
            CommandAnswer answer = cluster.Apply(command);
            try
            {
                Action<ClusterState, ClusterState> check = command is RestoreState ? StateInvariants.CheckRestored : StateInvariants.Check;
                check(before, cluster.State);
                CheckSnapshot(cluster.State with { Events = [] });
            }
            catch (Exception e)
            {
                throw new InvalidOperationException($"seed {seed}, step {step}: {command} was answered {answer}: {e.Message}", e);
            }

            held += cluster.State.Services.Values.Count(service => service is { IsSwitching: true, IsHeld: true });
            kept += cluster.State.Services.Values.Count(service => service.IsOnFailedNodes);
            closed += cluster.State.Nodes.Values.Count(node => !node.Closed.IsEmpty);
        }

        ((int[])[held, kept, closed]).Should().OnlyContain(steps => steps > 0);
    }

    [Theory]
    [InlineData(11, 3)]
    [InlineData(12, 3)]
    [InlineData(13, ClusterState.StateVersionMax)]
    [InlineData(14, ClusterState.StateVersionMax)]
    [InlineData(15, ClusterState.StateVersionMax)]
    public void Apply_AnyHistory_AgreesWithTheNaiveModel(int seed, uint version)
    {
        NodeHealthSettings health = new()
        {
            BlackListAfterFails = 3,
            BlackListExpiryMs = 20_000,
            MaxEjectSharePermille = 1000,
            ForgetAfterMs = 60_000,
        };
        Random random = new(seed);
        Cluster cluster = Cluster.BootstrappedAt(version, health);
        NaiveNodes naive = new(3, 20_000, 30_000, 60_000, sparesLastNodes: version >= 4, keepsDrains: version >= 12);
        Dictionary<CommandKind, int> accepted = [];
        for (int step = 0; step < 4000; step++)
        {
            cluster.Wait(random.Next(3) == 0 ? random.Next(40_000) : 0);
            Command command = LifecycleCommand(random, cluster.State);

            bool expected = naive.Apply(command, cluster.Time.Milliseconds);
            CommandAnswer answer = cluster.Apply(command);

            if (answer.IsOk != expected || !NaiveNodes.Describe(cluster.State).SequenceEqual(naive.Describe()))
            {
                Assert.Fail($"seed {seed}, step {step}: {command} was answered {answer}, expected {expected};\n"
                    + string.Join('\n', NaiveNodes.Describe(cluster.State)) + "\nbut\n" + string.Join('\n', naive.Describe()));
            }

            if (expected)
                accepted[command.Kind] = accepted.GetValueOrDefault(command.Kind) + 1;
        }

        accepted.Should().HaveCount(14, "every kind of command took effect at least once");
    }

    [Fact]
    public void Apply_SameHistory_IsTheSameStateAndTable()
    {
        (byte[] State, string Digest) Run(bool restart)
        {
            Random random = new(99);
            Cluster cluster = Cluster.Bootstrapped(null, Cluster.Service("s1", 1), Cluster.Service("s2", 2));
            for (int step = 0; step < 800; step++)
            {
                cluster.Wait(random.Next(2_000));
                cluster.Apply(Anything(random, cluster.State));
                if (restart && step % 100 == 50)
                    cluster.Machine.Restore(cluster.State.AppliedIndex, StateSnapshotCodec.Encode(cluster.State));
            }

            return (StateSnapshotCodec.Encode(cluster.State), cluster.Table().Digest);
        }

        (byte[] State, string Digest) one = Run(restart: false);
        (byte[] State, string Digest) other = Run(restart: true);

        one.State.AsSpan().SequenceEqual(other.State).Should().BeTrue();
        one.Digest.Should().Be(other.Digest);
    }

    private static void CheckSnapshot(ClusterState state)
    {
        byte[] bytes = StateSnapshotCodec.Encode(state);
        ClusterState decoded = StateSnapshotCodec.Decode(bytes);
        Assert.True(bytes.AsSpan().SequenceEqual(StateSnapshotCodec.Encode(decoded)));
        Assert.Equal(state.Tally, decoded.Tally);
        Assert.Equal(state.Size.TotalBytes, decoded.Size.TotalBytes);
        Assert.Equal(StateSize.OfOwner(state, ""), StateSize.OfOwner(decoded, ""));
        Assert.Equal(state.Rings, decoded.Rings);
        Assert.Equal(state.AddressHolders, decoded.AddressHolders);
        Assert.Equal(state.Services.Values.Select(Derived), decoded.Services.Values.Select(Derived));

        static object Derived(ServiceRecord s) => (s.Input, s.IsOnBackup, s.IsOnFailedNodes, s.Forwarded.Nodes);
    }

    /// <summary>
    /// Returns a command that the simple model supports: never outdated, forced, and with a separate address for each node.
    /// </summary>
    private static Command LifecycleCommand(Random random, ClusterState state)
    {
        string name = Names[random.Next(Names.Length)];
        LogIndex seen = state.FindNode(name)?.LastChange ?? LogIndex.Zero;
        int address = Array.IndexOf(Names, name) + 1;
        return random.Next(18) switch
        {
            0 => new NodeRegister(name, seen, Cluster.At($"10.0.0.{address}"), random.Next(2) == 0),
            1 or 2 => new NodeReturned(name, seen),
            3 or 4 => new NodeRoutable(name, seen),
            5 => new NodeDown(name, seen, DownReason.Timeout),
            6 => new NodeDown(name, seen, DownReason.NotServing),
            7 => new NodeDown(name, seen, random.Next(2) == 0 ? DownReason.Leaving : DownReason.Silent),
            8 => new NodeFlowsRefused(name, seen),
            9 => new NodeFailsReset(name, seen),
            10 => new NodeForget(name, seen),
            11 => new BlacklistExpired(name, state.Blacklist.GetValueOrDefault(name)?.LastChange ?? LogIndex.Zero),
            12 => new DrainNode(name, Force: true),
            13 => new UndrainNode(name),
            14 => new SetNodeWeight(name, random.Next(3) == 0 ? null : (ushort)random.Next(1001), Force: true),
            15 => random.Next(4) == 0 ? new RemoveNode(name, Force: true) : new NodeReturned(name, seen),
            16 => random.Next(4) == 0
                ? new BanNode(name, random.Next(2) == 0 ? null : 5_000, "", Force: true)
                : new NodeRoutable(name, seen),
            _ => new UnbanNode(name),
        };
    }

    private static Command Anything(Random random, ClusterState state)
    {
        string name = Names[random.Next(Names.Length)];
        LogIndex seen = random.Next(10) == 0 ? new LogIndex((ulong)random.Next(50)) : state.FindNode(name)?.LastChange ?? LogIndex.Zero;
        string service = $"s{random.Next(1, 5)}";
        ClientPrefix prefix = new(IPAddress.Parse($"192.0.{random.Next(3)}.0"), 24);
        if (state.StateVersion >= StateVersions.Findings && random.Next(5) == 0)
            return new SetBypass(name, service, IsBypassed: random.Next(4) != 0);
        if (state.FindService(service) is { IsHeld: true } held && random.Next(5) == 0)
            return new RetryCheck(service, held.CheckChange, Force: random.Next(3) == 0);
        return random.Next(state.StateVersion >= StateVersions.PendingChecks ? 32 : 27) switch
        {
            0 or 1 or 2 => new NodeRegister(name, seen, Description(random), random.Next(4) != 0),
            3 or 4 => new NodeReturned(name, seen),
            5 or 6 or 7 => new NodeRoutable(name, seen),
            8 => new NodeDown(name, seen, (DownReason)random.Next(8)),
            9 => new NodeSuspectCleared(name, seen),
            10 => random.Next(2) == 0 || state.StateVersion < StateVersions.DrainRequests
                ? new NodeServiceHealth(name, seen, random.Next(2) == 0 ? [] : [service]) : new NodeDrainRequests(
                    name, seen, [service], [service]),
            11 => new NodeFlowsRefused(name, seen),
            12 => new NodeFailsReset(name, seen),
            13 => new NodeForget(name, seen),
            14 => new BlacklistExpired(name, state.Blacklist.GetValueOrDefault(name)?.LastChange ?? LogIndex.Zero),
            15 => state.Retired.IsEmpty
                ? new PlaceReleased(new NodeIndex(1), new Generation(1))
                : new PlaceReleased(state.Retired.Values.First().Place.Index, state.Retired.Values.First().Place.Generation),
            16 => new DrainNode(name, random.Next(2) == 0),
            17 => new UndrainNode(name),
            18 => new SetNodeWeight(name, random.Next(3) == 0 ? null : (ushort)random.Next(3), random.Next(2) == 0),
            19 => new RemoveNode(name, random.Next(2) == 0),
            20 => random.Next(2) == 0 ? new BanNode(name, 5_000, "", random.Next(2) == 0) : new UnbanNode(name),
            21 => random.Next(2) == 0 ? new AddService(Cluster.Service(service, (ushort)random.Next(1, 6))) : new RemoveService(service),
            22 => new ReplaceService(Cluster.Service(service, (ushort)random.Next(1, 6)) with
            {
                Scheduler = (Scheduler)random.Next(2),
                BackupNodes = random.Next(2) == 0 ? [] : [name],
                SlowStartMs = random.Next(2) * 30_000,
            }),
            24 or 25 => new DefineNode(Definition(random, name)),
            23 => random.Next(2) == 0 || state.StateVersion < StateVersions.SlowStart
                ? new SetLoadShare(name, (byte)(10 * random.Next(12))) : new AdvanceSlowStart(service),
            30 => new ReplaceService(WithPolicy(random, Cluster.Service(service, (ushort)random.Next(1, 6)))),
            31 => new DeparturesExpired(name),
            27 => new NodeFailureConfirmed(name, seen),
            28 or 29 => new ServiceChecked(
                service, state.FindService(service)?.CheckChange ?? seen,
                [.. state.Nodes.Values.Where(node => node.Place is not null && random.Next(4) != 0).Select(node => node.Place!.Index)]),
            _ => random.Next(2) == 0 ? new BlockClients(prefix, 1_000, "") : new UnblockClients(prefix),
        };
    }

    private static Command SwitchOrFailure(Random random, ClusterState state)
    {
        int number = random.Next(Names.Length);
        string name = Names[number];
        ServiceRecord[] services = [.. state.Services.Values];
        if (services.Length == 0)
            return new AddService(Cluster.Service("s1", 1));
        ServiceRecord service = services[random.Next(services.Length)];
        ImmutableArray<string> some = [.. state.Services.Keys.Where(_ => random.Next(2) == 0)];
        return (state.FindNode(name), random.Next(12)) switch
        {
            (null or { Place: null }, _) => new DefineNode(new(name, IPAddress.Parse($"10.0.1.{number + 1}"), 0, 100, [])),
            ({ Phase: NodePhase.Blacklisted }, _) => new UnbanNode(name),
            ({ Phase: NodePhase.Down } node, _) => new NodeReturned(name, node.LastChange),
            ({ Phase: NodePhase.Probing } node, _) => new NodeRoutable(name, node.LastChange),
            ({ Draining: true }, _) => new UndrainNode(name),
            ({ } node, < 3) => new NodeServiceHealth(name, node.LastChange, some),
            ({ } node, < 5) => new NodeClosedPorts(name, node.LastChange, some),
            ({ } node, 11) when state.StateVersion >= StateVersions.SafeDefaults => new NodeSpared(name, node.LastChange, some),
            (_, < 8) => new ReplaceService(Switched(random, Cluster.Service(service.Name, service.Definition.Port))),
            _ when service.IsHeld => new RetryCheck(service.Name, service.CheckChange, Force: random.Next(4) == 0),
            _ => new ServiceChecked(
                service.Name, service.CheckChange,
                [.. state.Nodes.Values.Where(node => node.Place is not null && random.Next(2) == 0).Select(node => node.Place!.Index)]),
        };
    }

    private static ServiceDefinition Switched(Random random, ServiceDefinition service)
    {
        string[] names = [.. Names];
        random.Shuffle(names);
        bool hasCheck = random.Next(8) > 0;
        return service with
        {
            Protocol = hasCheck ? Protocol.Tcp : Protocol.Udp,
            IsIndependent = !hasCheck && random.Next(2) == 0,
            KeepsFailedNodes = random.Next(3) > 0,
            Probes = random.Next(5) > 0,
            Nodes = new([.. names[..random.Next(3)].Select(name => new ListedNode(name, null))]),
            BackupNodes = random.Next(4) == 0 ? [names[^1]] : [],
            SlowStartMs = random.Next(4) == 0 ? 30_000 : 0,
        };
    }

    /// <summary>Returns the definitions in effect, of which some are renamed, changed, added or removed.</summary>
    private static ClusterSettings Edited(Random random, ClusterState state)
    {
        ClusterSettings file = SettingsInEffect.Of(state);
        IEnumerable<ServiceDefinition> services = file.Services
            .Select(service => random.Next(4) == 0 ? service with { Name = $"s{random.Next(1, 5)}" } : service)
            .Select(service => random.Next(8) == 0 ? WithPolicy(random, Cluster.Service(service.Name, service.Port)) : service)
            .Append(Cluster.Service("s1", 6));
        IEnumerable<NodeDefinition> nodes = file.Nodes.Where(_ => random.Next(10) > 0).Select(node => random.Next(10) switch
        {
            0 => Definition(random, node.Name),
            < 4 => node with { Name = Names[random.Next(Names.Length)] },
            _ => node,
        }).Append(Definition(random, Names[random.Next(Names.Length)]));
        return file with
        {
            Services = [.. services.DistinctBy(service => service.Name).DistinctBy(service => service.Port)],
            Nodes = [.. nodes.DistinctBy(node => node.Name).Where(node => state.FindNode(node.Name) is not { IsStatic: false })],
        };
    }

    private static ServiceDefinition WithPolicy(Random random, ServiceDefinition service)
    {
        string[] names = [.. Names];
        random.Shuffle(names);
        bool isFirst = random.Next(2) == 0, hasBackups = random.Next(2) == 0;
        return service with
        {
            Scheduler = isFirst ? Scheduler.First : Scheduler.LeastConnections,
            Failback = !isFirst || random.Next(2) == 0 ? null : false,
            Nodes = new([.. names[..random.Next(5)].Select(name => new ListedNode(name, random.Next(5) == 0 ? (ushort)0 : null))]),
            BackupNodes = hasBackups ? [.. names[^2..]] : [],
            BackupUse = hasBackups && random.Next(2) == 0 ? BackupUse.First : BackupUse.All,
            FlowGraceMs = random.Next(3) == 0 ? null : random.Next(2) * 10_000,
        };
    }

    private static NodeDefinition Definition(Random random, string name)
    {
        NodeDescription description = Description(random);
        return new(name, description.Address, description.Port, description.Weight, description.Services);
    }

    private static NodeDescription Description(Random random) => Cluster.At(
        $"10.0.0.{random.Next(1, 9)}", (ulong)random.Next(3), (ushort)random.Next(3), (ushort)random.Next(2),
        random.Next(3) switch { 0 => [], 1 => ["s1"], _ => ["s1", "s2"] });
}
