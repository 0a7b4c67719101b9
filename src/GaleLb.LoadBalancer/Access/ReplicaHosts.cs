using System.Net;

namespace GaleLb.LoadBalancer.Access;

/// <summary>The values of the header Host that name this replica. A web page can point any other name at it (DNS rebinding).</summary>
internal sealed class ReplicaHosts
{
    private readonly HashSet<string> _names = new(StringComparer.OrdinalIgnoreCase) { "localhost" };

    /// <param name="hosts">The lines of /etc/hosts, which can give the machine further names, such as one with its domain.</param>
    public ReplicaHosts(string machine, IEnumerable<string> hosts)
    {
        _names.UnionWith([machine, machine.Split('.')[0]]);
        foreach (string line in hosts)
        {
            string[] names = [.. line.Split('#')[0].Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries).Skip(1)];
            if (names.Contains(machine, StringComparer.OrdinalIgnoreCase))
                _names.UnionWith(names);
        }
    }

    public static ReplicaHosts OfThisMachine()
    {
        try
        {
            return new(Dns.GetHostName(), File.ReadAllLines("/etc/hosts"));
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            // A container may lack the file. The refusal of a further name says what is accepted.
            return new(Dns.GetHostName(), []);
        }
    }

    /// <summary>An address has led the caller here without DNS, perhaps through NAT. A browser always sends a host.</summary>
    public bool Contains(string host) => host.Length == 0 || IPAddress.TryParse(host, out _) || _names.Contains(host.TrimEnd('.'));
}
