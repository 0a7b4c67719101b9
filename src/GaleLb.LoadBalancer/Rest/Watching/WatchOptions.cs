namespace GaleLb.LoadBalancer.Rest.Watching;

/// <summary>Limits and intervals of streams.</summary>
internal sealed record WatchOptions
{
    /// <summary>The maximum number of open streams. Further requests get 429.</summary>
    public int WatchersMax { get; init; } = 64;

    /// <summary>The interval of comments on an idle stream, so that both sides detect a dead connection.</summary>
    public TimeSpan Heartbeat { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>How often a stream checks for changes without a log entry, such as a new leader.</summary>
    public TimeSpan PollInterval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The minimum time between two messages. Entries within this time are combined.</summary>
    public TimeSpan Gap { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>The maximum time for a client to accept one message.</summary>
    public TimeSpan Patience { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How long a linearizable stream stays open without a leader. Another replica may have newer data.</summary>
    public TimeSpan LeaderlessMax { get; init; } = TimeSpan.FromSeconds(2);
}
