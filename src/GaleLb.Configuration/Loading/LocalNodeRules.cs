using System.Collections.Immutable;
using GaleLb.Configuration.Options;
using GaleLb.Configuration.Schema;
using GaleLb.State.Keys;
using GaleLb.State.Nodes;

namespace GaleLb.Configuration.Loading;

/// <summary>
/// Checks the nodes at addresses of the quorum. Everything works on a witness's machine, and a file need not say which replica that is.
/// In doubt there is only a warning here, and the balancer with that address refuses to start.
/// </summary>
internal sealed class LocalNodeRules(InterfaceSections interfaces, SectionValues quorum, SectionValues dataPlane)
{
    public void Check(IEnumerable<(NodeDefinition Node, SectionValues Section)> nodes, ImmutableArray<ServiceSection> services)
    {
        ImmutableArray<ReplicaAddress> replicas = quorum.Get(LoadBalancerSchema.Quorum.Addresses);
        LocalNodeLimits limits =
            new(interfaces.Public.Failover == AddressFailover.Bgp, dataPlane.Get(LoadBalancerSchema.DataPlane.SourceNat))
            {
                AnnouncesSources = dataPlane.Get(LoadBalancerSchema.DataPlane.AnnounceSourceAddresses),
            };
        bool isPublic = interfaces.Public.InterfaceNames.Contains(interfaces.Private.InterfaceName);
        List<(ReplicaAddress Replica, SectionValues Section, string Conflict)> found = [];
        foreach ((NodeDefinition node, SectionValues section) in nodes)
        {
            if (replicas.FirstOrDefault(entry => entry.Ip.Equals(node.Address) && entry.IsWitness != true) is { } replica
                && limits.FindConflicts(node, services.Select(service => service.Options), isPublic).FirstOrDefault() is { } conflict)
            {
                found.Add((replica, section, conflict));
            }
        }

        bool namesWitnesses = replicas.Any(replica => replica.IsWitness == true);
        bool concernsAll = found.DistinctBy(item => item.Replica).Count() == replicas.Length;
        foreach ((ReplicaAddress replica, SectionValues section, string conflict) in found)
        {
            if (namesWitnesses || concernsAll || replica.IsWitness == false)
            {
                section.Error(NodeKeys.Ip, conflict);
            }
            else
            {
                section.Warn(NodeKeys.Ip,
                    $"unless {replica.Ip} is a witness, {conflict}. For a witness, add role = \"witness\" to its entry in "
                    + quorum.PathOf(LoadBalancerSchema.Quorum.Addresses));
            }
        }
    }
}
