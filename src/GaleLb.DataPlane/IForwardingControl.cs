using GaleLb.DataPlane.NextHops;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane;

/// <summary>Tells the data plane what to forward. Tables are applied one after the other. Thread-safe.</summary>
public interface IForwardingControl : IForwardingStatus
{
    /// <summary>
    /// Writes a forwarding table to the kernel, as far as it differs. After it returns, every new packet sees the new table. L4
    /// flows that the table does not let continue end a moment later.
    /// </summary>
    /// <exception cref="DataPlaneException">The kernel rejected a write. The old table stays in effect where the change was not written
    /// yet. Calling again completes it.</exception>
    ApplyResult Apply(ForwardingTable table);

    /// <summary>
    /// Sets whether nodes and containers may be on the replicas' machines. Until the first call, that is so if
    /// <see cref="ForwardingOptions.SharedMachines"/> is set, or if it was so for the process whose programs this one has taken over.
    /// What the kernel refuses is a warning of <see cref="IForwardingStatus.Status"/>, and is tried again every second.
    /// </summary>
    void ShareMachine(bool isShared);

    /// <summary>
    /// Sets what applies if <see cref="DataPlaneOptions.RefusesOtherPorts"/> is null. Until the first call, the ports stay as the earlier
    /// process has left them. While they are open, a warning names those that are in use. Open connections continue in any case.
    /// </summary>
    void RefuseOtherPortsByDefault(bool refuses);

    /// <summary>Sets the source of the other replicas' addresses. It is read for each table and every second, and must not block.</summary>
    void SetReplicaSource(Func<OtherReplicas> read);
}
