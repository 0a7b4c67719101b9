using System.Collections.Immutable;
using GaleLb.Decisions.Health;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.Simulation.Tests.Serving;

/// <summary>
/// Two nodes that always work. Their heartbeats, or the replicas' checks of them, go to the production <see cref="NodeHealthEvaluator"/> of
/// the leader.
/// </summary>
internal sealed class ModelNodes(Site site)
{
    public static readonly ImmutableArray<NodeDefinition> All = [Layout.Node(1), Layout.Node(2)];

    private static readonly TimeSpan HeartbeatInterval = TimeSpan.FromSeconds(1), DecisionInterval = TimeSpan.FromMilliseconds(100);
    private static readonly ServiceCheck Check = new();

    private readonly Dictionary<Machine, (Term Term, NodeHealthEvaluator Health)> _leaders = [];

    private World World => site.World;

    public void Start()
    {
        foreach (Machine machine in World.Machines)
            World.Every(DecisionInterval, () => Decide(machine));
        foreach (NodeDefinition node in All)
        {
            if (!site.Layout.HasStaticNodes)
                SendHeartbeats(node);
            foreach (Machine machine in site.Layout.HasStaticNodes ? World.Machines : [])
                RunChecks(machine, node.Name);
        }
    }

    private void Decide(Machine machine)
    {
        ModelReplica replica = machine.Replica!;
        if (!replica.Leads || replica.State.AppliedIndex != machine.Log.Index)
            return;
        if (HealthOf(machine) is not { } health)
        {
            _leaders[machine] = (machine.Term, health = new NodeHealthEvaluator { Quorum = replica.Members.Quorum });
            health.BecomeLeader(replica.State, World.Now);
        }

        foreach (Command entry in Batch.Pack(health.Decide(replica.State, World.LogTime, World.Now)))
            replica.Propose(entry);
    }

    private NodeHealthEvaluator? HealthOf(Machine machine) =>
        machine.Replica!.Leads && _leaders.TryGetValue(machine, out var known) && known.Term == machine.Term ? known.Health : null;

    /// <summary>Returns false if the replica cannot pass a heartbeat on, so that its nodes must use another one.</summary>
    private bool Deliver(Machine via, Heartbeat heartbeat)
    {
        ModelReplica replica = via.Replica!;
        if (!replica.HasLeader || !World.Links.CanCall(via.Number, (int)replica.Leadership.Leader.Value))
            return false;
        HealthOf(World.Find(replica.Leadership.Leader))?.Observe(heartbeat, World.Now, via: via.Name);
        return true;
    }

    /// <summary>gale-node waits two intervals for the answer of its replica, and then tries the others, one in each interval.</summary>
    private void SendHeartbeats(NodeDefinition node)
    {
        Heartbeat heartbeat = new(node.Name, node.Describe(instance: 1), ServingStatus.Serving, [], "");
        (int replica, int failures) = (World.Random.Next(World.Machines.Count), 0);
        World.Every(HeartbeatInterval, () =>
        {
            Machine via = World.Machines[replica];
            failures = World.Links.ReachesNodes(via.Number) && Deliver(via, heartbeat) ? 0 : failures + 1;
            if (failures >= 2)
                replica = (replica + 1) % World.Machines.Count;
        });
    }

    /// <summary>A replica checks both addresses of a node at its own moments, and repeats its result in each heartbeat interval.</summary>
    private void RunChecks(Machine machine, string node)
    {
        CheckedAddress first = new(), second = new();
        foreach (CheckedAddress address in new[] { first, second })
            World.Every(TimeSpan.FromMilliseconds(Check.IntervalMs), () => address.Take(World.Links.ReachesNodes(machine.Number)));
        World.Every(HeartbeatInterval, () =>
        {
            ClusterState state = machine.Replica!.State;
            if (state.FindNode(node) is { } record)
                Deliver(machine, Describe(record, state, first, second) with { ForwardsNothing = site.Layout.IsWitness(machine.Number) });
        });
    }

    private Heartbeat Describe(NodeRecord node, ClusterState state, CheckedAddress first, CheckedAddress second) =>
        new(node.Name, node.Definition!.Describe(node.Instance), ServingStatus.Serving, first.Failing, "")
        {
            IsCheck = true,
            ChecksIndex = state.FindChecksIndex().Value,
            Silent = first.Silent,
            SecondSilent = site.Bug == ServingBug.CountSilence ? [] : second.Silent,
            Unreached = first.HasAnswered ? [] : first.Failing,
            Second = new SecondReport(node.SecondPlace!.Address, second.Failing),
        };

    /// <summary>The verdict of one replica about one address, with the default numbers of checks.</summary>
    private sealed class CheckedAddress
    {
        private (bool HasAnswered, int InRow) _last = (true, 0);
        private bool _fails;

        public ImmutableArray<string> Failing => _fails ? [Layout.ServiceName] : [];

        public bool HasAnswered => _last.HasAnswered;

        public ImmutableArray<string> Silent => HasAnswered ? Failing : [Layout.ServiceName];

        public void Take(bool hasAnswered)
        {
            _last = (hasAnswered, _last.HasAnswered == hasAnswered ? _last.InRow + 1 : 1);
            if (_last.InRow >= (hasAnswered ? Check.Rise : Check.Fall))
                _fails = !hasAnswered;
        }
    }
}
