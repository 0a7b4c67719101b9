using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Nodes.Discovery;

/// <summary>Reads the name servers of this machine, which DHCP and others can change at any time.</summary>
/// <param name="path">A file as resolv.conf(5) describes it.</param>
internal sealed class MachineNameServers(string path, TimeProvider time)
{
    private const int Port = 53;

    private readonly RegularFile _file = new(path, time);

    /// <exception cref="SourceException">The file cannot be read, or has no server.</exception>
    public async Task<ImmutableArray<IPEndPoint>> ReadAsync(CancellationToken stop)
    {
        ImmutableArray<IPEndPoint> servers =
            [.. (await _file.ReadAsync(stop)).Split('\n').Select(Parse).OfType<IPEndPoint>().Take(NodeSource.NameServersMax)];
        return servers.IsEmpty ? throw new SourceException($"{path} has no name server; add one, or set name_servers") : servers;
    }

    /// <summary>For the C library, the unspecified address stands for this machine.</summary>
    private static IPEndPoint? Parse(string line)
    {
        string[] words = line.Split('#', ';')[0].Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries);
        if (words is not ["nameserver", var text, ..] || !IPAddress.TryParse(text, out IPAddress? address))
            return null;
        return new IPEndPoint(address.Equals(IPAddress.Any) ? IPAddress.Loopback : address, Port);
    }
}
