using System.Net;
using System.Net.Sockets;
using GaleLb.LoadBalancer.Runtime;

namespace GaleLb.LoadBalancer.Hosting;

/// <summary>Checks that the control ports are free before the packet programs are attached.</summary>
internal static class PortProbe
{
    /// <exception cref="StartException">An address is in use, or does not belong to this machine. The message names the key.</exception>
    public static void Check(string key, IEnumerable<IPEndPoint> endpoints)
    {
        foreach (IPEndPoint endpoint in endpoints)
        {
            using Socket socket = new(endpoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            try
            {
                if (endpoint.AddressFamily == AddressFamily.InterNetworkV6)
                    socket.DualMode = false;
                socket.Bind(endpoint);
                socket.Listen(1);
            }
            catch (SocketException error) when (error.SocketErrorCode == SocketError.AddressAlreadyInUse)
            {
                throw new StartException(
                    $"{key} = {endpoint.Port}: {endpoint} is in use by another process; `ss -ltnp` shows which one.", error);
            }
            catch (SocketException error)
            {
                throw new StartException($"{key} = {endpoint.Port}: cannot listen on {endpoint}: {error.Message}.", error);
            }
        }
    }
}
