namespace GaleLb.State.Addresses;

/// <summary>The usual time of a failover (failover_time), and the times that follow from it.</summary>
public readonly record struct FailoverTime(uint Milliseconds)
{
    public static readonly FailoverTime Shortest = new(200);

    /// <summary>Also the only one before state version <see cref="StateVersions.FailoverTimes"/>.</summary>
    public static readonly FailoverTime Default = new(550);

    public static readonly FailoverTime Longest = new(10_000);

    public bool IsValid => Milliseconds >= Shortest.Milliseconds && Milliseconds <= Longest.Milliseconds;

    /// <summary>How long a lease lasts at most on another replica's clock, which may run up to a tenth faster or slower.</summary>
    public TimeSpan Wait => TimeSpan.FromMilliseconds(Milliseconds);

    /// <summary>How long a lease lasts from the moment when its holder asked.</summary>
    public TimeSpan Lease => TimeSpan.FromMilliseconds(LeaseMs);

    /// <summary>
    /// The time between two renewals, and between two heartbeats. It never exceeds the default: planned moves take a few of these, and
    /// other replicas may have the shortest election timeout.
    /// </summary>
    public TimeSpan Interval => InEngineTicks(Math.Clamp(LeaseMs / 10, 20, 50));

    /// <summary>An election begins after up to twice this time. Above the default, that approaches the length of a lease.</summary>
    public TimeSpan ElectionTimeout => InEngineTicks(Math.Max(LeaseMs / 2, Math.Min(LeaseMs * 3 / 5, 300)));

    /// <summary>
    /// After so long a silence of the leader, the early election begins. It leaves the next leader the time to renew leases, and to listen
    /// for <see cref="Silence"/> before those of its predecessor end.
    /// </summary>
    public TimeSpan EarlyElection => InEngineTicks(LeaseMs * 9 / 25);

    /// <summary>A replica that was silent for longer gets no address.</summary>
    public TimeSpan Silence => TimeSpan.FromMilliseconds(Math.Min(LeaseMs / 2, 200));

    /// <summary>Much less than a lease, since the leader that is asked may have failed, and there may be another one.</summary>
    public TimeSpan AnswerTimeout => TimeSpan.FromMilliseconds(Math.Clamp(LeaseMs / 5, 50, 500));

    /// <summary>The lease, but at most that of the default. For limits that need not grow with it.</summary>
    public TimeSpan ShortLease => TimeSpan.FromMilliseconds(Math.Min(LeaseMs, Default.LeaseMs));

    /// <summary>
    /// Limits that must outlast a lease grow by these whole seconds. They are a third more than the lease exceeds that of the default,
    /// because a quarter of an address's lifetime can pass before it is renewed.
    /// </summary>
    public TimeSpan Extension => TimeSpan.FromSeconds(Math.Max(0, LeaseMs - Default.LeaseMs) / 750);

    private long LeaseMs => Milliseconds * 10L / 11;

    public static FailoverTime Of(TimeSpan time) => new((uint)time.TotalMilliseconds);

    public static FailoverTime Max(FailoverTime one, FailoverTime other) => one.Milliseconds > other.Milliseconds ? one : other;

    public override string ToString() => $"{Milliseconds} ms";

    private static TimeSpan InEngineTicks(long milliseconds) => TimeSpan.FromMilliseconds(milliseconds / 10 * 10);
}
