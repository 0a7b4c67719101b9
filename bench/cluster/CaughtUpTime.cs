using System.Collections.Concurrent;

namespace GaleLb.Bench.Cluster;

/// <summary>
/// The real clock, whose timers fire only while this process has handled its input. Real nodes have their own processors. Simulated ones
/// would take their wait behind each other for the silence of a replica, and lengthen it with further attempts.
/// </summary>
internal sealed class CaughtUpTime : TimeProvider
{
    private const int PendingMax = 8;

    private static readonly BlockingCollection<Action> Due = [];

    private CaughtUpTime() => new Thread(Fire) { IsBackground = true }.Start();

    public static CaughtUpTime Instance { get; } = new();

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        base.CreateTimer(_ => Due.Add(() => callback(state)), state: null, dueTime, period);

    private static void Fire()
    {
        foreach (Action callback in Due.GetConsumingEnumerable())
        {
            while (ThreadPool.PendingWorkItemCount > PendingMax)
                Thread.Sleep(1);
            callback();
        }
    }
}
