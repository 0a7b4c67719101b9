namespace GaleLb.DataPlane.Programs;

/// <summary>Tells a card that keeps refusing frames from one that does so for a moment, as while its queues are replaced. Pure.</summary>
/// <param name="First">When the first refusal of the streak was noticed.</param>
internal readonly record struct RefusalStreak(TimeSpan First, TimeSpan Last)
{
    private static readonly TimeSpan Enough = TimeSpan.FromSeconds(2);

    /// <summary>A single client repeats its SYN within this time.</summary>
    private static readonly TimeSpan GapMax = TimeSpan.FromSeconds(10);

    public bool IsLasting => Last - First >= Enough;

    /// <summary>Returns the streak after a further refusal.</summary>
    public static RefusalStreak Continue(RefusalStreak? former, TimeSpan now) =>
        former is { } streak && now - streak.Last <= GapMax ? streak with { Last = now } : new RefusalStreak(now, now);
}
