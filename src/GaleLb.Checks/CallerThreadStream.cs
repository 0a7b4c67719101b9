using System.Net.Sockets;

namespace GaleLb.Checks;

/// <summary>
/// Keeps the work of TLS in the synchronization context that began the check. SslStream ignores contexts, and continues wherever a read
/// ends. Hundreds of handshakes would then wait in the thread pool, in front of Raft.
/// </summary>
internal sealed class CallerThreadStream(Socket socket) : NetworkStream(socket)
{
    private readonly SynchronizationContext? _context = SynchronizationContext.Current;

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        // The runtime restores the thread's context when this method gives the thread up.
        SynchronizationContext.SetSynchronizationContext(_context);
        try
        {
            return await base.ReadAsync(buffer, cancellationToken);
        }
        finally
        {
            // Code that ignores contexts continues at once only on a thread without one.
            SynchronizationContext.SetSynchronizationContext(null);
        }
    }
}
