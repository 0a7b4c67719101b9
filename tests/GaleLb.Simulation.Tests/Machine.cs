using GaleLb.Decisions.Leases;
using GaleLb.Simulation.Tests.Leases;
using GaleLb.Simulation.Tests.Serving;
using GaleLb.State.Addresses;
using GaleLb.State.Log;

namespace GaleLb.Simulation.Tests;

/// <summary>A simulated machine with what outlives the replica's process: clock, disk and kernel.</summary>
internal sealed class Machine
{
    private readonly World _world;

    /// <param name="rate">The speed of its clock in percent.</param>
    public Machine(World world, MemberId id, int rate, ModelEntry log)
    {
        (_world, Id, Rate, Log) = (world, id, rate, log);
        Kernel = world.Oracle.AddMachine(Name, () => Clock);
    }

    public MemberId Id { get; }

    public int Number => (int)Id.Value;

    public string Name => $"replica {Id.Value}";

    public int Rate { get; }

    public TimeSpan Clock => new(_world.Now.Ticks * Rate / 100);

    public AddressOracle.Kernel Kernel { get; }

    public Term Term { get; set; }

    /// <summary>The last entry.</summary>
    public ModelEntry Log { get; set; }

    /// <summary>The running process; null if there is none.</summary>
    public ModelReplica? Replica { get; set; }

    /// <summary>The parts of gale-lb that decide whether it serves clients; null in a run that checks only leases.</summary>
    public ModelBalancer? Balancer { get; set; }

    /// <summary>How well it serves clients, as leaders without a <see cref="Balancer"/> see it.</summary>
    public ReplicaFitness Fitness { get; set; } = ReplicaFitness.Unknown;

    public PublicNetworks? Networks { get; set; }

    /// <summary>That of its file.</summary>
    public FailoverTime FailoverTime { get; set; }

    public TimeSpan PausedUntil { get; set; }

    /// <summary>Until when the machine exchanges no messages.</summary>
    public TimeSpan CutUntil { get; set; }

    public void Start()
    {
        if (Replica is not null)
            return;
        Replica = new ModelReplica(_world, this);
        Replica.Start();
    }
}
