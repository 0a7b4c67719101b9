using Microsoft.AspNetCore.Connections;

namespace GaleLb.LoadBalancer.Rest.Server;

/// <summary>Keeps room for new connections to the REST port, so that clients that leak theirs do not shut out /healthz.</summary>
/// <param name="keptMax">While more connections are open, each one ends after its answer.</param>
internal sealed class ApiConnections(int keptMax)
{
    private int _open;

    public int Max => keptMax + RequestQueue.WaitingMax;

    public ConnectionDelegate Count(ConnectionDelegate next) => async connection =>
    {
        Interlocked.Increment(ref _open);
        try
        {
            await next(connection);
        }
        finally
        {
            Interlocked.Decrement(ref _open);
        }
    };

    public RequestDelegate LimitKeepAlive(RequestDelegate next) => context =>
    {
        if (Volatile.Read(ref _open) > keptMax)
            context.Response.Headers.Connection = "close";
        return next(context);
    };
}
