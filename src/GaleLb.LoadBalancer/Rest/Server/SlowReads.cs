namespace GaleLb.LoadBalancer.Rest.Server;

/// <summary>
/// Runs expensive reads one at a time, each on its own thread. Other requests need not wait for them.
/// A read is over when its response is in the <see cref="ResponseBuffer"/>, however slow the client is.
/// </summary>
#pragma warning disable CA1001 // Of a semaphore only the wait handle needs disposal, and nobody asks for it.
internal sealed class SlowReads
#pragma warning restore CA1001
{
    private readonly SemaphoreSlim _turn = new(1);

    public static Task<T> OnOwnThread<T>(Func<T> work) =>
        Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    public Task<IResult> RunAsync(HttpRequest request, Func<HttpRequest, IResult> read) => RunAsync(
        async () =>
        {
            await OnOwnThread(() => read(request).ExecuteAsync(request.HttpContext)).Unwrap();
            return Results.Empty;
        },
        request.HttpContext.RequestAborted);

    /// <summary>Waits for its turn. A client that disconnects stops waiting, but work that has started is completed.</summary>
    public async Task<T> RunAsync<T>(Func<Task<T>> work, CancellationToken aborted)
    {
        await _turn.WaitAsync(aborted);
        try
        {
            return await work();
        }
        finally
        {
            _turn.Release();
        }
    }
}
