using System.Collections.Immutable;

namespace GaleLb.Consensus.Tests.Campaign;

/// <summary>What happens to a cluster in one run. Everything here follows from the seed.</summary>
internal sealed record StormPlan
{
    private const int Length = 2500;

    public required int Seed { get; init; }

    /// <summary>The number of machines, each with one replica.</summary>
    public required int Count { get; init; }

    /// <summary>When each machine starts, in milliseconds.</summary>
    public required ImmutableArray<int> Starts { get; init; }

    /// <summary>How many of 1000 messages are lost.</summary>
    public required int Loss { get; init; }

    /// <summary>How many of 1000 messages arrive twice.</summary>
    public required int Repetition { get; init; }

    /// <summary>The longest delay of a message in milliseconds. Different delays change the order.</summary>
    public required int DelayMax { get; init; }

    /// <summary>The normal time of a sync, in milliseconds.</summary>
    public required int SyncTime { get; init; }

    /// <summary>The number of entries after which a snapshot is taken.</summary>
    public required int SnapshotEntries { get; init; }

    /// <summary>The time in which a snapshot is encoded, in milliseconds.</summary>
    public required int SnapshotTime { get; init; }

    /// <summary>Whether the leader answers reads under a lease.</summary>
    public required bool LeaseReads { get; init; }

    /// <summary>In order of time.</summary>
    public required ImmutableArray<Fault> Faults { get; init; }

    /// <summary>Whether the replicas also run the production state machine, and hold addresses.</summary>
    public bool HasState { get; init; }

    /// <summary>Whether the replicas are upgraded, and get other failover times.</summary>
    public bool ChangesFailoverTime => HasState && Seed % 4 < 2;

    /// <summary>The change of members that one replica misses before the faults begin.</summary>
    public MissedChange Missed { get; init; }

    /// <summary>Whether the run ends with a <see cref="Rollback"/>. The others end with a <see cref="PartialPartition"/>.</summary>
    public bool HasRollback => !HasState;

    public bool Has(FaultKind kind) => Faults.Any(fault => fault.Kind == kind);

    public static StormPlan Draw(int seed)
    {
        Random random = new(seed);
        int count = random.Next(3) == 0 ? 5 : 3, minority = (count - 1) / 2;
        bool isCleanNetwork = random.Next(3) == 0, startsLate = random.Next(5) == 0;
        StormPlan plan = new()
        {
            Seed = seed,
            Count = count,
            Starts = [.. Enumerable.Range(0, count).Select(
                machine => startsLate && machine >= count - minority ? random.Next(Length) : random.Next(50))],
            Loss = isCleanNetwork ? 0 : random.Next(100),
            Repetition = isCleanNetwork ? 0 : random.Next(100),
            DelayMax = isCleanNetwork ? 0 : random.GetItems([0, 3, 15, 40], 1)[0],
            SyncTime = random.GetItems([0, 0, 1, 5], 1)[0],
            SnapshotEntries = random.GetItems([15, 60, 1000], 1)[0],
            SnapshotTime = random.GetItems([0, 0, 30, 300], 1)[0],
            LeaseReads = random.Next(3) == 0,
            Faults =
                [.. DrawFaults(random, count, minority, startsLate).Append(DrawLast(random, count, minority)).OfType<Fault>()
                    .OrderBy(f => f.At)],
        };
        if (random.Next(2) == 0)
            plan = plan.WithState(random);
        return count == Absence.Machines && random.Next(3) == 0 ? plan.WithAbsence(random) : plan;
    }

    /// <summary>The absence ends with the loss of a minority, so no other fault may last or take a log.</summary>
    private StormPlan WithAbsence(Random random) => this with
    {
        Missed = random.Next(2) == 0 ? MissedChange.Growth : MissedChange.Move,
        Starts = [.. Starts.Select(_ => 0)],
        Faults = [.. Faults.Where(fault => fault.Lasts is not null && !TakesALog(fault.Kind))],
    };

    /// <summary>Whether a fault takes one complete log from the cluster.</summary>
    private static bool TakesALog(FaultKind kind) => kind is FaultKind.Damage or FaultKind.ReplaceDisk or FaultKind.RemoveMember;

    /// <summary>Begins the faults when addresses have holders, and often cuts a replica off for longer than a lease.</summary>
    private StormPlan WithState(Random random)
    {
        const int Preparation = 800;
        IEnumerable<Fault> cuts = Enumerable.Range(0, random.Next(3))
            .Select(_ => Draw(random, FaultKind.Isolate, Count, random.Next(200, Length - 500), random.Next(600, 1000)));
        return this with
        {
            HasState = true,
            Faults = [.. Faults.Concat(cuts).Select(fault => fault with { At = fault.At + Preparation }).OrderBy(fault => fault.At)],
        };
    }

    /// <summary>Draws a few kinds of faults, because a cluster seldom gets far with all of them.</summary>
    private static IEnumerable<Fault> DrawFaults(Random random, int count, int minority, bool startsLate)
    {
        FaultKind[] kinds = random.GetItems(Enum.GetValues<FaultKind>(), 1 + random.Next(5));
        // The loss of more than a minority of the logs loses acknowledged writes in any cluster.
        int losses = startsLate ? 0 : minority;
        for (int rest = 2 + random.Next(10); rest > 0; rest--)
        {
            FaultKind kind = kinds[random.Next(kinds.Length)];
            if (TakesALog(kind) && --losses < 0)
                continue;
            yield return Draw(random, kind, count, random.Next(200, Length), random.Next(50, 900));
        }

        // Replicas that restart during elections must remember their votes.
        if (random.Next(4) == 0)
        {
            for (int at = 300; at < Length; at += random.Next(100, 400))
                yield return Draw(random, random.Next(2) == 0 ? FaultKind.Kill : FaultKind.PowerFailure, count, at, random.Next(20));
        }
    }

    /// <summary>Draws what a minority suffers while the others must work.</summary>
    private static Fault? DrawLast(Random random, int count, int minority)
    {
        if (random.Next(4) == 0)
            return null;
        FaultKind kind = random.GetItems(
            [FaultKind.Kill, FaultKind.PowerFailure, FaultKind.CutLink, FaultKind.Mute, FaultKind.Deafen, FaultKind.Isolate,
                FaultKind.SlowDisk, FaultKind.FullDisk], 1)[0];
        return Draw(random, kind, count, Length, null, 1 + random.Next(minority));
    }

    private static Fault Draw(Random random, FaultKind kind, int count, int at, int? lasts, int machines = 1)
    {
        int[] all = [.. Enumerable.Range(0, count)];
        random.Shuffle(all);
        if (kind == FaultKind.CutLink)
            machines = 2;
        else if (lasts is not null && kind is FaultKind.Kill or FaultKind.PowerFailure)
            machines = random.Next(3) == 0 ? count : 1 + random.Next(count);
        if (random.Next(2) == 0)
            all[0] = Fault.Leader;
        return new Fault(kind, at, lasts, [.. all[..machines]], kind == FaultKind.SlowDisk ? random.Next(20, 500) : 0);
    }
}
