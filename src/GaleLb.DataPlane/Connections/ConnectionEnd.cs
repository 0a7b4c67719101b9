namespace GaleLb.DataPlane.Connections;

/// <summary>How a connection has ended. Users see these names in snake case.</summary>
public enum ConnectionEnd : byte
{
    /// <summary>It was closed, and this replica cannot tell who began, as with L2 and L3.</summary>
    Closed = 0,

    /// <summary>Both have closed it, the client first.</summary>
    ClientClosed = 1,

    /// <summary>Both have closed it, the node first.</summary>
    NodeClosed = 2,
    ClientReset = 3,
    NodeReset = 4,

    /// <summary>The node has answered no SYN, or no datagram.</summary>
    NodeSilent = 5,

    /// <summary>The node has answered the SYN with a reset, or a datagram with port unreachable.</summary>
    NodeRefused = 6,

    /// <summary>The client has not completed the handshake. With L2 and L3, the node may not have answered.</summary>
    HandshakeIncomplete = 7,

    /// <summary>Also the usual end of a UDP flow.</summary>
    IdleTimeout = 8,

    /// <summary>Another flow has taken its place in the table, or its source port.</summary>
    Evicted = 9,

    /// <summary>GaleLB has ended it.</summary>
    Ended = 10,

    /// <summary>GaleLB has refused it.</summary>
    Refused = 11,
}
