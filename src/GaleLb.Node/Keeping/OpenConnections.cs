using System.Collections.Immutable;
using System.Net;
using GaleLb.Node.Checks;
using GaleLb.Node.Forwarding;

namespace GaleLb.Node.Keeping;

/// <summary>Finds the TCP connections of this host that still need packets of their clients.</summary>
internal static class OpenConnections
{
    private const string IPv4 = "/proc/net/tcp", IPv6 = "/proc/net/tcp6";
    private const string TimeWait = "06", Closed = "07", Listening = "0A";

    /// <summary>Also counts connections that are being opened or closed: a server that has ended can still have data to deliver.</summary>
    /// <exception cref="HostNetworkException">The connections cannot be read.</exception>
    public static bool ExistAt(ImmutableArray<IPAddress> addresses)
    {
        HashSet<IPAddress> local = [.. addresses, .. addresses.Select(address => address.MapToIPv6())];
        try
        {
            return ExistIn(IPv4) || (File.Exists(IPv6) && ExistIn(IPv6));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new HostNetworkException($"the connections of this host cannot be read: {e.Message}", e);
        }

        bool ExistIn(string file) => File.ReadLines(file).Skip(1)
            .Select(line => line.Split(' ', 5, StringSplitOptions.RemoveEmptyEntries))
            .Any(row => row[3] is not (TimeWait or Closed or Listening) && local.Contains(Listeners.Parse(row[1]).Address));
    }
}
