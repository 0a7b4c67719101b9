using GaleLb.State.Log;
using GaleLb.Storage;

namespace GaleLb.Consensus.Tests.Campaign;

/// <summary>Begins and ends the faults of a storm, and restarts replicas that end by themselves, as a service manager does.</summary>
internal sealed class FaultInjector(
    TestCluster cluster, IReadOnlyList<Machine> machines, FaultyNetwork network, Random random, Func<int, MemoryDisk> createDisk)
{
    private readonly List<string> _failures = [];

    /// <summary>Why replicas ended by themselves or could not start, although only faults happened that they must survive.</summary>
    public IReadOnlyList<string> Failures => _failures;

    /// <summary>Begins a fault. Returns the action that ends it; null if it does not apply to the cluster as it is now.</summary>
    public async Task<Func<Task>?> BeginAsync(Fault fault)
    {
        Machine[] targets = [.. fault.Machines.Select(Find).Distinct()];
        Machine target = targets[0];
        switch (fault.Kind)
        {
            case FaultKind.Kill:
                return await StopAsync(targets);
            case FaultKind.PowerFailure:
                Func<Task> restart = await StopAsync(targets);
                foreach (Machine machine in targets)
                {
                    machine.Disk.FailPower(random.Next);
                    machine.HadPowerFailure = true;
                }

                return restart;
            case FaultKind.CutLink:
                return targets.Length == 2 ? Cut([(target.Number, targets[1].Number)]) : null;
            case FaultKind.Mute:
                return Cut([.. Others(targets).Select(link => (link.One, link.Other))]);
            case FaultKind.Deafen:
                return Cut([.. Others(targets).Select(link => (link.Other, link.One))]);
            case FaultKind.Isolate:
                return Cut([.. Others(targets).SelectMany(link => new[] { (link.One, link.Other), (link.Other, link.One) })]);
            case FaultKind.SlowDisk:
                return Affect(targets, disk => disk.SyncTime += fault.Amount, disk => disk.SyncTime -= fault.Amount);
            case FaultKind.FullDisk:
                return Affect(targets, disk => disk.IsFull = true, disk => disk.IsFull = false);
            case FaultKind.Damage:
                // After a power failure, damage to the last batch can look like a torn write (docs/decisions/0009).
                if (target.HadPowerFailure || target.Stops > 0)
                    return null;
                restart = await StopAsync(targets);
                target.Disk.Damage(random, fault.DamagesEnd);
                return restart;
            case FaultKind.ReplaceDisk:
                // Empty replicas that cannot reach the others may form another cluster (docs/decisions/0004).
                if (cluster.Running.Count() < machines.Count || cluster.Running.Any(n => n.Replica.Status.DirectoryEmpty))
                    return null;
                restart = await StopAsync(targets);
                target.Disk = createDisk(target.Number);
                return restart;
            case FaultKind.RemoveMember:
                target.IsMember = false;
                return () =>
                {
                    target.IsMember = true;
                    return Task.CompletedTask;
                };
            case FaultKind.Transfer:
                if (cluster.Running.FirstOrDefault(n => n.Replica.IsLeading) is { } leader
                    && cluster.Running.FirstOrDefault(n => n.Number == target.Number) is { } to)
                {
                    _ = leader.Replica.TransferLeadershipAsync(to.Replica.Self, CancellationToken.None);
                }

                return null;
            case FaultKind.LaterTerm:
                if (target.DiskFaults > 0 || !cluster.Running.Any(n => n.Number == target.Number && !n.Replica.Status.DirectoryEmpty))
                    return null;
                restart = await StopAsync(targets);
                target.Disk.RaiseTerm();
                return restart;
            default:
                throw new ArgumentOutOfRangeException(nameof(fault), fault.Kind, "Unknown fault.");
        }
    }

    public async Task ReviveAsync()
    {
        foreach (TestCluster.Node node in cluster.Running.Where(n => n.Replica.Fatal.IsCompleted))
        {
            _failures.Add($"replica {node.Number} ended: {await node.Replica.Fatal}");
            await cluster.KillAsync(node.Number);
        }

        foreach (Machine machine in machines.Where(m => m.Stops == 0 && cluster.Running.All(n => n.Number != m.Number)))
            Start(machine);
    }

    private void Start(Machine machine)
    {
        try
        {
            TestCluster.Node node = cluster.Start(machine.Number);
            if (node.Replica.Status.Loss == LogLoss.Certain && !machine.Disk.IsDamaged)
                _failures.Add($"replica {machine.Number} has lost entries, but its disk has only lost power");
        }
        catch (StorageException e) when (e.Fault == StorageFault.Full)
        {
            // It is started again later.
        }
        catch (Exception e) when (e is StorageException or InvalidDataException)
        {
            _failures.Add($"replica {machine.Number} does not start: {e.Message}");
            machine.Stops++;
        }
    }

    private Machine Find(int number) =>
        machines[number != Fault.Leader ? number : cluster.Running.FirstOrDefault(n => n.Replica.IsLeading)?.Number ?? 0];

    private IEnumerable<(int One, int Other)> Others(Machine[] targets) =>
        from target in targets from machine in machines where !targets.Contains(machine) select (target.Number, machine.Number);

    private async Task<Func<Task>> StopAsync(Machine[] targets)
    {
        foreach (Machine machine in targets)
            machine.Stops++;
        await cluster.KillAsync([.. targets.Select(m => m.Number)]);
        return () =>
        {
            foreach (Machine machine in targets)
                machine.Stops--;
            return ReviveAsync();
        };
    }

    private Func<Task> Cut((int From, int To)[] links)
    {
        foreach ((int from, int to) in links)
            network.Cut(from, to);
        return () =>
        {
            foreach ((int from, int to) in links)
                network.Cut(from, to, -1);
            return Task.CompletedTask;
        };
    }

    private static Func<Task> Affect(Machine[] targets, Action<MemoryDisk> begin, Action<MemoryDisk> end)
    {
        MemoryDisk[] disks = [.. targets.Select(m => m.Disk)];
        foreach (Machine machine in targets)
            machine.DiskFaults++;
        Array.ForEach(disks, begin);
        return () =>
        {
            foreach (Machine machine in targets)
                machine.DiskFaults--;
            Array.ForEach(disks, end);
            return Task.CompletedTask;
        };
    }
}
