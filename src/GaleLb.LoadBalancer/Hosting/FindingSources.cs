using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Findings;
using GaleLb.LoadBalancer.Nodes;
using GaleLb.LoadBalancer.Problems;
using GaleLb.LoadBalancer.Rest;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.State;
using static GaleLb.LoadBalancer.Problems.Finding;

namespace GaleLb.LoadBalancer.Hosting;

/// <summary>The parts of a replica that know what is wrong with them.</summary>
internal sealed class FindingSources
{
    private const string LastResort = "this replica is drained, but goes on serving, because no replica that is not drained is ready";

    private readonly Func<IEnumerable<Finding>>[] _further;

    public FindingSources(
        ReplicaParts parts, RestOptions options, ClusterModule cluster, NodesModule nodes, PendingChanges pending, StateReader states,
        ServiceFaults services)
    {
        ClusterState Now() => cluster.Store.State;
        ReplicaFaults replica = new(parts);
        OfWarnings =
        [
            () => Each(FindingCode.TablesDiffer, parts.Digests.Alarm),
            () => options.Certificate() is { } own
                ? own.Warnings.Select((w, i) => new Finding(i < own.Faults ? FindingCode.CertificateFault : FindingCode.FileExposed, w))
                : [],
            () => Each(FindingCode.DiskFailed, parts.Replica.Status.DiskFailure?.Insert(
                0, "this replica cannot write its log, and forwards with an old table when the cluster changes. ")),
            () => options.Fitness().IsLastResort ? [new(FindingCode.DrainOverridden, LastResort)] : [],
            () => Each(FindingCode.ClientsRefused, parts.Settings.Refusal ?? parts.ControlPlaneTimeout),
            () => [.. nodes.Sources.Findings, .. nodes.Checker.Findings, .. nodes.Service.Findings, .. nodes.Machines.Findings(Now())],
            () => Each(FindingCode.CheckDisagreement, nodes.Health.Disagreements.Warnings),
            () => Each(FindingCode.LocalNodeConflict, [.. nodes.OwnPortsIn(Now()).Warnings, .. nodes.LocalNodes.Warnings(Now())]),
            () => Each(FindingCode.LocalStandby, nodes.LocalNodes.FindOwnStandbys(Now(), LocalNodes.ServicesIn(Now()))),
            () => Each(FindingCode.StateVersionWaits, cluster.Versions.Warnings),
            () => [.. cluster.Sharing.Findings, .. pending.Findings, .. cluster.Network.Findings, .. parts.Capacity.Current.Findings],
            replica.OfDataPlane,
            () => Each(FindingCode.NodePortIgnored, states.ConflictsIn(Now()).Warnings),
            () => Each(FindingCode.RecordsLost, parts.Records.Warnings),
        ];
        _further =
        [
            replica.OfForwarding, replica.OfConsensus, replica.OfReplicas, () => services.Find(Now()),
            () => cluster.Network.Duplicates.Findings,
        ];
    }

    /// <summary>The sources that each status also asks for its field warnings. They must be thread-safe. Add before the start.</summary>
    public List<Func<IEnumerable<Finding>>> OfWarnings { get; }

    public IEnumerable<Func<IEnumerable<Finding>>> All => OfWarnings.Concat(_further);
}
