namespace GaleLb.Rpc.Security;

/// <summary>A feature of connections whose TLS handshakes begin in turn, outside the thread pool.</summary>
public interface IHandshakeQueue
{
    /// <summary>Calls a function when its turn has come. Only what it does before its first wait delays the next one.</summary>
    Task RunAsync(Func<Task> begin);
}
