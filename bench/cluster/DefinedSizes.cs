using System.Globalization;
using System.Text;

namespace GaleLb.Bench.Cluster;

/// <summary>Services and nodes for the replicas' files. Each service has a range, so that no checks hide what their number costs.</summary>
internal static class DefinedSizes
{
    /// <summary>Each service gets nodes, and so a ring, of its own.</summary>
    public static string Write(int services, int nodes)
    {
        StringBuilder text = new();
        for (int service = 0; service < services; service++)
        {
            text.Append(
                CultureInfo.InvariantCulture,
                $"[[services]]\nname = \"s-{service}\"\nport = \"{1000 + (2 * service)}-{1001 + (2 * service)}\"\nprotocol = \"udp\"\n");
        }

        for (int node = 0; node < nodes; node++)
        {
            text.Append(
                CultureInfo.InvariantCulture,
                $"[[nodes]]\nname = \"{Fleet.NameOf(node)}\"\nip = \"{CheckedServers.AddressOf(node)}\"\n"
                + $"services = [\"s-{node % services}\"]\n");
        }

        return text.ToString();
    }
}
