using GaleLb.LoadBalancer.Addresses;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Findings;
using GaleLb.LoadBalancer.Nodes.Discovery;
using GaleLb.LoadBalancer.Paths;

namespace GaleLb.LoadBalancer.Rest;

/// <summary>What the status and the metrics show beyond <see cref="ReplicaParts"/>.</summary>
/// <param name="NodeSources">The host names, names in DNS and files that this replica takes nodes from.</param>
internal sealed record StatusSources(
    LatestFitness Fitness, LatestFindings Findings, LatestPaths Paths, FindingSources Warnings, SourceFollower NodeSources,
    MachineAddresses Machines, ServiceStates Services);
