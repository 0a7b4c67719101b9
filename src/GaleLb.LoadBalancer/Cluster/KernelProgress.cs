using GaleLb.Consensus;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.LoadBalancer.Peers;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Cluster;

/// <summary>Reads the progress of this replica's kernel from its table, and that of the others from their introductions.</summary>
internal sealed class KernelProgress(IReplica replica, PeerNetwork network, ITableSource tables) : IKernelProgress
{
    public LogIndex? IndexOf(Member member)
    {
        if (member.Id != replica.Self)
            return network.KernelIndexOf(member.Id, replica);
        return replica.Status.IsContradicted ? LogIndex.Zero : tables.View.KernelIndex;
    }

    public Task AskAgainAsync(IEnumerable<string> addresses, CancellationToken cancellation) =>
        network.AskAgainAsync(addresses, cancellation);
}
