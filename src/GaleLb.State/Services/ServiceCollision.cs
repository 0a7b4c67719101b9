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
        if (!SharePort(a, b))
            return null;
        ushort port = Math.Max(a.Port, b.Port);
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

    /// <summary>Whether two services have a port and its protocol in common, at whatever addresses.</summary>
    public static bool SharePort(ServiceDefinition a, ServiceDefinition b) =>
        a.Protocol == b.Protocol && a.Port <= b.LastPort && b.Port <= a.LastPort;
}
