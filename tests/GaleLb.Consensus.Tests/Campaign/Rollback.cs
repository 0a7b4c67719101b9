using System.Text;
using GaleLb.State.Log;
using GaleLb.Storage;

namespace GaleLb.Consensus.Tests.Campaign;

/// <summary>
/// Restores machines of a calm cluster from images of different moments. Raft's rules do not hold then. But all replicas must agree in the
/// end, and one that had a write that is lost must have set its log aside, which is what operators see as a finding.
/// </summary>
internal sealed class Rollback(TestCluster cluster, Machine[] machines, Random random, PunctualClock clock, Action<string> trace)
{
    private const int TimeoutsMax = 100;

    private readonly Dictionary<string, LogIndex> _acknowledged = [];
    private readonly HashSet<int> _repaired = [];
    private readonly HashSet<int> _away = [];
    private int _commands;

    public int Repairs => _repaired.Count;

    /// <summary>Returns the broken rules.</summary>
    public async Task<IEnumerable<string>> RunAsync()
    {
        try
        {
            return await RestoreAsync();
        }
        catch (TimeoutException e)
        {
            return [e.Message];
        }
    }

    private async Task<IEnumerable<string>> RestoreAsync()
    {
        Machine[] order = [.. machines];
        random.Shuffle(order);
        int quorum = (machines.Length / 2) + 1;
        Machine[] restored = order[..random.GetItems([1, quorum, quorum, machines.Length], 1)[0]];
        Dictionary<Machine, MemoryDisk> images = [];
        foreach (Machine machine in restored)
        {
            images[machine] = machine.Disk.TakeImage();
            await LiveAsync();
        }

        await cluster.KillAsync([.. restored.Select(machine => machine.Number)]);
        // A machine takes longer to boot than a leader takes to miss it.
        await UntilAsync("the leader steps down", () => restored.Length == 1 || !cluster.Running.Any(n => n.Engine.Cluster.IsElected));
        _away.UnionWith(random.Next(3) > 0 && restored.Length > 1 ? order[quorum..].Select(machine => machine.Number) : []);
        trace($"restores [{string.Join(' ', restored.Select(machine => machine.Number))}]; away are [{string.Join(' ', _away)}]");
        Array.ForEach(machines, machine => cluster.Cut(machine.Number));
        foreach (Machine machine in restored)
        {
            machine.Disk = images[machine];
            cluster.Start(machine.Number);
        }

        (int Replica, string Command)[] had =
        [
            .. from node in cluster.Running
               from write in _acknowledged
               where write.Value <= node.Replica.Status.Committed.Index
               select (node.Number, write.Key),
        ];
        Array.ForEach(machines, machine => cluster.Cut(machine.Number, _away.Contains(machine.Number)));
        _acknowledged.Clear();
        await LiveAsync();
        _away.Clear();
        Array.ForEach(machines, machine => cluster.Cut(machine.Number, isCut: false));
        await UntilAsync("all replicas agree", Agree);
        string[] list = [.. cluster.Running.First().Machine.Commands];
        return
        [
            .. cluster.Running.Where(n => !n.Machine.Commands.SequenceEqual(list)).Select(n => $"rollback: {n.Number} has another list"),
            .. had.Where(one => !list.Contains(one.Command) && !_repaired.Contains(one.Replica)).Select(one => $"rollback: {one} is lost"),
            .. _acknowledged.Keys.Except(list).Where(_ => Repairs == 0).Select(command => $"rollback: the later write {command} is lost"),
        ];
    }

    private bool Agree()
    {
        ReplicaStatus[] all = [.. cluster.Running.Select(node => node.Replica.Status)];
        return all.All(s => s is { LeaderContact: true, Loss: LogLoss.None } && s.AppliedIndex == s.LastIndex)
            && all.DistinctBy(s => (s.Committed, s.Leader)).Count() == 1;
    }

    /// <summary>Some writes and elections, or none.</summary>
    private async Task LiveAsync()
    {
        for (int rest = random.GetItems([0, 0, 3, 20], 1)[0]; ; rest--)
        {
            IReplica? leader = null;
            await UntilAsync("a replica leads", () => (leader = cluster.Running.FirstOrDefault(n => n.Replica.IsLeading)?.Replica) != null);
            if (rest == 0)
                return;
            if (random.Next(10) == 0)
                await leader!.TransferLeadershipAsync(leader.Membership.Voters[random.Next(machines.Length)], CancellationToken.None);
            string command = $"rollback-{_commands++}";
            if (await leader!.ProposeAsync(Encoding.UTF8.GetBytes(command), default) is { Outcome: ProposalOutcome.Committed } result)
                _acknowledged[command] = result.Index;
        }
    }

    /// <summary>Repairs replicas meanwhile, as gale-lb does.</summary>
    private async Task UntilAsync(string what, Func<bool> condition)
    {
        for (long end = clock.Timeouts + TimeoutsMax; !condition(); await Task.Delay(20))
        {
            if (clock.Timeouts > end)
                throw new TimeoutException($"rollback: {TimeoutsMax} election timeouts have passed while waiting until {what}");
            cluster.Introduce((from, to) => !_away.Contains(from) && !_away.Contains(to));
            foreach (TestCluster.Node node in cluster.Running.Where(n => n.Replica.Status.History == LogHistory.MustBeSetAside))
            {
                trace($"replica {node.Number} sets its log aside");
                _repaired.Add(node.Number);
                await cluster.StopAsync(node.Number);
                ReplicaStore.DiscardLog(machines[node.Number].Disk, MemoryLog.Options.Store);
                cluster.Start(node.Number);
            }
        }
    }
}
