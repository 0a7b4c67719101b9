namespace GaleLb.LoadBalancer.Local;

/// <summary>Supplies the addresses and gateways of this machine. <see cref="LocalMachine"/> is the source.</summary>
internal interface IMachineSource
{
    MachineView View { get; }

    /// <summary>Returns whether this machine still has the address at which the other members call it.</summary>
    bool HasReplicaAddress();
}
