using System.Collections.Immutable;
using System.Net;
using GaleLb.Decisions.Health;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using GaleLb.State.Settings;
using GaleLb.State.Snapshots;

namespace GaleLb.State.Tests.Health;

/// <summary>
/// Runs a health evaluator with a state machine in simulated time, in steps of 100 ms. The nodes send heartbeats. The decisions are
/// applied, or lost because of <see cref="Losing"/>, and the answers are stored.
/// </summary>
internal sealed class HealthSimulation
{
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(100);
    private ClusterStateMachine _machine = new();
    private readonly SortedDictionary<string, SimulatedNode> _nodes = new(StringComparer.Ordinal);
    private TimeSpan _appliedAt;

    public HealthSimulation(NodeHealthSettings? health = null, params ServiceDefinition[] services)
        : this(ClusterState.StateVersionMax, health, services)
    {
    }

    public HealthSimulation(uint version, NodeHealthSettings? health = null, params ServiceDefinition[] services)
    {
        Apply(new Bootstrap(new ClusterId(1), 42, new ClusterSettings(
            health ?? new NodeHealthSettings(), services.Length == 0 ? [Cluster.Web] : [.. services])));
        Apply(new RaiseStateVersion(version));
        Check.BecomeLeader(State, Now);
    }

    public NodeHealthEvaluator Check { get; private set; } = new();
    public ClusterState State => _machine.Current;
    public TimeSpan Now { get; private set; } = TimeSpan.FromHours(1);
    public LogTime LogTimeNow => State.LogTime.Plus((long)(Now - _appliedAt).TotalMilliseconds);
    public List<Command> Proposed { get; } = [];
    public Func<Command, bool> Losing { get; set; } = _ => false;

    /// <summary>Whether a majority of the replicas reports its probes of spared nodes.</summary>
    public bool AreProbesAnswered { get; set; } = true;

    public SimulatedNode this[string name] => _nodes[name];
    public NodeRecord Record(string name) => State.FindNode(name.Split('#')[0]) ?? throw new InvalidOperationException($"no node {name}");
    public IEnumerable<string> Ring(string service) => State.Nodes.Values.Where(State.Services[service].HasInRing).Select(n => n.Name);
    public IEnumerable<Command> ProposedFor(string node) => Proposed.Where(c => c is NodeDecision d && d.Node == node);

    /// <summary>
    /// Adds a node that sends heartbeats. If two processes have the same name, their keys differ in the part after '#' in <paramref
    /// name="key"/>.
    /// </summary>
    public SimulatedNode Add(string key, string address, ulong instance = 1)
    {
        SimulatedNode simulated = new(key.Split('#')[0], instance, IPAddress.Parse(address)) { NextAt = Now };
        _nodes.Add(key, simulated);
        return simulated;
    }

    public HealthSimulation AddRoutable(int nodes)
    {
        for (int i = 1; i <= nodes; i++)
            Add($"n{i}", $"10.0.0.{i}");
        return Run(4);
    }

    public HealthSimulation Run(double seconds)
    {
        for (TimeSpan end = Now + TimeSpan.FromSeconds(seconds); Now < end; Now += Step)
        {
            foreach (SimulatedNode simulated in _nodes.Values)
            {
                if (!simulated.Silent && Now >= simulated.NextAt)
                    Beat(simulated);
            }

            Decide();
            ProbeSpared();
        }

        return this;
    }

    /// <summary>Runs until the condition is true and returns the elapsed time. Fails after <paramref name="atMost"/> seconds.</summary>
    public TimeSpan Until(Func<bool> holds, double atMost)
    {
        TimeSpan start = Now;
        while (!holds())
        {
            (Now - start).Should().BeLessThan(TimeSpan.FromSeconds(atMost), "it should have happened by now");
            Run(0.1);
        }

        return Now - start;
    }

    public CommandAnswer Apply(Command command)
    {
        byte[] bytes = CommandCodec.Encode(new CommandEnvelope(command) { LogTime = LogTimeNow }, State.StateVersion);
        ReadOnlyMemory<byte> answer = _machine.Apply(_machine.AppliedIndex.Next(), new Term(1), EntryKind.Command, bytes);
        _appliedAt = Now;
        return CommandAnswerCodec.Decode(answer.Span);
    }

    /// <summary>Makes another replica the leader, so that all volatile data is lost.</summary>
    public void ChangeLeader(TimeSpan without = default)
    {
        Now += without;
        _appliedAt = Now;
        Check = new NodeHealthEvaluator();
        Check.BecomeLeader(State, Now);
    }

    /// <summary>Restarts every replica with the state on its disk.</summary>
    public void RestartAll(TimeSpan without)
    {
        ClusterStateMachine restored = new();
        restored.Restore(_machine.AppliedIndex, StateSnapshotCodec.Encode(State));
        _machine = restored;
        ChangeLeader(without);
    }

    /// <summary>
    /// Changes the settings, as a restart of the last voter with the new file does. The nodes get them with the answer to their next
    /// heartbeat.
    /// </summary>
    public void ChangeSettings(NodeHealthSettings health)
    {
        Apply(new StageSettings(State.Baseline with { NodeHealth = health })).IsOk.Should().BeTrue();
        Apply(new SwitchSettings(State.Staged!.Index)).IsOk.Should().BeTrue();
    }

    /// <summary>Gives the same result for all nodes that the leader wants probed, and runs one step. Returns their names.</summary>
    public string Probe(bool isReached)
    {
        Check.NoteChanges(State, Now);
        ImmutableArray<NodeRecord> nodes = Check.FindNodesToProbe(LogTimeNow, Now);
        foreach (NodeRecord node in nodes)
            Check.Probed(node, isReached);
        Run(0.1);
        return string.Join(' ', nodes.Select(node => node.Name));
    }

    /// <summary>Finds these services closed on the nodes that the leader wants tried, and runs one step. Returns their names.</summary>
    public string ProbePorts(params string[] closed) => ProbePorts(_ => closed);

    public string ProbePorts(Func<string, string[]> closedOn)
    {
        Check.NoteChanges(State, Now);
        ImmutableArray<NodeRecord> nodes = Check.FindPortsToProbe(Now);
        foreach (NodeRecord node in nodes)
            Check.ProbedPorts(node, closedOn(node.Name), NodeReach.Unknown, Now);
        Run(0.1);
        return string.Join(' ', nodes.Select(node => node.Name));
    }

    public HeartbeatAnswer Answer(string key) =>
        HeartbeatAnswer.Of(State, LogTimeNow, _nodes[key].Name, Check.Verdict(_nodes[key].Name, _nodes[key].Instance, Now));

    private void Beat(SimulatedNode simulated)
    {
        ulong? checksIndex = simulated.NamesChecks ? simulated.ChecksIndex ?? State.FindChecksIndex().Value : null;
        Check.Observe(simulated.Heartbeat() with { ChecksIndex = checksIndex }, Now);
        simulated.NextAt = Now + TimeSpan.FromMilliseconds(State.NodeHealth.HeartbeatIntervalMs);
    }

    private void ProbeSpared()
    {
        if (State.Tally.Spared == 0)
            return;
        Check.NoteChanges(State, Now);
        foreach (NodeRecord node in Check.FindPortsToProbe(Now).Where(node => node.IsSpared))
        {
            SimulatedNode simulated = _nodes.Values.First(one => one.Name == node.Name);
            string[] tried = [.. ProbedServices.InUseDespiteFailure(State, node).Select(service => service.Name)];
            NodeReach reach = ProbeTally.Of(AreProbesAnswered ? [tried.Intersect(simulated.OpenPorts).Any()] : (bool[])[], quorum: 1);
            bool isCertain = AreProbesAnswered && simulated.AreOtherPortsClosed;
            Check.ProbedPorts(node, isCertain ? tried.Except(simulated.OpenPorts) : [], reach, Now);
        }
    }

    private void Decide()
    {
        foreach (Command command in Check.Decide(State, LogTimeNow, Now))
        {
            Proposed.Add(command);
            if (!Losing(command))
                Apply(command);
        }
    }
}

/// <summary>A simulated node: the content of its heartbeats, and whether it sends any.</summary>
internal sealed class SimulatedNode(string name, ulong instance, IPAddress address)
{
    public string Name { get; } = name;
    public ulong Instance { get; set; } = instance;
    public IPAddress Address { get; set; } = address;
    public ushort Port { get; set; }
    public ushort Weight { get; set; } = 100;
    public uint MaxConnections { get; set; }
    public ServingStatus Status { get; set; } = ServingStatus.Serving;
    public ImmutableArray<string> Services { get; set; } = [];
    public ImmutableArray<string> NotServing { get; set; } = [];
    public ImmutableArray<string> Draining { get; set; } = [];
    public ImmutableArray<string>? PassedTrials { get; set; }
    public ImmutableArray<LoginResult> Logins { get; set; } = [];
    public uint? Load { get; set; }
    public bool? MayBeOtherRole { get; set; }
    public bool? HasWrongAnswer { get; set; }

    public SecondReport? Second { get; set; }
    public bool Silent { get; set; }

    /// <summary>The services at whose ports a probe reaches it while it is spared. By default, a silent node is dead.</summary>
    public ImmutableArray<string> OpenPorts { get; set; } = [];

    /// <summary>False if a probe cannot tell about the other ports, as with UDP behind a router.</summary>
    public bool AreOtherPortsClosed { get; set; } = true;

    /// <summary>False for a node of an earlier release.</summary>
    public bool NamesChecks { get; set; } = true;

    /// <summary>Null if it has results for each change of a service at once.</summary>
    public ulong? ChecksIndex { get; set; }
    public TimeSpan NextAt { get; set; }

    public Heartbeat Heartbeat() =>
        new(
            Name,
            new NodeDescription(Instance, Address, Port, Weight, NodeDescription.Canonical(Services)) { MaxConnections = MaxConnections },
            Status, NodeDescription.Canonical(NotServing), "")
        {
            Load = Load,
            Draining = Draining,
            PassedTrials = PassedTrials,
            Second = Second,
            Logins = Logins,
            MayBeOtherRole = MayBeOtherRole,
            HasWrongAnswer = HasWrongAnswer,
        };
}
