using GaleLb.DataPlane.NextHops;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Kernel;

/// <summary>Supplies the addresses of the other replicas, so that L2 frames stay away from them. None is known at the start.</summary>
internal sealed class ReplicaSource(NextHopMonitor nextHops)
{
    private volatile Func<OtherReplicas> _read = static () => OtherReplicas.None;

    /// <summary>Connects the cluster's list of replicas, which does not exist yet when the programs are attached.</summary>
    public void Connect(Func<OtherReplicas> read) => _read = read;

    public OtherReplicas Read() => _read();

    /// <summary>
    /// Passes the replicas to the next hops. Without an L2 service, nobody is asked for a MAC address. The caller holds the main lock.
    /// </summary>
    public void UpdateNextHops(ForwardingTable table) =>
        nextHops.SetReplicas(table.Services.Any(s => s.Forwarding == ForwardingMode.L2) ? _read() : OtherReplicas.None);
}
