using System.Diagnostics;
using System.Text;
using GaleLb.State.Log;

namespace GaleLb.Consensus.Tests.Campaign;

internal enum PartitionOutcome
{
    /// <summary>A leader has stayed, and so has its successor if a voter could be one.</summary>
    Stable,

    /// <summary>Each voter that talks to a majority has an older log than too many of them. Raft elects nobody then.</summary>
    NoCandidate,

    /// <summary>The leadership has changed while this process was late, which proves nothing.</summary>
    Disturbed,

    Violated,
}

/// <summary>
/// Cuts a random set of links of a calm cluster, some in one direction only, so that some voter still talks to a majority. A minority has
/// old logs, and may have later terms. A leader must emerge and stay, and the same holds for a successor that it chooses.
/// </summary>
internal sealed class PartialPartition(
    TestCluster cluster, Machine[] machines, FaultyNetwork network, FaultInjector injector, Random random, PunctualClock clock,
    Action<string> trace)
{
    /// <summary>Elections that began before a leader's have ended after so many election timeouts.</summary>
    private const int SettlingTimeouts = 3;

    /// <summary>Each voter without a leader campaigns at least twice in so many election timeouts.</summary>
    private const int StayingTimeouts = 4;

    /// <summary>A later term costs one more election, and each needs its time to settle.</summary>
    private const int TimeoutsMax = 2 * (LivenessOracle.TimeoutsMax + SettlingTimeouts);

    private string _links = "";

    public string? Violation { get; private set; }

    private int Quorum => (machines.Length / 2) + 1;

    private Leadership? Leading => cluster.Running.Where(n => n.Replica.IsLeading && HasMajority(n.Number))
        .Select(n => new Leadership(n, n.Engine.Term)).MaxBy(leading => leading.Term);

    public async Task<PartitionOutcome> RunAsync()
    {
        await CutLinksAsync();
        (Leadership? leader, long delays) = await AwaitLeaderAsync();
        if (leader is null)
            return HasCandidate() ? Violate($"no leader has lasted within {TimeoutsMax} election timeouts") : PartitionOutcome.NoCandidate;
        // A delay at the end of this time can still cost the leadership after it.
        long delaysOfTransfer = clock.Delays;
        if (!await LastsAsync(leader, StayingTimeouts))
            return Blame(delays, $"leader {leader.Node.Number} has not stayed");

        TestCluster.Node[] able =
            [.. cluster.Running.Where(n => n != leader.Node && Talk(n.Number, leader.Node.Number) && HasMajority(n.Number))];
        if (able.Length == 0)
            return PartitionOutcome.Stable;
        TestCluster.Node successor = able[random.Next(able.Length)];
        trace($"replica {leader.Node.Number} transfers the leadership to {successor.Number}");
        await leader.Node.Replica.TransferLeadershipAsync(successor.Replica.Self, CancellationToken.None);
        for (long end = clock.Timeouts + LivenessOracle.TimeoutsMax; Leading is null && clock.Timeouts <= end;)
            await StepAsync();
        if (Leading is not { } next || next.Node != successor)
            return Blame(delaysOfTransfer, $"the transfer from {leader.Node.Number} to {successor.Number} has failed");
        return await LastsAsync(next, StayingTimeouts)
            ? PartitionOutcome.Stable
            : Blame(delaysOfTransfer, $"successor {successor.Number} of {leader.Node.Number} has not stayed");
    }

    private async Task CutLinksAsync()
    {
        int[] order = [.. machines.Select(machine => machine.Number)];
        random.Shuffle(order);
        int[] behind = order[..random.Next(Quorum)], later = [.. behind.Where(_ => random.Next(2) == 0)];
        Func<Task>? reconnect = behind.Length == 0 ? null : await injector.BeginAsync(new Fault(FaultKind.Isolate, 0, null, [.. behind]));
        for (long end = clock.Timeouts + LivenessOracle.TimeoutsMax; !await TryWriteAsync() && clock.Timeouts <= end;)
            await StepAsync();
        foreach (int number in later)
        {
            if (await injector.BeginAsync(new Fault(FaultKind.LaterTerm, 0, null, [number])) is { } restart)
                await restart();
        }

        (int From, int To)[] cut = DrawLinks();
        foreach ((int from, int to) in cut)
            network.Cut(from, to);
        await (reconnect?.Invoke() ?? Task.CompletedTask);
        _links = $"failed links [{string.Join(' ', cut.Select(link => $"{link.From}>{link.To}"))}], old logs [{string.Join(' ', behind)}], "
            + $"later terms [{string.Join(' ', later)}]";
        trace(_links);
    }

    private (int From, int To)[] DrawLinks()
    {
        int[] numbers = [.. machines.Select(machine => machine.Number)];
        while (true)
        {
            List<(int From, int To)> cut = [];
            foreach ((int one, int other) in numbers.SelectMany(one => numbers[(one + 1)..], (one, other) => (one, other)))
            {
                // Half of the links work, and a quarter fail in both directions.
                int fate = random.Next(8);
                if (fate is 0 or 1 or 2)
                    cut.Add((one, other));
                if (fate is 0 or 1 or 3)
                    cut.Add((other, one));
            }

            if (numbers.Any(one => numbers.Count(other => !cut.Contains((one, other)) && !cut.Contains((other, one))) >= Quorum))
                return [.. cut];
        }
    }

    /// <summary>Returns a leader that has settled and committed a write, and the delays of this process before that time.</summary>
    private async Task<(Leadership? Leader, long Delays)> AwaitLeaderAsync()
    {
        long begun = Stopwatch.GetTimestamp();
        for (long end = clock.Timeouts + TimeoutsMax; clock.Timeouts <= end; await StepAsync())
        {
            long delays = clock.Delays;
            if (Leading is { } leader && await TryWriteAsync() && await LastsAsync(leader, SettlingTimeouts))
                return (leader, delays);
            if (Leading is null && !HasCandidate() && Stopwatch.GetElapsedTime(begun) > SettlingTimeouts * Storm.ElectionTimeout)
                break;
        }

        return default;
    }

    private async Task<bool> LastsAsync(Leadership leader, int timeouts)
    {
        for (long begun = Stopwatch.GetTimestamp(); Leading == leader; await StepAsync())
        {
            if (Stopwatch.GetElapsedTime(begun) >= timeouts * Storm.ElectionTimeout)
                return true;
        }

        return false;
    }

    private async Task<bool> TryWriteAsync() => Leading is { } leader
        && await leader.Node.Replica.ProposeAsync(Encoding.UTF8.GetBytes("partition"), default) is { Outcome: ProposalOutcome.Committed };

    private Task StepAsync()
    {
        cluster.Introduce(network.IsOpen);
        return Task.Delay(20);
    }

    /// <summary>Whether some voter talks to a majority whose logs are not newer than its own.</summary>
    private bool HasCandidate() => cluster.Running.Any(one => cluster.Running.Count(
        other => Talk(one.Number, other.Number) && !other.Replica.Status.End.IsNewerThan(one.Replica.Status.End)) >= Quorum);

    private bool HasMajority(int number) => machines.Count(other => Talk(number, other.Number)) >= Quorum;

    private bool Talk(int one, int other) => network.IsOpen(one, other) && network.IsOpen(other, one);

    /// <param name="delays">The value of <see cref="PunctualClock.Delays"/> before anything could go wrong.</param>
    private PartitionOutcome Blame(long delays, string what)
    {
        if (clock.Delays == delays)
            return Violate(what);
        trace($"{what}, but this process was late; {_links}");
        return PartitionOutcome.Disturbed;
    }

    private PartitionOutcome Violate(string what)
    {
        Violation = $"partition: {what}; {_links}";
        return PartitionOutcome.Violated;
    }

    private sealed record Leadership(TestCluster.Node Node, Term Term);
}
