namespace GaleLb.State.Services;

/// <summary>
/// Finds addresses and ports that two services would share for the same protocol. A range must not overlap with the ports of another
/// service.
/// </summary>
public static class ServiceCollision
{
    /// <summary>
    /// Returns a description of the shared endpoint; null if there is none. <em>Self</em> only conflicts with <em>self</em>, because it
    /// stands for a different address on each replica.
    /// </summary>
    public static string? Find(ServiceDefinition a, ServiceDefinition b)
    {
        if (FindPort(a, b) is not { } port)
            return null;
        string protocol = a.Protocol == Forwarding.Protocol.Tcp ? "tcp" : "udp";
        if (a.Addresses.IsEmpty || b.Addresses.IsEmpty)
            return a.Addresses.IsEmpty && b.Addresses.IsEmpty ? $"self:{port}/{protocol}" : null;
        foreach (System.Net.IPAddress address in a.Addresses)
        {
            if (b.Addresses.Contains(address))
                return $"{address}:{port}/{protocol}";
        }

        return null;
    }

    /// <summary>Returns the lowest port that two services have for one protocol, at whatever addresses; null if there is none.</summary>
    public static ushort? FindPort(ServiceDefinition a, ServiceDefinition b) =>
        a.Protocol == b.Protocol ? a.Ports.FindShared(b.Ports) : null;
}
