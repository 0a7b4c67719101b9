namespace GaleLb.LoadBalancer.Runtime;

/// <summary>The periodic work of one module. It starts in the order of the list, and stops in the reverse order.</summary>
/// <param name="parts">Null stands for a part that the configuration does not need.</param>
internal sealed class WorkList(params IReadOnlyList<PeriodicWork?> parts) : IAsyncDisposable
{
    public void Start()
    {
        foreach (PeriodicWork? part in parts)
            part?.Start();
    }

    public async ValueTask DisposeAsync()
    {
        foreach (PeriodicWork part in parts.OfType<PeriodicWork>().Reverse())
            await part.DisposeAsync();
    }
}
