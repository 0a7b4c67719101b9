using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Partitions;

/// <summary>A placement, and when it was first seen.</summary>
internal sealed record Move(double At, Placement To);

/// <summary>What happened while the links of a set were down. All times are seconds since the fault began.</summary>
/// <param name="Seconds">How long it was watched. <paramref name="Health"/> is from the end of that time.</param>
/// <param name="Failures">When each failed request began, in their order.</param>
/// <param name="Moves">The first one is the placement before the fault.</param>
internal sealed record Observation(
    double Seconds, int Requests, IReadOnlyList<double> Failures, IReadOnlyList<Move> Moves, IReadOnlyList<HealthAnswer> Health)
{
    /// <summary>The time after which clients must be served, and nothing may move any more.</summary>
    public const double Promised = 30;

    /// <summary>After this time without a failed request or a move, the cluster has settled.</summary>
    private const double Calm = 12;

    /// <summary>Some rules first act after more than 20 s without any sign, so each set outlasts the promised time.</summary>
    private static readonly double Shortest = Campaign.Setting("GALE_PARTITIONS_WATCH", 35);

    /// <summary>When the fault began, to find it in the logs.</summary>
    public DateTime Began { get; init; }

    /// <summary>The last failed requests with their addresses and errors, which tell a lost packet from a refusal.</summary>
    public IReadOnlyList<string> LastErrors { get; init; } = [];

    /// <summary>When the last failed request began; 0 if none failed.</summary>
    public double LastFailure => Failures is [.., var last] ? last : 0;

    /// <summary>Whether requests have failed for the promised time, and never paused for long enough to count as served.</summary>
    public bool HasLongOutage => Failures.Count > 0 && !AreClientsServed && LastFailure - OutageStart >= Promised;

    public bool AreClientsServed => Requests > 0 && Seconds - LastFailure >= Calm;

    /// <summary>Whether more time would change no verdict. A cluster that never settles gets twice the promised time.</summary>
    private bool IsComplete =>
        Seconds >= Shortest && (HasLongOutage || (AreClientsServed && Seconds - Moves[^1].At >= Calm) || Seconds >= 2 * Promised);

    private double OutageStart => Failures.Where((at, index) => index == 0 || at - Failures[index - 1] >= Calm).Last();

    /// <summary>Lets the links fail, and watches until the result is certain. They stay down.</summary>
    public static async Task<Observation> WatchAsync(PartitionSite site, FaultSet set)
    {
        // A replica must have seen its link work, also after the set before.
        await Task.Delay(TimeSpan.FromSeconds(set.HasPoorLinks ? 25 : 0));
        List<Move> moves = [new(0, await site.ReadPlacementAsync())];
        await site.ApplyAsync(set);
        var start = DateTime.UtcNow;
        while (set.IsIdle && Since(DateTime.UtcNow) < Promised)
        {
            await FollowAsync();
        }

        await using var clients = site.StartClients();
        var earliest = Since(DateTime.UtcNow) + Calm;
        while (true)
        {
            await FollowAsync();
            // A request can fail while health is asked.
            if (Read([]) is { IsComplete: true } before && before.Seconds >= earliest
                && Read(await PartitionSite.AskHealthAsync()) is { IsComplete: true } seen)
            {
                return seen;
            }
        }

        double Since(DateTime at) => Math.Round((at - start).TotalSeconds, 1);

        Observation Read(IReadOnlyList<HealthAnswer> answers) => new(
            Since(DateTime.UtcNow), clients.Answers.Length,
            [.. clients.Answers.Where(answer => answer.Failure is not null).Select(answer => Since(answer.At))], moves, answers)
        {
            Began = start,
            LastErrors =
            [
                .. clients.Answers.Where(answer => answer.Failure is not null).TakeLast(10)
                    .Select(answer => $"{Since(answer.At),5:0.0} s: {answer.Through}: {answer.Failure}"),
            ],
        };

        async Task FollowAsync()
        {
            await Task.Delay(TimeSpan.FromSeconds(1));
            if (await site.ReadPlacementAsync() is var now && $"{now}" != $"{moves[^1].To}")
            {
                moves.Add(new(Since(DateTime.UtcNow), now));
            }
        }
    }
}
