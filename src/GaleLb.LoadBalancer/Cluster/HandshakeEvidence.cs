using GaleLb.Consensus;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Peers;
using GaleLb.Rpc.V1;

namespace GaleLb.LoadBalancer.Cluster;

/// <summary>Reads the evidence for handshakes from this replica's log and links.</summary>
internal sealed class HandshakeEvidence(IReplica replica, PeerNetwork network, LeaderContact contact, IMachineSource machine)
    : IHandshakeEvidence
{
    private readonly LoggedCluster _logged = new(replica);

    public ulong LoggedClusterId => _logged.Id;

    public IEnumerable<Introduction> Heard => network.Heard;

    public string? AdviceWithoutQuorum => QuorumLossAdvice.Of(replica.Status, network, contact, machine)?.ForOthers;
}
