using System.Net;
using System.Net.Sockets;

namespace GaleLb.E2E.Tests.Deployments;

/// <summary>Describes how a <see cref="ReadmeCluster"/> differs from the README, and changes its files accordingly.</summary>
public sealed record ClusterVariant(ProtocolType Protocol)
{
    /// <summary>The forwarding of a service with an address that moves. Null: each replica serves at its own address, with L4.</summary>
    public string? Forwarding { get; init; }

    public bool IsIPv6 { get; init; }

    /// <summary>Whether the third replica is a witness.</summary>
    public bool HasWitness { get; init; }

    /// <summary>Where clients connect.</summary>
    public IPEndPoint[] Services => Forwarding is null
        ? [.. ReadmeCluster.Replicas.Select(replica => new IPEndPoint(IPAddress.Parse(Address(replica)), 80))]
        : [new(IPAddress.Parse(Address(50)), 8080)];

    private string Network => IsIPv6 ? "fd00::" : "10.0.0.";

    public string Address(int number) => $"{Network}{number}";

    public string ChangeReplicaFile(string file)
    {
        var service = Forwarding is null ? "port = 80" : $"port = 8080, addresses = [\"10.0.0.50\"], forwarding = \"{Forwarding}\"";
        file = Replace(file, "port = 80", Protocol == ProtocolType.Udp ? $"{service}, protocol = \"udp\"" : service);
        foreach (var replica in ReadmeCluster.Replicas)
        {
            var entry = $"ip = \"10.0.0.{replica}\"";
            if (HasWitness && replica == 3)
            {
                file = Replace(file, entry, $"{entry}, role = \"witness\"");
            }
            else if (Forwarding == "l4")
            {
                file = Replace(file, entry, $"{entry}, source_addresses = [\"10.0.0.{50 + replica}\"]");
            }
        }

        return Replace(Forwarding is null ? file : $"public_interface.failover = \"arp\"\n{file}", "10.0.0.", Network);
    }

    public string ChangeNodeFile(string file) =>
        Replace(Forwarding is "l2" or "l3" ? $"forwarding.mode = \"{Forwarding}\"\n{file}" : file, "10.0.0.", Network);

    private static string Replace(string file, string old, string replacement)
    {
        file.Should().Contain(old);
        return file.Replace(old, replacement, StringComparison.Ordinal);
    }
}
