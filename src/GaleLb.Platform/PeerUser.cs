using System.Net.Sockets;
using System.Runtime.InteropServices;

namespace GaleLb.Platform;

/// <summary>The user at the other end of a Unix socket.</summary>
public static class PeerUser
{
    private const int SolSocket = 1, SoPeerCred = 17;

    /// <summary>Reads the second field of struct ucred. A listening socket has the credentials of its own process.</summary>
    public static uint Of(Socket socket)
    {
        Span<uint> credentials = stackalloc uint[3];
        socket.GetRawSocketOption(SolSocket, SoPeerCred, MemoryMarshal.AsBytes(credentials));
        return credentials[1];
    }
}
