namespace GaleLb.LoadBalancer.Runtime;

/// <summary>
/// Collects garbage early while this process allocates little. By itself, .NET first fills a budget of about the processor's L3 cache. A
/// smaller budget would cost a cluster with 10,000 nodes a quarter more processor time.
/// </summary>
internal sealed class IdleCollector(TimeProvider time, ILogger<IdleCollector> log) : PeriodicWork(TimeSpan.FromSeconds(1), time, log)
{
    private const long BudgetBytes = 1 << 20;

    /// <summary>A full collection of a larger heap would delay heartbeats noticeably.</summary>
    private const long SmallHeapBytes = 24 << 20;

    private long _atRound, _atCollection;

    /// <summary>Returns the generation to collect now; null for none.</summary>
    /// <param name="allocated">All bytes since the start.</param>
    /// <param name="heap">The bytes in use, garbage included.</param>
    internal int? Decide(long allocated, long heap)
    {
        bool isBusy = allocated - _atRound >= BudgetBytes;
        _atRound = allocated;
        if (isBusy || allocated - _atCollection < BudgetBytes)
            return null;
        bool isFirst = _atCollection == 0;
        _atCollection = allocated;
        return isFirst && heap <= SmallHeapBytes ? GC.MaxGeneration : 0;
    }

    protected override ValueTask RoundAsync(CancellationToken stop)
    {
        int? generation = Decide(GC.GetTotalAllocatedBytes(), GC.GetTotalMemory(forceFullCollection: false));
        // Only this mode returns the memory that the start has used to the kernel.
        if (generation == GC.MaxGeneration)
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
        else if (generation == 0)
            GC.Collect(0);
        return ValueTask.CompletedTask;
    }
}
