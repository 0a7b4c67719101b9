namespace GaleLb.Kube;

internal static class Loops
{
    /// <summary>Runs loops until they are stopped. If one fails, the others are stopped too, and its exception is thrown.</summary>
    public static async Task RunAsync(CancellationToken stop, params Func<CancellationToken, Task>[] loops)
    {
        using CancellationTokenSource all = CancellationTokenSource.CreateLinkedTokenSource(stop);
        await Task.WhenAll(loops.Select(async loop =>
        {
            try
            {
                await loop(all.Token);
            }
            catch (OperationCanceledException) when (all.IsCancellationRequested)
            {
                // A loop may end in this way.
            }
            finally
            {
                await all.CancelAsync();
            }
        }));
    }
}
