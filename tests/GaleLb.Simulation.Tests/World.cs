using GaleLb.Simulation.Tests.Leases;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Log;

namespace GaleLb.Simulation.Tests;

/// <summary>One run: machines, their network and a queue of events in simulated time. Everything follows from the seed.</summary>
internal sealed class World
{
    private readonly PriorityQueue<Action, (TimeSpan Due, long Number)> _events = new();
    private long _scheduled;

    public World(ulong seed, LeaseBug bug, FaultKinds without = FaultKinds.None, Action<string>? trace = null)
    {
        // Random takes 31 bits, and begins alike for similar ones.
        Random = new Random((int)((seed * 0x9E3779B97F4A7C15) >> 33));
        Bug = bug;
        Trace = trace is null ? null : line => trace($"{Now.TotalMilliseconds,9:F1} ms  {line}");
        Oracle = new AddressOracle(Trace);
        Faults = new FaultInjector(this, without);
        MemberId[] ids = [.. Enumerable.Range(1, Pick([2, 3, 3, 3, 4, 5, 5])).Select(number => new MemberId((ulong)number))];
        Membership members = new(ids.Select(id => new Member(id, $"10.0.0.{id.Value}:9090", MemberRole.Voter)));
        ModelEntry log = new(Term.Zero, members, ClusterState.Empty);
        Machines = [.. ids.Select(id => new Machine(this, id, Faults.ClockRate(), log) { FailoverTime = Faults.FirstTime() })];
    }

    public Random Random { get; }

    public LeaseBug Bug { get; }

    public Action<string>? Trace { get; }

    public AddressOracle Oracle { get; }

    public FaultInjector Faults { get; }

    public IReadOnlyList<Machine> Machines { get; }

    /// <summary>The true time. Only machines have clocks.</summary>
    public TimeSpan Now { get; private set; }

    /// <summary>The number of handled events.</summary>
    public long Steps { get; private set; }

    /// <summary>The machine that leads in the latest term; null if none leads.</summary>
    public Machine? Leader => Machines.Where(m => m.Replica is { Leads: true }).MaxBy(m => m.Term.Value);

    /// <summary>Handles this many events, or fewer if an address gets two holders.</summary>
    public World Run(long steps)
    {
        foreach (Machine machine in Machines)
            machine.Start();
        Operate();
        Faults.Run();
        for (; Steps < steps && Oracle.Violation is null && _events.TryDequeue(out Action? next, out (TimeSpan Due, long) key); Steps++)
        {
            Now = key.Due;
            next();
        }

        return this;
    }

    public Machine Find(MemberId id) => Machines[(int)id.Value - 1];

    public T Pick<T>(IReadOnlyList<T> items) => items[Random.Next(items.Count)];

    /// <summary>Draws a time between two numbers of milliseconds.</summary>
    public TimeSpan Between(int min, int max) => TimeSpan.FromMicroseconds(Random.Next(min * 1000, max * 1000));

    public void After(TimeSpan delay, Action action) => _events.Enqueue(action, (Now + delay, _scheduled++));

    /// <summary>Runs an action in the process that a machine has then, if it has one. A pause delays it.</summary>
    public void After(TimeSpan delay, Machine on, Action<ModelReplica> action) => After(delay, () =>
    {
        if (Now < on.PausedUntil)
            After(on.PausedUntil - Now, on, action);
        else if (on.Replica is { } running)
            action(running);
    });

    public void Send(Machine from, Machine to, Action<ModelReplica> receive)
    {
        if (from == to)
            After(TimeSpan.Zero, to, receive);
        else if (Now >= from.CutUntil && Now >= to.CutUntil && Faults.MessageDelay() is { } delay)
            After(delay, to, receive);
    }

    /// <summary>Gives the leader commands about addresses.</summary>
    private void Operate()
    {
        if (Leader?.Replica is { } leader)
        {
            bool isUpgraded = Machines.All(machine => machine.FailoverTime is not null);
            uint version = isUpgraded ? ClusterState.StateVersionMax : StateVersions.FailoverTimes - 1;
            if (AddressCommands.Missing(leader.State, version) is Command missing)
                leader.Propose(missing);
            else if (Random.Next(10) == 0)
                leader.Propose(AddressCommands.Draw(leader.State, Pick(Machines).Id, Random));
        }

        After(Between(20, 150), Operate);
    }
}
