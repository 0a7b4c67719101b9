using GaleLb.LoadBalancer.Runtime;

namespace GaleLb.LoadBalancer.Rest.Server;

/// <summary>Lets a bounded number of requests take turns on one thread.</summary>
internal sealed class RequestQueue(string name)
{
    public const int WaitingMax = 1024;

    private int _waiting;

    public WorkThread Thread { get; } = new(name);

    /// <summary>The requests that have no result yet, whatever they wait for. An open stream has one.</summary>
    public int Waiting => Volatile.Read(ref _waiting);

    /// <exception cref="Problem">Too many requests wait.</exception>
    public async Task AnswerAsync(HttpContext context, Func<HttpRequest, Task<IResult>> handler)
    {
        IResult result;
        try
        {
            if (Interlocked.Increment(ref _waiting) > WaitingMax)
                throw Problem.Busy(WaitingMax);
            await Thread.Enter();
            if (HttpMethods.IsGet(context.Request.Method) && context.RequestAborted.IsCancellationRequested)
                return;
            result = await handler(context.Request);
        }
        finally
        {
            Interlocked.Decrement(ref _waiting);
        }
        await result.ExecuteAsync(context);
    }
}
