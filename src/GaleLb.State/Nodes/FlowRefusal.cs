namespace GaleLb.State.Nodes;

/// <summary>Which flows of a node that is out have been given up. The values are stored in snapshots.</summary>
public enum FlowRefusal : byte
{
    None = 0,
    All = 1,

    /// <summary>
    /// All but the connections on which it still sends data, in the services that <see cref="Forwarding.ActiveConnections"/> names.
    /// </summary>
    Silent = 2,
}
