using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;
using GaleLb.State.Settings;

namespace GaleLb.State.Tests.Rules;

/// <summary>
/// A fixed sequence of commands for three services and five nodes, so that their options, owners and failures meet in many
/// combinations. Any change of this class changes the digests of <see cref="ReleasedRulesTests"/>.
/// </summary>
internal sealed class MixedLog(Cluster cluster)
{
    private ulong _seed = 1;

    private ClusterState State => cluster.State;

    public CommandAnswer ApplyNext() =>
        cluster.Wait(OneOf(0, 0, 100, 500, 3000)).Apply(Next(10) == 0 ? new Batch([NextCommand(), NextCommand()]) : NextCommand());

    private Command NextCommand() => Next(20) switch
    {
        < 7 => Recovery(Next(5)),
        < 13 => ChangeOfNode(Next(5)),
        < 19 => ChangeOfService(OneOf("web", "db", "dns")),
        _ => ChangeOfSettings(),
    };

    /// <summary>Takes a node one step towards the rings.</summary>
    private Command Recovery(int number) => State.FindNode($"n{number}") switch
    {
        null or { Place: null } => Registration(number),
        { Phase: NodePhase.Blacklisted } node when Next(3) == 0 => new UnbanNode(node.Name),
        { Phase: NodePhase.Down } node => new NodeReturned(node.Name, node.LastChange),
        { Phase: NodePhase.Probing } node => new NodeRoutable(node.Name, node.LastChange),
        { Draining: true } node => new UndrainNode(node.Name),
        { WeightOverride: 0 } node => new SetNodeWeight(node.Name, null, Force: false),
        { IsSuspect: true } node when Next(3) == 0 => new NodeSuspectCleared(node.Name, node.LastChange),
        { } node => new NodeServiceHealth(node.Name, node.LastChange, []),
    };

    private Command Registration(int number) => number < 3 || State.StateVersion < StateVersions.DefinedNodes
        ? new NodeRegister($"n{number}", cluster.Seen($"n{number}"), Node(number).Describe((ulong)Next(2)), Serving: Next(5) > 0)
        : new DefineNode(Node(number) with { MaxConnections = OneOf(0u, 50u) })
        {
            IsGuarded = State.StateVersion >= StateVersions.StricterCommandGuards && Next(2) == 0,
        };

    private Command ChangeOfNode(int number)
    {
        string name = $"n{number}";
        LogIndex seen = cluster.Seen(name);
        bool force = Next(3) == 0;
        ImmutableArray<string> failing = Some("db", "dns", "web");
        return Next(20) switch
        {
            < 2 when State.StateVersion >= StateVersions.UnreachableSuspects => new NodeUnreachable(name, seen, DownReason.Timeout),
            < 4 => new NodeDown(name, seen, DownReason.Timeout),
            < 6 => new NodeFailureConfirmed(name, seen),
            < 9 => new NodeDrainRequests(name, seen, failing, Some([.. failing])),
            < 11 => Registration(number),
            11 => new NodeDown(name, seen, OneOf(DownReason.Leaving, DownReason.AddressLost, DownReason.Drained, DownReason.Unanswered)),
            12 => new NodeServiceHealth(name, seen, failing),
            13 => new DrainNode(name, force),
            14 => new SetNodeWeight(name, OneOf<ushort?>(null, 0, 50), force),
            15 => OneOf<Command>(new RemoveNode(name, force), new BanNode(name, 5000, "", force)),
            16 => new DeparturesExpired(name),
            17 => OneOf<Command>(new SetLoadShare(name, OneOf<byte>(50, 100)), new UndrainNode(name)),
            _ => OneOf<Command>(
                new NodeFlowsRefused(name, seen), new NodeFailsReset(name, seen), new NodeForget(name, seen), new NodeReturned(name, seen)),
        };
    }

    private Command ChangeOfService(string name) => State.FindService(name) switch
    {
        null => new AddService(Service(name)),
        { Pending: not null } service when Next(3) > 0 => new ServiceChecked(
            name, service.CheckChange, Some([.. State.Nodes.Values.Select(node => node.Place?.Index ?? default)])),
        { SlowStart.Nodes.IsEmpty: false } when Next(2) == 0 => new AdvanceSlowStart(name),
        _ when Next(25) == 0 => new RemoveService(name),
        { } service => new ReplaceService(Changed(service.Definition)),
    };

    private Command ChangeOfSettings()
    {
        NodeHealthSettings health = new()
        {
            BlackListAfterFails = OneOf(1, 2, -1),
            MinRoutable = OneOf(0, 0, 2, 3),
            BlackListExpiryMs = 20_000,
            FlowGraceMs = 2000,
            ForgetAfterMs = 6000,
        };
        ClusterSettings file = OneOf(State.Baseline, new(health, Some(Service("web"), Service("db"))) { Nodes = Some(Node(3)) });
        ClusterSettings group = new(new(), Some(Service("dns"))) { Nodes = Some(Node(4)) };
        return Next(7) switch
        {
            < 2 => State.Staged is { } staged ? new SwitchSettings(staged.Index) : new StageSettings(file),
            < 4 => new ApplySettings(file, [], Prune: Next(3) == 0, Next(2) == 0 ? Overrides.Force : Overrides.None),
            4 => ChangeGroup.To(group, new HashSet<string>(), State, "shop", request: 0, Next(2) == 0 ? Overrides.Force : Overrides.None),
            5 => new RemoveGroup("shop", Force: Next(2) == 0),
            _ => new UnstageSettings(),
        };
    }

    private NodeDefinition Node(int number) => new(
        $"n{number}", IPAddress.Parse($"10.0.0.{(Next(6) == 0 ? 9 : number + 1)}"), OneOf<ushort>(0, 0, 0, 81),
        OneOf<ushort>(100, 100, 50), Next(3) == 0 ? Some("db", "dns", "web") : []);

    private ServiceDefinition Service(string name) => Changed(Cluster.Service(name, 80, $"192.0.2.{Next(8) + 1}"));

    private ServiceDefinition Changed(ServiceDefinition service) => Next(14) switch
    {
        < 2 => service with { Nodes = new(Some<ListedNode>(new("n3"), new("n1", OneOf<ushort?>(null, 0, 20)), new("n0"), new("n*"))) },
        2 => service with { Scheduler = Scheduler.First, Failback = Next(2) == 0 ? null : false, SlowStartMs = 0, MinNodes = 1 },
        3 => service with { Scheduler = OneOf(Scheduler.Maglev, Scheduler.LeastLoad), Failback = null },
        4 => service with { BackupNodes = Some("n2", "n1", "n4"), MinNodes = OneOf<ushort>(1, 1, 2), BackupUse = BackupUse.All },
        5 => service with { BackupUse = BackupUse.First },
        6 => service with { SlowStartMs = OneOf(0, 4000, 20_000) },
        7 => service with { FlowGraceMs = OneOf<long?>(null, 0, 1000, ServiceDefinition.Forever) },
        8 => service with { Protocol = OneOf(Protocol.Tcp, Protocol.Udp), ProxyProtocol = false },
        9 => service with { TargetPort = OneOf<ushort>(80, 82), ProxyProtocol = Next(4) == 0 },
        10 => service with { Forwarding = OneOf(ForwardingMode.L4, ForwardingMode.L3), TargetPort = service.Port, ProxyProtocol = false },
        11 => service with { HealthCheck = new() { Type = CheckType.Http, Port = OneOf<ushort>(0, 90), DrainStatus = 503 } },
        12 => service with { HealthCheck = OneOf<ServiceCheck?>(null, new() { Rise = 1 }, new() { Port = 90 }) },
        _ => service,
    };

    private T OneOf<T>(params T[] values) => values[Next(values.Length)];

    private ImmutableArray<T> Some<T>(params T[] values) => [.. values.Where(_ => Next(2) == 0)];

    /// <summary>A linear congruential generator: the sequence of <see cref="Random"/> may change with the runtime.</summary>
    private int Next(int count)
    {
        _seed = unchecked((_seed * 6364136223846793005) + 1442695040888963407);
        return (int)((_seed >> 33) % (ulong)count);
    }
}
