using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Text;
using GaleLb.Node.Forwarding;
using GaleLb.Node.Hosting;
using GaleLb.Platform;

namespace GaleLb.Node.Keeping;

/// <summary>
/// The socket at which the next gale-node finds the keeper. Its name is abstract, so it belongs to the network namespace and leaves no
/// file. Such a name has no permissions, so both sides check the user of the other.
/// </summary>
internal static partial class KeeperSocket
{
    private const int TimeoutMs = 10_000;

    /// <exception cref="SocketException">The name is in use.</exception>
    public static void Listen(Socket socket, string node)
    {
        socket.Bind(EndPointOf(node));
        socket.Listen();
    }

    public static Socket Create() => new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);

    /// <summary>Waits for the next gale-node.</summary>
    public static async Task<Socket> AcceptAsync(Socket listener)
    {
        while (true)
        {
            Socket caller = await listener.AcceptAsync();
            if (IsTrusted(caller))
                return caller;
            caller.Dispose();
        }
    }

    /// <summary>Ends the keeper of a node, and returns what it has kept; null if there is none.</summary>
    public static HostChanges? TakeOver(string node, NodeLog log)
    {
        try
        {
            using Socket socket = Create();
            socket.SendTimeout = socket.ReceiveTimeout = TimeoutMs;
            socket.Connect(EndPointOf(node));
            if (!IsTrusted(socket))
                throw new IOException("it belongs to another user");
            using NetworkStream stream = new(socket);
            using StreamReader reader = new(stream);
            return HostChanges.Parse(reader.ReadToEnd());
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.ConnectionRefused)
        {
            return null; // No keeper runs.
        }
        catch (Exception e) when (e is SocketException or IOException or FormatException)
        {
            log.Warn($"nothing was taken over from the process that keeps open connections: {e.Message}");
            return null;
        }
    }

    // The name of a node can be longer than that of a socket.
    private static UnixDomainSocketEndPoint EndPointOf(string node) =>
        new($"\0gale-node-keeper-{Encoding.UTF8.GetBytes(node).Aggregate(0UL, (hash, next) => unchecked((hash * 257) + next)):x}");

    private static bool IsTrusted(Socket socket) => PeerUser.Of(socket) is var user && (user == 0 || user == OwnUser());

    [LibraryImport("libc", EntryPoint = "geteuid")]
    private static partial uint OwnUser();
}
