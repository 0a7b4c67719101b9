using System.Globalization;
using System.Net;

namespace GaleLb.Node.Checks;

/// <summary>Reads the sockets of this machine that wait for clients from /proc/net.</summary>
internal static class Listeners
{
    /// <summary>TCP_LISTEN, and TCP_CLOSE, which is the state of a UDP socket that is not connected.</summary>
    private const string Listening = "0A", Unconnected = "07";

    /// <param name="protocol">"tcp" or "udp".</param>
    public static IEnumerable<IPEndPoint> Read(string protocol) =>
        protocol is "tcp" or "udp" ? [.. Read(protocol, ""), .. Read(protocol, "6")] : [];

    private static IPEndPoint[] Read(string protocol, string family)
    {
        try
        {
            IEnumerable<string[]> rows = File.ReadLines($"/proc/net/{protocol}{family}").Skip(1)
                .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries));
            // The kernel lists listeners before connections, of which there can be millions.
            rows = protocol == "tcp" ? rows.TakeWhile(row => row[3] == Listening) : rows.Where(row => row[3] == Unconnected);
            return [.. rows.Select(row => Parse(row[1]))];
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            // The kernel has no IPv6, or /proc is hidden. Only a warning depends on this.
            return [];
        }
    }

    /// <summary>An address is printed as numbers of 32 bits in the byte order of this machine.</summary>
    public static IPEndPoint Parse(string text)
    {
        string[] parts = text.Split(':');
        byte[] address = [.. parts[0].Chunk(8).SelectMany(digits => BitConverter.GetBytes(Number(digits)))];
        return new IPEndPoint(new IPAddress(address), (int)Number(parts[1]));

        static uint Number(ReadOnlySpan<char> digits) => uint.Parse(digits, NumberStyles.HexNumber, CultureInfo.InvariantCulture);
    }
}
