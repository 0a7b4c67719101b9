using System.Globalization;
using System.Net;
using GaleLb.DataPlane.Layout;

namespace GaleLb.DataPlane.Kernel;

/// <summary>
/// Chooses the source ports of translated connections at addresses that this machine uses too. They must not overlap with the ports of its
/// own connections. Pure except for <see cref="ReadLocal"/>.
/// </summary>
public static class SourcePortRange
{
    public const ushort Lowest = GaleLimit.PortLowest;
    private const int CountMin = 1024;

    /// <summary>The ports that are in use in this network namespace.</summary>
    /// <param name="Ephemeral">ip_local_port_range.</param>
    /// <param name="Listening">Bound ports that other machines can reach, TCP and UDP.</param>
    public sealed record LocalPorts(PortRange Ephemeral, IReadOnlyList<ushort> Listening);

    public static LocalPorts ReadLocal()
    {
        SortedSet<ushort> listening = [];
        foreach ((string file, string state) in new[] { ("tcp", "0A"), ("tcp6", "0A"), ("udp", "07"), ("udp6", "07") })
        {
            string path = $"/proc/thread-self/net/{file}";
            if (File.Exists(path))
                listening.UnionWith(ParseSockets(File.ReadAllText(path), state));
        }

        return new LocalPorts(ParseEphemeral(File.ReadAllText("/proc/sys/net/ipv4/ip_local_port_range")), [.. listening]);
    }

    /// <summary>Checks the configured range. Without one, takes the ports below or above the ephemeral ones, whichever are more.</summary>
    /// <exception cref="DataPlaneException">The configured range is in use, or too few ports are left.</exception>
    public static PortRange Choose(PortRange? asked, PortRange ephemeral)
    {
        if (asked is { } range)
        {
            if (range.First > range.Last || range.First < Lowest)
                throw new DataPlaneException($"source ports {range}: expected FIRST-LAST from {Lowest} to 65535");
            return range.First > ephemeral.Last || ephemeral.First > range.Last ? range : throw new DataPlaneException(
                $"source ports {range}: the range overlaps this machine's own ephemeral ports {ephemeral} "
                + "(/proc/sys/net/ipv4/ip_local_port_range)");
        }

        int firstAbove = Math.Max(ephemeral.Last + 1, Lowest);
        int below = ephemeral.First - Lowest, above = ushort.MaxValue + 1 - firstAbove;
        if (Math.Max(below, above) < CountMin)
        {
            throw new DataPlaneException(
                $"no {CountMin} adjacent ports are free as source ports towards nodes: narrow /proc/sys/net/ipv4/ip_local_port_range (now "
                + $"{ephemeral}), or add a second address to the private interface and list only that one in source_addresses");
        }

        return below >= above ? new PortRange(Lowest, (ushort)(ephemeral.First - 1)) : new PortRange((ushort)firstAbove, ushort.MaxValue);
    }

    /// <param name="text">Two numbers.</param>
    public static PortRange ParseEphemeral(string text)
    {
        string[] parts = text.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries);
        return new PortRange(ushort.Parse(parts[0]), ushort.Parse(parts[1]));
    }

    /// <summary>Parses the local ports of sockets in a given state from /proc/net/tcp or a similar file, except on loopback.</summary>
    /// <param name="state">Two hexadecimal digits: 0A listens, 07 is an unconnected UDP socket.</param>
    public static IEnumerable<ushort> ParseSockets(string text, string state)
    {
        foreach (string line in text.Split('\n').Skip(1))
        {
            string[] fields = line.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries);
            if (fields.Length < 4 || fields[3] != state)
                continue;
            string[] local = fields[1].Split(':');
            if (!IPAddress.IsLoopback(ParseAddress(local[0])))
                yield return ushort.Parse(local[1], NumberStyles.HexNumber);
        }
    }

    /// <param name="words">Words of 32 bits as the processor reads them, with eight hexadecimal digits each.</param>
    private static IPAddress ParseAddress(string words)
    {
        IPAddress address = new([.. words.Chunk(8).SelectMany(word => BitConverter.GetBytes(uint.Parse(word, NumberStyles.HexNumber)))]);
        return address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;
    }
}
