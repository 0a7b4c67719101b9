using System.Globalization;
using GaleLb.Consensus.Bootstrapping;
using GaleLb.Consensus.Wire;
using GaleLb.State.Addresses;
using GaleLb.State.Log;
using GaleLb.TestKit;

namespace GaleLb.Consensus.Tests.Campaign;

/// <summary>The result of one seed.</summary>
/// <param name="Violations">One line for each broken rule.</param>
/// <param name="Members">The state of all replicas at the end, if a rule was broken.</param>
/// <param name="Unfinished">Why liveness could not be checked to the end; empty if it was.</param>
/// <param name="Taken">How often a machine began to use an address.</param>
/// <param name="Compared">How often a state or a forwarding table was compared with another one.</param>
/// <param name="HasMissedChange">Whether the plan's <see cref="Absence"/> took place.</param>
/// <param name="Repairs">The logs that were set aside after a <see cref="Rollback"/>; null if the run had none.</param>
/// <param name="Partition">How the <see cref="PartialPartition"/> ended; null if the run had none.</param>
internal sealed record StormResult(
    StormPlan Plan, IReadOnlyList<string> Violations, IReadOnlyList<string> Members, string Unfinished, int Acknowledged, int Leaders,
    int Taken, int Compared, bool HasMissedChange, int? Repairs, PartitionOutcome? Partition);

/// <summary>
/// Runs one seed: replicas with the real engine suffer the faults of a <see cref="StormPlan"/> while clients write and read. Then a
/// minority keeps its fault, and the others must work. Then all faults end, and all replicas must have the same list of commands. In
/// a run with the production state, each service address must have a holder again.
/// </summary>
internal sealed class Storm : IAsyncDisposable
{
    private const int Clients = 3;

    /// <summary>How often the storm looks after its cluster, in milliseconds.</summary>
    private const int StepTime = 20;

    /// <summary>In how many election timeouts after the last fault all replicas must be members with the whole log.</summary>
    private const int CatchUpTimeoutsMax = 10 * LivenessOracle.TimeoutsMax;

    /// <summary>How long a run waits for a cluster that only an operator can complete.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    /// <summary>How much longer a run waits on a machine that is too busy to tell.</summary>
    private static readonly TimeSpan PatienceMax = TimeSpan.FromSeconds(60);

    private static readonly RaftOptions Raft = new() { ElectionTicks = 15, HeartbeatTicks = 3, SnapshotChunkBytes = 500 };

    private readonly string _directory = Directory.CreateTempSubdirectory("galelb-storm-").FullName;
    private readonly StormPlan _plan;
    private readonly SafetyOracle _safety = new();
    private readonly Planter _planter;
    private readonly FaultyNetwork _network;
    private readonly Machine[] _machines;
    private readonly TestCluster _cluster;
    private readonly FaultInjector _injector;
    private readonly Administrator _administrator;
    private readonly LivenessOracle _liveness;
    private readonly ListClients _clients;
    private readonly StateWorkload? _workload;
    private long _stepped = Environment.TickCount64;
    private readonly List<Func<Task>> _lasting = [];
    private readonly PunctualClock _clock;
    private readonly Action<string>? _trace;
    private readonly CancellationToken _cancellation;
    private string _state = "";
    private int _disks;
    private bool _hasMissedChange;
    private Rollback? _rollback;

    private Storm(StormPlan plan, PlantedBug bug, PunctualClock clock, Action<string>? trace, CancellationToken cancellation)
    {
        _cancellation = cancellation;
        _clock = clock;
        _trace = trace;
        _plan = plan;
        _planter = new Planter(bug);
        _network = new FaultyNetwork(plan);
        _machines = [.. Enumerable.Range(0, plan.Count).Select(n => new Machine(n, CreateDisk(n)) { Stops = 1 })];
        _cluster = new TestCluster(
            plan.Count, new SnapshotPolicy { EntriesMax = plan.SnapshotEntries, TrailingEntries = plan.SnapshotEntries / 3 }, _planter.Time)
        {
            Configure = options => options with
            {
                // The production state is larger than the list.
                Raft = plan.HasState ? Raft with { SnapshotChunkBytes = 4000 } : Raft,
                LeaseReads = plan.LeaseReads,
                NewerLogWait = 2 * ElectionTimeout,
                // A leader cannot compare what it has compacted. In production, that takes thousands of entries.
                Snapshots = _rollback is null ? options.Snapshots : options.Snapshots with { TrailingEntries = 100 },
                // A replica that is blocked until a read ends must not recover before the rules are checked.
                ReadTimeout = PatienceMax,
                Bootstrap = new BootstrapOptions { Grace = TimeSpan.FromMilliseconds(100) },
                Store = options.Store with { SegmentBytes = 64 << 10 },
                DiskRetry = TimeSpan.FromMilliseconds(50),
            },
            ElectsByTimeout = true,
            Randomness = new SystemRandomness(),
            OpenDisk = n => _machines[n].Disk,
            CreateMachine = () => new RecordingMachine { Applying = _safety.Applying, SnapshotTime = plan.SnapshotTime },
            WrapMachine = (n, list) =>
                plan.HasState ? _machines[n].State = new ListAndState(list, _safety, entry => _planter.Skips(n, entry)) : list,
            Opened = replica => _safety.Recovered(replica.Self, replica.Log.HardState, replica.Log.LastIndex, replica.Loss),
            Send = Send,
            Carry = (from, to, _, deliver) => _network.Carry(from, to, deliver),
        };
        Random random = new(plan.Seed);
        _injector = new FaultInjector(_cluster, _machines, _network, random, CreateDisk);
        _administrator = new Administrator(_cluster, _machines);
        _liveness = new LivenessOracle(_cluster, _machines, _network, clock);
        _clients = new ListClients(_cluster, Clients, plan.Seed, ElectionTimeout * 2);
        _workload = plan.HasState ? new StateWorkload(_cluster, _machines, _network, plan, bug, Trace) : null;
    }

    /// <summary>The longest election timeout of the replicas.</summary>
    public static TimeSpan ElectionTimeout => new ReplicaOptions { Address = "", Addresses = [], Raft = Raft }.ElectionTimeoutMax;

    /// <summary>
    /// The time since the start in milliseconds. On a busy machine it runs more slowly, so that replicas get as much done between two
    /// faults.
    /// </summary>
    private long Now { get; set; }

    public static async Task<StormResult> RunAsync(
        StormPlan plan, PlantedBug bug, PunctualClock clock, Action<string>? trace = null, CancellationToken cancellation = default)
    {
        await using Storm storm = new(plan, bug, clock, trace, cancellation);
        return await storm.RunAsync();
    }

    public async ValueTask DisposeAsync()
    {
        _workload?.Stop();
        await _clients.DisposeAsync();
        await _cluster.DisposeAsync();
        Directory.Delete(_directory, recursive: true);
    }

    private async Task<StormResult> RunAsync()
    {
        string unfinished = "";
        List<string> violations = [];
        try
        {
            await RageAsync();
            _network.IsCalm = true;
            int before = _clients.Acknowledged;
            // The addresses of the minority move when their leases are over.
            long moved = Now + (_plan.HasState ? (long)(FailoverTime.Default.Wait + ElectionTimeout).TotalMilliseconds : 0);
            await UntilAsync(() => _clients.Acknowledged >= before + Clients && Now >= moved, TimeSpan.FromSeconds(2));
            _workload?.IsCalm = true;
            foreach (Func<Task> end in _lasting)
                await end();
            long calm = _clock.Timeouts;
            if (await UntilAsync(() => AreUpToDate() && _workload?.AreAddressesHeld() != false, Patience))
                violations.AddRange(await CompareAsync());
            else if (!_liveness.IsDue)
                unfinished = "too few logs are complete: an operator has to decide";
            else if (_cluster.Running.Any(IsLeftOut))
                unfinished = "the cluster was formed again without its first leader: an operator has to empty that one";
            else if (_clock.Timeouts < calm + CatchUpTimeoutsMax)
                unfinished = "the machine was too busy";
            else
                violations.Add($"liveness: {Lacking()} after {_clock.Timeouts - calm} election timeouts");
        }
        catch (LivenessException e)
        {
            violations.Add(e.Message);
        }

        _workload?.Stop();
        violations.AddRange(_workload?.Violations ?? []);
        PartitionOutcome? partitioned = null;
        if (!_plan.HasRollback && violations.Count == 0 && unfinished.Length == 0)
        {
            PartialPartition partition = new(_cluster, _machines, _network, _injector, new Random(_plan.Seed), _clock, Trace);
            partitioned = await partition.RunAsync();
            violations.AddRange(partition.Violation is { } violation ? [violation] : []);
        }

        violations.AddRange(_safety.Violations);
        violations.AddRange(_injector.Failures);
        if (_plan.HasRollback && violations.Count == 0 && unfinished.Length == 0)
        {
            _rollback = new Rollback(_cluster, _machines, new Random(_plan.Seed), _clock, Trace);
            violations.AddRange(await _rollback.RunAsync());
        }

        return new StormResult(
            _plan, violations, violations.Count > 0 ? [.. _cluster.Running.Select(Describe)] : [], unfinished, _clients.Acknowledged,
            _safety.Leaders, _workload?.Taken ?? 0, _safety.Compared, _hasMissedChange, _rollback?.Repairs, partitioned);
    }

    private string Lacking() => _workload is not null && AreUpToDate() ? "an address has no holder" : "a replica is not up to date";

    /// <summary>Begins and ends the faults. Those that last are ended later.</summary>
    private async Task RageAsync()
    {
        PriorityQueue<Func<Task>, int> events = new();
        if (_plan.Missed != MissedChange.None)
        {
            await MissChangeAsync();
        }
        else
        {
            foreach (Machine machine in _machines)
                events.Enqueue(() => Started(machine), _plan.Starts[machine.Number]);
        }

        foreach (Fault fault in _plan.Faults)
        {
            events.Enqueue(
                async () =>
                {
                    Trace($"begins: {fault}");
                    if (await _injector.BeginAsync(fault) is not { } end)
                        return;
                    if (fault.Lasts is { } lasts)
                        events.Enqueue(end, (int)Now + lasts);
                    else
                        _lasting.Add(end);
                },
                (int)Now + fault.At);
        }

        while (events.TryPeek(out Func<Task>? next, out int due))
        {
            if (due > Now)
            {
                await StepAsync();
                continue;
            }

            events.Dequeue();
            await next();
        }
    }

    private async Task MissChangeAsync()
    {
        foreach (Machine machine in _machines)
            await Started(machine);
        Absence absence = new(_cluster, _machines, _injector, condition => UntilAsync(condition, Patience));
        if (await absence.RunAsync(_plan.Missed) is not { } end)
            return;
        Trace($"a replica returns that has missed a change of members: {_plan.Missed}");
        _lasting.Add(end);
        _hasMissedChange = true;
    }

    private Task Started(Machine machine)
    {
        machine.Stops--;
        return _injector.ReviveAsync();
    }

    /// <summary>Waits for a condition. Returns false if it is not met in time, although writes are acknowledged or need not be.</summary>
    private async Task<bool> UntilAsync(Func<bool> condition, TimeSpan patience)
    {
        for (long end = Now + (long)patience.TotalMilliseconds; !condition();)
        {
            if (Now > end && (!_liveness.IsDue || _cluster.Running.Any(IsLeftOut)))
                return false;
            if (Now > end + PatienceMax.TotalMilliseconds)
                return false;
            await StepAsync();
        }

        return true;
    }

    private async Task StepAsync()
    {
        await Task.Delay(StepTime, _cancellation);
        long now = Environment.TickCount64;
        Now += Math.Min(now - _stepped, StepTime * 3 / 2);
        _stepped = now;
        await _injector.ReviveAsync();
        _administrator.Act();
        _workload?.Act();
        _cluster.Introduce(_network.IsOpen);
        _liveness.Observe(_clients.Acknowledged);
        TraceState();
        if (_liveness.Violation is { } violation)
            throw new LivenessException(violation);
    }

    private void Trace(string text) => _trace?.Invoke($"seed {_plan.Seed} {Now,6} ms  {text}");

    private void TraceState()
    {
        if (_trace is null)
            return;
        string state = string.Join(
            "; ",
            _cluster.Running.Select(n => n.Replica.Status).Select(s => $"{s.Role} {s.Term}{(s.Loss == LogLoss.None ? "" : $" {s.Loss}")}"));
        if (state == _state)
            return;
        _state = state;
        Trace($"{_clients.Acknowledged} writes, {_liveness.Waited} timeouts{(_liveness.IsDue ? " due" : "")}: {state}");
    }

    private bool AreUpToDate()
    {
        TestCluster.Node[] running = [.. _cluster.Running];
        if (running.Length < _machines.Length || running.FirstOrDefault(n => n.Replica.IsLeading) is not { } leader)
            return false;
        ReplicaStatus leading = leader.Replica.Status;
        return Array.TrueForAll(
            running,
            n => leading.Membership.IsVoter(n.Replica.Self) && n.Replica.Status is { Loss: LogLoss.None } status
            && status.AppliedIndex.Value + 20 > leading.CommitIndex.Value);
    }

    /// <summary>
    /// Whether a replica has a log of its own although the cluster has a placeholder member for it (docs/decisions/0004, "A winner that
    /// never returns").
    /// </summary>
    private bool IsLeftOut(TestCluster.Node node) => !node.Replica.Status.DirectoryEmpty
        && _cluster.Running.Any(
            n => n.Replica.IsLeading && n.Replica.Status.Membership.Find(TestCluster.AddressOf(node.Number)) is { Vacant: true });

    /// <summary>
    /// Reads the list through each replica. A write without an answer may still be applied meanwhile, but nothing else may change.
    /// </summary>
    private async Task<IEnumerable<string>> CompareAsync()
    {
        await _clients.StopAsync();
        List<string> faults = [];
        string[] list = [];
        foreach (TestCluster.Node node in _cluster.Running)
        {
            string[] next = await ReadAsync(node);
            if (!next.AsSpan().StartsWith(list))
            {
                faults.Add(
                    $"replica {node.Number} has a list of {next.Length} commands that does not continue the {list.Length} of the replica "
                    + "before");
            }

            list = next;
        }

        return faults.Concat(_clients.Check(list));
    }

    private async Task<string[]> ReadAsync(TestCluster.Node node)
    {
        Task<ReadResult>? read = null;
        for (long start = _clock.Timeouts; _clock.Timeouts <= start + LivenessOracle.TimeoutsMax;)
        {
            // A read that never ends must not block the run.
            read ??= node.Replica.ReadBarrierAsync(CancellationToken.None);
            await Task.Delay(StepTime, _cancellation);
            if (!read.IsCompleted)
                continue;
            if ((await read).Index is not null)
                return [.. node.Machine.Commands];
            read = null;
        }

        throw new LivenessException($"liveness: replica {node.Number} answers no read");
    }

    private Message Send(Message message)
    {
        Message sent = _planter.Message(message, VotersOf);
        _safety.Sent(sent);
        return sent;
    }

    private IEnumerable<MemberId> VotersOf(MemberId replica) =>
        _cluster.Running.Where(n => n.Replica.Self == replica).SelectMany(n => n.Engine.Log.Members.Membership.Voters);

    private MemoryDisk CreateDisk(int machine) => new(
        Path.Combine(_directory, string.Create(CultureInfo.InvariantCulture, $"{machine}-{_disks++}")), _planter.Disk())
    { SyncTime = _plan.SyncTime };

    private static string Describe(TestCluster.Node node)
    {
        ReplicaStatus s = node.Replica.Status;
        string members = string.Join(
            ", ",
            s.Membership.Members.Select(m => $"{m.Id}{(m.Vacant ? " vacant" : "")}{(m.Role == MemberRole.Voter ? "" : $" {m.Role}")}"));
        return $"{node.Number} {s.Self}: {s.Role}, term {s.Term}, leader {s.Leader}, entries {s.FirstIndex}-{s.LastIndex}, committed "
            + $"{s.CommitIndex}, applied {s.AppliedIndex}, "
            + $"loss {s.Loss}, members [{members}] "
            + $"{s.Bootstrap.Reason}{string.Concat(node.Observer.Notes.TakeLast(4).Select(n => $"\n      {n.ReplaceLineEndings(" ")}"))}";
    }

    private sealed class LivenessException(string message) : Exception(message);
}
