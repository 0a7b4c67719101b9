using System.Net;
using System.Net.Sockets;
using GaleLb.Platform;

namespace GaleLb.LoadBalancer.Peers;

/// <summary>
/// Finds out whether the port of a replica accepts connections. It keeps its connection: the queue of a hanging process fills up, and then
/// only an earlier connection shows that the process still exists. Thread-safe.
/// </summary>
internal sealed class PortWatch(IPEndPoint port, IPAddress source, TimeSpan timeout, TimeProvider time)
{
    private Socket? _kept;

    public async Task<bool> AcceptsAsync(CancellationToken cancellation)
    {
        if (IsKeptOpen())
            return true;
        Release();
        using TimeLimit limit = new(timeout, time, cancellation);
        Socket? socket = null;
        try
        {
            socket = new Socket(port.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            // The kernel ends the connection three seconds after the other machine has failed.
            socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, 1);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, 1);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, 2);
            socket.Bind(new IPEndPoint(source, 0));
            await socket.ConnectAsync(port, limit.Token);
            socket = Interlocked.Exchange(ref _kept, socket);
            return true;
        }
        catch (Exception error) when (error is SocketException or OperationCanceledException)
        {
            return false;
        }
        finally
        {
            socket?.Dispose();
        }
    }

    /// <summary>Closes the connection.</summary>
    public void Release() => Interlocked.Exchange(ref _kept, null)?.Dispose();

    private bool IsKeptOpen()
    {
        try
        {
            return Volatile.Read(ref _kept)?.Poll(0, SelectMode.SelectRead) == false;
        }
        catch (ObjectDisposedException)
        {
            // Another thread has released it.
            return false;
        }
    }
}
