using GaleLb.Simulation.Tests.Leases;
using GaleLb.Simulation.Tests.Serving;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Log;

namespace GaleLb.Simulation.Tests;

/// <summary>One run: machines, their network and a queue of events in simulated time. Everything follows from the seed.</summary>
internal sealed class World
{
    private readonly PriorityQueue<Action, (TimeSpan Due, long Number)> _events = new();
    private long _scheduled;

    /// <param name="replicas">Null to draw their number.</param>
    public World(ulong seed, LeaseBug bug, FaultKinds without = FaultKinds.None, Action<string>? trace = null, int? replicas = null)
    {
        Random = RandomOf(seed);
        Bug = bug;
        Trace = trace is null ? null : line => trace($"{Now.TotalMilliseconds,9:F1} ms  {line}");
        Oracle = new AddressOracle(Trace);
        Faults = new FaultInjector(this, without);
        MemberId[] ids = [.. Enumerable.Range(1, replicas ?? Pick([2, 3, 3, 3, 4, 5, 5])).Select(number => new MemberId((ulong)number))];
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

    public FailedLinks Links { get; set; } = FailedLinks.None;

    /// <summary>Gets each assignment of an address that a leader appends to its log.</summary>
    public Action<AssignAddress>? Assigned { get; set; }

    /// <summary>The true time. Only machines have clocks.</summary>
    public TimeSpan Now { get; private set; }

    public LogTime LogTime => new((long)Now.TotalMilliseconds);

    /// <summary>The number of handled events.</summary>
    public long Steps { get; private set; }

    /// <summary>The machine that leads in the latest term; null if none leads.</summary>
    public Machine? Leader => Machines.Where(m => m.Replica is { Leads: true }).MaxBy(m => m.Term.Value);

    /// <summary>Random takes 31 bits, and begins alike for similar ones.</summary>
    public static Random RandomOf(ulong seed) => new((int)((seed * 0x9E3779B97F4A7C15) >> 33));

    /// <summary>Handles this many events, or fewer if an address gets two holders.</summary>
    public World Run(long steps)
    {
        foreach (Machine machine in Machines)
            machine.Start();
        Operate();
        Faults.Run();
        RunUntil(() => Steps >= steps);
        return this;
    }

    /// <summary>Handles events until a condition holds, or an address gets two holders.</summary>
    public void RunUntil(Func<bool> isDone)
    {
        for (; !isDone() && Oracle.Violation is null && _events.TryDequeue(out Action? next, out (TimeSpan Due, long) key); Steps++)
        {
            Now = key.Due;
            next();
        }
    }

    public Machine Find(MemberId id) => Machines[(int)id.Value - 1];

    public T Pick<T>(IReadOnlyList<T> items) => items[Random.Next(items.Count)];

    /// <summary>Draws a time between two numbers of milliseconds.</summary>
    public TimeSpan Between(int min, int max) => TimeSpan.FromMicroseconds(Random.Next(min * 1000, max * 1000));

    public void After(TimeSpan delay, Action action) => _events.Enqueue(action, (Now + delay, _scheduled++));

    /// <summary>Repeats an action until the run ends. It begins at a random moment of the first interval.</summary>
    public void Every(TimeSpan interval, Action action)
    {
        After(interval * Random.NextDouble(), Repeat);

        void Repeat()
        {
            action();
            After(interval, Repeat);
        }
    }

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
        else if (IsCarried(from, to) && Faults.MessageDelay() is { } delay)
            After(delay, to, receive);
    }

    private bool IsCarried(Machine from, Machine to) => Now >= from.CutUntil && Now >= to.CutUntil && Links.CanCall(from.Number, to.Number);

    /// <summary>Gives the leader commands about addresses.</summary>
    private void Operate()
    {
        if (Leader?.Replica is { } leader)
        {
            if (AddressCommands.Missing(leader.State) is Command missing)
                leader.Propose(missing);
            else if (Random.Next(10) == 0)
                leader.Propose(AddressCommands.Draw(leader.State, Pick(Machines).Id, Random));
        }

        After(Between(20, 150), Operate);
    }
}
