namespace GaleLb.DataPlane.Flows;

/// <summary>Why GaleLB has ended or refused a connection. Users see these names in snake case.</summary>
public enum ConnectionReason : byte
{
    None = 0,

    /// <summary>The node has failed, and was given up.</summary>
    NodeFailed = 1,

    /// <summary>The node is no longer in the table, or has registered again.</summary>
    NodeRemoved = 2,
    NodeLeftService = 3,
    ServiceRemoved = 4,
    ClientBlocked = 5,
    ClientNotAllowed = 6,

    /// <summary>An operator has asked for it.</summary>
    Disconnect = 7,
    NoNodes = 8,

    /// <summary>The nodes have their max_connections.</summary>
    NodesFull = 9,

    /// <summary>The node's next hop is not resolved.</summary>
    NodeUnreachable = 10,
    ClientConnections = 11,
    ClientRate = 12,
    NoSourcePort = 13,
    NoSourceAddress = 14,
    TableFull = 15,

    /// <summary>Young handshakes have all ports or slots.</summary>
    SynFlood = 16,

    /// <summary>This replica takes no new connections.</summary>
    DeadMan = 17,
    NodeBanned = 18,
}
