using GaleLb.Configuration.Options;
using GaleLb.LoadBalancer.FindingModel;

namespace GaleLb.LoadBalancer.Findings.Configuration;

/// <summary>Says who can change the cluster without a secret.</summary>
internal sealed class AccessFindings(LoadBalancerSecurityOptions security)
{
    private const string OfAccounts = "every account on a replica's machine can pose as that replica to change the cluster";

    public IEnumerable<Finding> Read() => Finding.Each(FindingCode.ClusterOpen, DescribeOpenness());

    /// <summary>Without TLS, a token file does not stop a local account: the other replicas take it for this replica.</summary>
    private string? DescribeOpenness() => security switch
    {
        { HasTls: false, NodeTokenFile: null } => $"{OfAccounts}, and every machine in the networks of nodes can get its clients",
        { HasTls: false } => OfAccounts,
        _ => null,
    };
}
