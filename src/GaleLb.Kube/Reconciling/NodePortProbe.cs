using System.Net;
using System.Net.Sockets;
using GaleLb.Platform;

namespace GaleLb.Kube.Reconciling;

/// <summary>Finds out whether kube-proxy has the rules of a new Service. Its health check does not show that.</summary>
internal sealed class NodePortProbe(TimeProvider time) : IDisposable
{
    private static readonly TimeSpan ConnectLimit = TimeSpan.FromMilliseconds(300);

    private readonly SemaphoreSlim _services = new(8);

    /// <summary>Whether a node accepts a connection and none refuses one. Silent nodes are left to the health checks.</summary>
    public async Task<bool> AnswersAsync(IReadOnlyList<IPEndPoint> nodePorts, CancellationToken cancellation)
    {
        await _services.WaitAsync(cancellation);
        try
        {
            SocketError[] results = await Task.WhenAll(nodePorts.Select(nodePort => ConnectAsync(nodePort, cancellation)));
            return results.Contains(SocketError.Success) && !results.Contains(SocketError.ConnectionRefused);
        }
        finally
        {
            _services.Release();
        }
    }

    public void Dispose() => _services.Dispose();

    private async Task<SocketError> ConnectAsync(IPEndPoint nodePort, CancellationToken cancellation)
    {
        using TimeLimit limit = new(ConnectLimit, time, cancellation);
        try
        {
            using Socket socket = new(nodePort.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            await socket.ConnectAsync(nodePort, limit.Token);
            return SocketError.Success;
        }
        catch (SocketException e)
        {
            return e.SocketErrorCode;
        }
        catch (OperationCanceledException)
        {
            return SocketError.TimedOut;
        }
    }
}
