namespace GaleLb.E2E.Tests.Partitions;

/// <summary>
/// Keeps the changing of clusters apart from the watching of sets. A change can hold up a small machine for so long that requests to
/// the other clusters fail. Work of one kind runs side by side, and the kinds take turns in the order in which they were asked for.
/// </summary>
internal sealed class LaneTurns
{
    private readonly List<Task> _latest = [];
    private Task _earlier = Task.CompletedTask;
    private bool _areChanges;

    public Task<T> ChangeAsync<T>(Func<Task<T>> work) => EnqueueAsync(isChange: true, work);

    public Task<T> WatchAsync<T>(Func<Task<T>> work) => EnqueueAsync(isChange: false, work);

    private static async Task<T> RunAfterAsync<T>(Task earlier, Func<Task<T>> work)
    {
        // The lane that has asked for the earlier work gets its errors.
        await earlier.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        return await work();
    }

    private Task<T> EnqueueAsync<T>(bool isChange, Func<Task<T>> work)
    {
        lock (_latest)
        {
            if (isChange != _areChanges)
            {
                (_earlier, _areChanges) = (Task.WhenAll([.. _latest]), isChange);
                _latest.Clear();
            }

            var task = RunAfterAsync(_earlier, work);
            _latest.Add(task);
            return task;
        }
    }
}
