namespace GaleLb.DataPlane.Netlink;

/// <summary>What the sockets of this machine show of its routing daemon.</summary>
/// <param name="Connections">The number of established TCP connections with routers, whichever side has opened them.</param>
public readonly record struct BgpSockets(bool Listens, int Connections)
{
    /// <exception cref="Native.BpfException">The kernel returned an errno.</exception>
    internal static BgpSockets Read(ushort port = 179)
    {
        using NetlinkSocket socket = NetlinkSocket.OpenDiagnostics();
        int accepted = Count(isIPv6 => NetlinkRequests.DumpEstablished(isIPv6, port));
        int opened = Count(isIPv6 => NetlinkRequests.DumpEstablished(isIPv6, port: 0, remotePort: port));
        return new(Count(isIPv6 => NetlinkRequests.DumpListeners(isIPv6, port)) > 0, accepted + opened);

        int Count(Func<bool, byte[]> request)
        {
            int count = 0;
            foreach (bool isIPv6 in (bool[])[false, true])
                socket.RequestEach(request(isIPv6), (in NetlinkMessage _) => count++, "list the sockets of BGP");
            return count;
        }
    }
}
