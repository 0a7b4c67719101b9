using GaleLb.TestKit;

namespace GaleLb.Consensus.Tests.Campaign;

/// <summary>Loses, repeats and delays messages as the plan says. Links can be cut in one direction.</summary>
internal sealed class FaultyNetwork(StormPlan plan)
{
    private readonly int[] _cuts = new int[plan.Count * plan.Count];
    private readonly int[] _sent = new int[plan.Count * plan.Count];

    /// <summary>Whether links that are not cut deliver everything at once.</summary>
    public bool IsCalm { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); } = plan is { Loss: 0, DelayMax: 0 };

    /// <summary>Cuts a link, or with -1 ends one cut. A link works when all its cuts have ended.</summary>
    public void Cut(int from, int to, int cuts = 1) => Interlocked.Add(ref _cuts[(from * plan.Count) + to], cuts);

    public bool IsOpen(int from, int to) => Volatile.Read(ref _cuts[(from * plan.Count) + to]) == 0;

    public void Carry(int from, int to, Action deliver)
    {
        if (!IsOpen(from, to))
            return;
        if (IsCalm)
        {
            ThreadPool.QueueUserWorkItem(static deliver => deliver(), deliver, preferLocal: false);
            return;
        }

        // The n-th message of a link has the same fate in each run with this seed.
        int number = Interlocked.Increment(ref _sent[(from * plan.Count) + to]);
        SeededRandomness fate = new(((ulong)plan.Seed << 32) ^ ((ulong)((from * plan.Count) + to) << 24) ^ (ulong)number);
        if (fate.Next(1000) < plan.Loss)
            return;
        _ = DeliverAsync(fate.Next(plan.DelayMax + 1), deliver);
        if (fate.Next(1000) < plan.Repetition)
            _ = DeliverAsync(fate.Next(plan.DelayMax + 60), deliver);
    }

    private static async Task DeliverAsync(int delay, Action deliver)
    {
        if (delay > 0)
            await Task.Delay(delay);
        else
            await Task.Yield();
        deliver();
    }
}
