using System.Collections.Concurrent;
using System.Diagnostics;
using GaleLb.Simulation.Tests.Leases;
using GaleLb.State.Addresses;
using GaleLb.State.Commands;
using GaleLb.State.Log;

namespace GaleLb.Consensus.Tests.Campaign;

/// <summary>
/// Uses the production state of a storm's replicas: they hold addresses by the production leases, and an operator sends commands. No
/// address may have two holders.
/// </summary>
internal sealed class StateWorkload
{
    private readonly long _started = Stopwatch.GetTimestamp();
    private readonly TestCluster _cluster;
    private readonly IReadOnlyList<Machine> _machines;
    private readonly Random _random;
    private readonly PlantedBug _bug;
    private readonly AddressOracle _oracle;
    private readonly AddressOracle.Kernel[] _kernels;

    /// <summary>The last process of each machine.</summary>
    private readonly Dictionary<int, LeaseReplica> _replicas = [];
    private readonly ConcurrentQueue<string> _failures = [];

    public StateWorkload(
        TestCluster cluster, IReadOnlyList<Machine> machines, FaultyNetwork network, StormPlan plan, PlantedBug bug, Action<string> trace)
    {
        (_cluster, _machines, Network, _random, _bug) = (cluster, machines, network, new Random(plan.Seed), bug);
        Files = new FailoverFiles(plan);
        _oracle = new AddressOracle(trace);
        _kernels = [.. machines.Select(machine => _oracle.AddMachine($"replica {machine.Number}", () => Clock))];
    }

    /// <summary>Guards the leases of all replicas and their oracle. The engines run beside it.</summary>
    public Lock Gate { get; } = new();

    public ConfirmationOracle Confirmations { get; } = new();

    public FailoverFiles Files { get; }

    public FaultyNetwork Network { get; }

    /// <summary>The clock of all machines.</summary>
    public TimeSpan Clock => Stopwatch.GetElapsedTime(_started);

    /// <summary>Whether the operator leaves addresses where they are.</summary>
    public bool IsCalm { get; set; }

    public bool IsStopped { get => Volatile.Read(ref field); private set => Volatile.Write(ref field, value); }

    /// <summary>How often a machine began to use an address.</summary>
    public int Taken => _oracle.Taken;

    /// <summary>Read after <see cref="Stop"/>.</summary>
    public IEnumerable<string> Violations => Confirmations.Violations.Concat(_failures).Prepend(_oracle.Violation).OfType<string>();

    public LeaseReplica? Find(MemberId id) => _replicas.Values.FirstOrDefault(replica => replica.Self == id);

    public void Fail(string reason) => _failures.Enqueue(reason);

    /// <summary>Lets new processes ask for leases, and sometimes gives the leader a command. Called periodically.</summary>
    public void Act()
    {
        lock (Gate)
        {
            foreach (TestCluster.Node node in _cluster.Running.Where(n => _replicas.GetValueOrDefault(n.Number)?.Node != n))
            {
                LeaseReplica started = _replicas[node.Number] = new LeaseReplica(this, node, _machines[node.Number].State!, _random, _bug);
                new LeaseHolder(started, _kernels[node.Number], _random, LeaseBug.None).Run();
            }

            if (Leader() is not { } leader)
                return;
            Files.Step(leader.State.FailoverTimes.Granted);
            if ((AddressCommands.Missing(leader.State) ?? Draw(leader)) is { } command)
                leader.Propose(command);
        }
    }

    /// <summary>Whether the cluster has service addresses, and each one has a holder.</summary>
    public bool AreAddressesHeld()
    {
        lock (Gate)
        {
            return Leader()?.State is { } state && AddressCommands.Missing(state) is null
                && ServiceAddresses.Of(state).Values.All(address => Array.Exists(_kernels, kernel => kernel.Left(address).Ticks > 0));
        }
    }

    /// <summary>Ends the requests and answers of all replicas.</summary>
    public void Stop()
    {
        lock (Gate)
            IsStopped = true;
    }

    private LeaseReplica? Leader() =>
        _cluster.Running.Where(n => n.Replica.IsLeading).Select(n => _replicas.GetValueOrDefault(n.Number)).FirstOrDefault();

    private Command? Draw(LeaseReplica leader) => _random.Next(20) switch
    {
        // Earlier versions cannot read all of these commands.
        0 when !IsCalm => AddressCommands.Draw(leader.State, _replicas.Values.ElementAt(_random.Next(_replicas.Count)).Self, _random),
        < 6 => CommandMix.Draw(leader.State, _random),
        _ => null,
    };
}
