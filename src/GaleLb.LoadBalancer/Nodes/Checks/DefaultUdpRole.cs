namespace GaleLb.LoadBalancer.Nodes.Checks;

/// <summary>What a closed port means to the default check of a UDP service.</summary>
internal enum DefaultUdpRole
{
    /// <summary>The service has another check.</summary>
    None,

    /// <summary>The check takes the clients' path, so the node fails.</summary>
    Decides,

    /// <summary>The node may serve its clients all the same. It fails only while the port of another node is open.</summary>
    Compares,
}
