using System.Net;
using System.Net.Sockets;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.Rpc.Server;

namespace GaleLb.LoadBalancer.Hosting;

/// <summary>Checks that the control ports are free before the packet programs are attached.</summary>
internal static class ControlPortCheck
{
    /// <exception cref="StartException">A port is in use, or the kernel refused. The message names the key.</exception>
    public static void Check(string key, IEnumerable<IPEndPoint> endpoints)
    {
        foreach (IPEndPoint endpoint in endpoints)
        {
            try
            {
                using Socket socket = ListenSocket.Bind(endpoint);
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
