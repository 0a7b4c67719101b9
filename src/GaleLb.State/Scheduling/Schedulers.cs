using System.Collections.Immutable;

namespace GaleLb.State.Scheduling;

/// <summary>
/// How a service distributes new connections. Each value has a <see cref="SchedulerKind"/>. The values are part of the log and snapshot
/// formats.
/// </summary>
public enum Scheduler : byte
{
    Maglev = 0,
    LeastLoad = 1,
    First = 2,
    LeastConnections = 3,
    RoundRobin = 4,
}

public static class Schedulers
{
    /// <summary>All schedulers, in the order of the values of <see cref="Scheduler"/>.</summary>
    public static ImmutableArray<SchedulerKind> All { get; } =
    [
        new MaglevScheduler(),
        new LeastLoadScheduler(),
        new FirstScheduler(),
        new LeastConnectionsScheduler(),
        new RoundRobinScheduler(),
    ];

    public static SchedulerKind Implementation(this Scheduler scheduler) => All[(int)scheduler];

    /// <summary>Lists the schedulers that allow per_datagram for a message. Those that take turns fit best, so they come first.</summary>
    internal static string NamesForDatagrams()
    {
        string[] names = [.. All.Where(kind => kind.AllowsPerDatagram).OrderBy(kind => kind.Lookup != RingLookup.Turns)
            .Select(kind => $"\"{kind.Name}\"")];
        return $"{string.Join(", ", names[..^1])} or {names[^1]}";
    }

    /// <summary>The last scheduler that exists in a state version.</summary>
    internal static Scheduler LastIn(uint stateVersion) =>
        (Scheduler)(All.Count(scheduler => scheduler.StateVersionMin <= stateVersion) - 1);
}
