using System.Collections.Immutable;
using System.Net;
using GaleLb.Decisions.Leases;
using GaleLb.Simulation.Tests.Leases;
using GaleLb.State.Addresses;

namespace GaleLb.Simulation.Tests;

/// <summary>Causes the faults of one run.</summary>
internal sealed class FaultInjector
{
    private static readonly PublicNetwork[] AllNetworks =
        [new("four", HasLink: true, [IPNetwork.Parse("192.0.2.0/24")]), new("six", HasLink: true, [IPNetwork.Parse("2001:db8::/64")])];

    private readonly World _world;
    private readonly int _intervalMax;

    /// <summary>Draws some kinds of faults, because a cluster seldom gets far with all of them.</summary>
    public FaultInjector(World world, FaultKinds without)
    {
        _world = world;
        _intervalMax = world.Pick([300, 900, 2000]);
        foreach (FaultKinds kind in FaultKindNames.All)
            Kinds |= world.Random.Next(3) == 0 ? FaultKinds.None : kind & ~without;
        SkipDraw();
    }

    public FaultKinds Kinds { get; }

    /// <summary>Draws the speed of a clock in percent. Leases allow a difference of a tenth.</summary>
    public int ClockRate() => _world.Pick([100, 105, 110]) is var rate && Kinds.HasFlag(FaultKinds.Clocks) ? rate : 100;

    /// <summary>Draws the failover time with which a machine begins.</summary>
    public FailoverTime FirstTime()
    {
        SkipDraw();
        return DrawTime();
    }

    /// <summary>Draws how long a message takes; null if it is lost.</summary>
    public TimeSpan? MessageDelay() =>
        Happens(FaultKinds.Loss, oneIn: 30) ? null : _world.Between(0, Happens(FaultKinds.LongDelays, oneIn: 60) ? 900 : 5);

    /// <summary>Draws the time between a leader's decision and its entry.</summary>
    public TimeSpan ProposalDelay() => Happens(FaultKinds.LateProposals, oneIn: 2) ? _world.Between(0, 3000) : TimeSpan.Zero;

    /// <summary>Causes a fault every now and then.</summary>
    public void Run() => _world.After(_world.Between(20, _intervalMax), () =>
    {
        FaultKinds kind = _world.Pick(
        [
            FaultKinds.Partitions, FaultKinds.Crashes, FaultKinds.Pauses, FaultKinds.Transfers, FaultKinds.Successions,
            FaultKinds.Membership, FaultKinds.Fitness, FaultKinds.Links, FaultKinds.FailoverTimes,
        ]);
        if (Kinds.HasFlag(kind))
            Cause(kind, DrawVictim(), _world.Between(50, 1500));
        Run();
    });

    private void Cause(FaultKinds kind, Machine victim, TimeSpan duration)
    {
        _world.Trace?.Invoke($"fault: {kind.Name()}, {victim.Name}, {duration.TotalMilliseconds:F0} ms");
        switch (kind)
        {
            case FaultKinds.Partitions:
                victim.CutUntil = _world.Now + duration;
                break;
            case FaultKinds.Pauses:
                victim.PausedUntil = _world.Now + duration;
                break;
            case FaultKinds.Crashes:
                victim.Replica = null;
                _world.After(_world.Pick([TimeSpan.Zero, duration]), victim.Start);
                break;
            case FaultKinds.Transfers:
                Transfer(TimeSpan.Zero, _world.Pick(_world.Machines));
                break;
            case FaultKinds.Successions:
                // The victim cannot ask the new leader, which later loses its leadership for a moment.
                victim.CutUntil = _world.Now + duration;
                Machine successor = _world.Pick(_world.Machines);
                TimeSpan later = _world.Between(500, 1500);
                Transfer(TimeSpan.Zero, successor);
                Transfer(later, _world.Pick(_world.Machines));
                Transfer(later + _world.Between(20, 600), successor);
                break;
            case FaultKinds.Membership:
                for (int changes = _world.Pick([1, 2, 3]); changes > 0; changes--)
                    _world.After(_world.Between(0, 200), () => _world.Leader?.Replica?.ChangeRole(_world.Pick(_world.Machines).Id));
                break;
            case FaultKinds.Fitness:
                foreach (Machine machine in _world.Machines)
                    machine.Fitness = DrawFitness(isImpaired: machine == victim || _world.Random.Next(4) == 0);
                break;
            case FaultKinds.Links:
                victim.Networks = DrawNetworks();
                _world.After(duration, () => victim.Networks = new([.. AllNetworks]));
                break;
            case FaultKinds.FailoverTimes:
                RestartEach(DrawTime());
                break;
            default:
                throw new ArgumentOutOfRangeException(nameof(kind), kind, "This kind of fault is no event.");
        }
    }

    private FailoverTime DrawTime() => Kinds.HasFlag(FaultKinds.FailoverTimes)
        ? _world.Pick([FailoverTime.Shortest, FailoverTime.Shortest, FailoverTime.Default, new(1500), new(5000), FailoverTime.Longest])
        : FailoverTime.Default;

    /// <summary>Restarts the replicas in any order with another file or release. Their kernels keep the leases.</summary>
    private void RestartEach(FailoverTime time)
    {
        foreach (Machine machine in _world.Machines)
        {
            _world.After(_world.Between(0, 1500), () =>
            {
                _world.Trace?.Invoke($"{machine.Name} restarts with {time}");
                (machine.FailoverTime, machine.Replica) = (time, null);
                machine.Start();
            });
        }
    }

    /// <summary>An impaired replica has an outdated table, or reaches only some of two nodes.</summary>
    private ReplicaFitness DrawFitness(bool isImpaired)
    {
        bool isOutdated = isImpaired && _world.Random.Next(3) == 0;
        int answering = isImpaired && !isOutdated ? _world.Pick([0, 0, 1]) : 2;
        ImmutableSortedDictionary<string, ServiceReach> services = ReplicaFitness.Unknown.Services.Add(
            AddressCommands.Web.Name, new ServiceReach(2, answering, answering == 0));
        return ReplicaFitness.Unknown with { TakesAddresses = true, IsCurrent = !isOutdated, IsOutdated = isOutdated, Services = services };
    }

    /// <summary>Draws interfaces with and without a link. A replica of an earlier release reports none.</summary>
    private PublicNetworks? DrawNetworks() => _world.Pick([0, 1, 2, 2, 2]) is > 0 and int count
        ? new([.. AllNetworks.Take(count).Select(network => network with { HasLink = _world.Random.Next(2) == 0 })])
        : null;

    private void Transfer(TimeSpan delay, Machine to) => _world.After(delay, to, replica => replica.Campaign());

    /// <summary>Prefers the leader and holders of addresses.</summary>
    private Machine DrawVictim() => _world.Pick(
        [.. _world.Machines, .. _world.Machines.Where(m => m.Kernel.UsesAny), .. _world.Machines.Where(m => m == _world.Leader)]);

    /// <summary>The rare seeds of PromiseTests reproduce their schedules only with this number of draws at the start.</summary>
    private void SkipDraw() => _world.Random.Next(2);

    private bool Happens(FaultKinds kind, int oneIn) => _world.Random.Next(oneIn) == 0 && Kinds.HasFlag(kind);
}
