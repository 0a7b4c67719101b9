using GaleLb.DataPlane.NextHops;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Kernel;

/// <content>Keeps L2 frames away from other replicas.</content>
public sealed partial class KernelDataPlane
{
    private volatile Func<OtherReplicas> _readReplicas = static () => OtherReplicas.None;

    public void FollowReplicas(Func<OtherReplicas> read) => _readReplicas = read;

    /// <summary>Without an L2 service, nobody is asked for a MAC address. The caller holds <see cref="_gate"/>.</summary>
    private void UpdateReplicas(ForwardingTable table) =>
        _nextHops.SetReplicas(table.Services.Any(s => s.Forwarding == ForwardingMode.L2) ? _readReplicas() : OtherReplicas.None);
}
