using System.Net;
using System.Net.Sockets;
using GaleLb.DataPlane;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Local;
using GaleLb.State;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Findings.Configuration;

/// <summary>Finds addresses of L4 services whose IP version no node or no source address has. Not thread-safe.</summary>
internal sealed class FamilyFindings(DataPlaneOptions options)
{
    /// <summary>Whether a ring has a node of an IP version. Only rings that have changed are searched.</summary>
    private Dictionary<(RingInput, AddressFamily), bool> _hasNode = [];

    /// <summary>The nodes with a second address. They are searched only when a node has changed.</summary>
    private (ClusterState? In, NodeRecord[] Nodes) _withSecond = (null, []);

    public List<Finding> Find(ClusterState state, MachineView machine)
    {
        Dictionary<(RingInput, AddressFamily), bool> known = _hasNode;
        _hasNode = [];
        ILookup<AddressFamily, NodeRecord>? nodes = null;
        if (!ReferenceEquals(_withSecond.In?.Nodes, state.Nodes))
            _withSecond = (state, [.. state.Nodes.Values.Where(node => node.SecondPlace is not null)]);
        ILookup<AddressFamily, NodeRecord> seconds = _withSecond.Nodes.ToLookup(node => node.SecondPlace!.Address.AddressFamily);
        ILookup<(string, AddressFamily), NodeRecord> failing = _withSecond.Nodes
            .SelectMany(node => node.SecondNotServing, (node, service) => (node, service))
            .ToLookup(pair => (pair.service, pair.node.SecondPlace!.Address.AddressFamily), pair => pair.node);
        List<Finding> findings = [];
        foreach (ServiceRecord service in state.Services.Values.Where(IsL4WithNodes))
        {
            foreach (IPAddress address in service.Definition.Addresses.DistinctBy(a => a.AddressFamily))
            {
                // Where each IP version has nodes of its own, the server of a gale-node need not listen on both.
                bool hasOwnNodes = HasNode(service, address.AddressFamily);
                NodeRecord[] avoided =
                    [.. failing[(service.Name, address.AddressFamily)].Where(n => service.HasInRing(n) && (n.IsStatic || !hasOwnNodes))];
                if (avoided.Length > 0)
                {
                    bool hasOthers = hasOwnNodes || seconds[address.AddressFamily].Count(service.HasInRing) > avoided.Length;
                    Severity severity = hasOthers ? Severity.Risk : Severity.Outage;
                    findings.Add(Failing(address, avoided) with { Service = service.Name, Subject = $"{address}", Severity = severity });
                }
                if (!hasOwnNodes && !seconds[address.AddressFamily].Any(service.HasInRing))
                    findings.Add(WithoutNode(address) with { Service = service.Name, Subject = address.ToString() });
                else if (options.SourceNat && !Sources(machine).Any(source => source.AddressFamily == address.AddressFamily))
                    findings.Add(WithoutSource(address) with { Service = service.Name, Subject = address.ToString() });
            }
        }

        return findings;

        bool HasNode(ServiceRecord service, AddressFamily family)
        {
            (RingInput, AddressFamily) key = (service.Input, family);
            if (!known.TryGetValue(key, out bool has))
            {
                nodes ??= state.Nodes.Values.Where(node => node.InRing).ToLookup(node => node.Place!.Address.AddressFamily);
                known[key] = has = nodes.Count == 1 ? nodes.Contains(family) : nodes[family].Any(service.HasInRing);
            }

            return _hasNode[key] = has;
        }
    }

    private static bool IsL4WithNodes(ServiceRecord service) => service is { Ring: not null, Forwarded.Forwarding: ForwardingMode.L4 };

    private static string VersionOf(IPAddress address) => address.AddressFamily == AddressFamily.InterNetwork ? "IPv4" : "IPv6";

    private static Finding WithoutNode(IPAddress address) => new(
        FindingCode.FamilyWithoutNode,
        $"Clients of {address} fail, because no node in use has an {VersionOf(address)} address and L4 keeps the IP version. Give "
        + "the nodes one within allowed_nodes (second_ip), use L2 or L3, or remove the address from the service.")
    {
        IsOfCluster = true,
    };

    private static Finding Failing(IPAddress address, NodeRecord[] nodes) => new(
        FindingCode.SecondAddressFailing,
        $"Clients of {address} are not sent to {nodes[0].Name} at {nodes[0].SecondPlace!.Address}"
        + (nodes.Length > 1 ? $" and to {nodes.Length - 1} more" : "")
        + $", because the check fails there. Let the server listen on {VersionOf(address)} too, and admit that in its firewall.")
    {
        IsOfCluster = true,
    };

    private Finding WithoutSource(IPAddress address) => new(
        FindingCode.FamilyWithoutNode,
        $"Clients of {address} fail, because the replica has no {VersionOf(address)} source address to reach the nodes from. Add one to "
        + (options.SourceAddresses.IsEmpty ? $"{options.PrivateInterface}." : "source_addresses, and restart gale-lb."));

    private IEnumerable<IPAddress> Sources(MachineView machine) => options.SourceAddresses.IsEmpty
        ? machine.Find(options.PrivateInterface).Addresses.Select(a => a.Address)
        : options.SourceAddresses;
}
