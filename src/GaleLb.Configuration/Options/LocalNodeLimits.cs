using System.Net;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.Configuration.Options;

/// <summary>Says what cannot work with a node on the machine of a balancer.</summary>
public sealed record LocalNodeLimits(bool UsesBgp, bool SourceNat)
{
    /// <summary>The key announce_source_addresses.</summary>
    public bool AnnouncesSources { get; init; }

    /// <summary>Returns why a node cannot be at a loopback address.</summary>
    /// <param name="replicas">The addresses that the operator may have meant.</param>
    public static string ExplainLoopback(IPAddress address, IEnumerable<IPAddress> replicas)
    {
        string meant = string.Join(" or ", replicas.Where(replica => !IPAddress.IsLoopback(replica)).Distinct());
        return $"{address} is every machine's own address; expected the address of the node"
            + (meant.Length > 0 ? $". For a server on a replica's machine, write {meant}, and let the server listen there" : "");
    }

    /// <summary>Returns the causes, each with what to write instead.</summary>
    /// <param name="isPublic">Whether services without addresses are at the node's address.</param>
    public IEnumerable<string> FindConflicts(NodeDefinition node, IEnumerable<ServiceDefinition> services, bool isPublic)
    {
        string subject = $"node '{node.Name}' at {node.Address} is on a balancer's machine";
        ServiceDefinition[] all = [.. services];
        ServiceDefinition[] atNode = [.. all.Where(other => other.Addresses.IsEmpty ? isPublic : other.Addresses.Contains(node.Address))];
        foreach (ServiceDefinition service in all.Where(service => service.Includes(node)))
        {
            if (FindConflict(service) is { } conflict)
                yield return $"{subject}, {conflict}";
            foreach (string overlap in atNode.Select(other => FindOverlap(node, service, other)).OfType<string>())
                yield return $"{subject}, {overlap}";
        }
    }

    private string? FindConflict(ServiceDefinition service) => service.Forwarding switch
    {
        ForwardingMode.L3 =>
            $"but service '{service.Name}' has forwarding \"l3\", and a balancer has no tunnel to itself; expected forwarding = \"l4\" or "
            + "\"l2\", or a node on another machine",
        ForwardingMode.L4 when !SourceNat =>
            $"so with source_nat \"off\" its answers for service '{service.Name}' would bypass the balancer; expected source_nat = "
            + "\"on\", forwarding = \"l2\", or a node on another machine",
        ForwardingMode.L4 when UsesBgp && AnnouncesSources =>
            "but with announce_source_addresses that machine has the source addresses itself, and drops the packets of service "
            + $"'{service.Name}' from them; expected a node on another machine, or no such key",
        // The nodes of a Kubernetes cluster take such packets without having the address.
        ForwardingMode.L2 when UsesBgp && service.Group.Length == 0 =>
            $"so for service '{service.Name}' with forwarding \"l2\" it needs the address on lo, which failover \"bgp\" would announce "
            + "also while the balancer is down; expected failover = \"arp\", forwarding = \"l4\", or a node on another machine",
        _ => null,
    };

    /// <summary>Says that a service at the node's address would take the packets or checks that another one sends to the node.</summary>
    private static string? FindOverlap(NodeDefinition node, ServiceDefinition sender, ServiceDefinition taker)
    {
        ushort? shared = sender.PortsOn(node.Port).FindShared(taker.Ports);
        if (shared is not null && sender.Forwarding == ForwardingMode.L4 && sender.Protocol == taker.Protocol)
        {
            string effect = sender.Name == taker.Name ? "be its own node" : $"take the clients of service '{sender.Name}'";
            return $"where service '{taker.Name}' has the same address and port {shared}, so the service would "
                + $"{effect}; expected another port for the server (target_port), or a service address that no machine has";
        }

        int[] checkPorts = sender.HealthCheck is { } check ? [check.Port, check.FallbackPort] : [];
        return Array.Find(checkPorts, taker.Ports.Has) is > 0 and int checkPort
            ? $"where service '{taker.Name}' has the same address and port {checkPort}, so it could take the checks of service "
            + $"'{sender.Name}'; expected another port, or a service address that no machine has"
            : null;
    }
}
