using GaleLb.Configuration.Options;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.State;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Findings.Configuration;

/// <summary>Says who can change the cluster without a secret, and which nodes may have joined it by mistake. Not thread-safe.</summary>
internal sealed class AccessFindings(LoadBalancerSecurityOptions security, IStateSource store)
{
    private (object? Services, object? Nodes) _seen;
    private Finding[] _unexpected = [];

    public IEnumerable<Finding> Read()
    {
        ClusterState now = store.State;
        if (_seen != (now.Services, now.Nodes))
            (_seen, _unexpected) = ((now.Services, now.Nodes), [.. FindUnexpected(now)]);
        return Finding.Each(FindingCode.ClusterOpen, DescribeOpenness()).Concat(_unexpected);
    }

    private static IEnumerable<Finding> FindUnexpected(ClusterState state)
    {
        ILookup<bool, NodeRecord> byDefinition = state.Nodes.Values.ToLookup(node => node.IsStatic);
        if (byDefinition.Count < 2)
            yield break;
        foreach (ServiceRecord service in state.Services.Values.Where(service => service.Definition.Nodes.IsEmpty))
        {
            NodeRecord[] registered = [.. byDefinition[false].Where(one => one.Phase != NodePhase.Down && service.Includes(one)).Take(2)];
            if (registered is [var node] && byDefinition[true].Any(service.Includes))
            {
                string message = $"node {node.Name} at {node.Place?.Address} has registered itself for service {service.Name}, whose other "
                    + "nodes are all static";
                yield return new(FindingCode.NodeUnexpected, message) { Service = service.Name, Node = node.Name };
            }
        }
    }

    /// <summary>Without TLS, a token file does not stop a local account: the other replicas take it for this replica.</summary>
    private string? DescribeOpenness() => security switch
    {
        { HasTls: false, NodeTokenFile: null } =>
            "every account on a replica's machine can change the cluster, and every machine in the networks of nodes can get its clients",
        { HasTls: false } => "every account on a replica's machine can change the cluster",
        _ => null,
    };
}
