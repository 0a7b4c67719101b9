namespace GaleLb.Decisions.Serving;

/// <summary>What the sockets of a machine show of the sessions of its routing daemon.</summary>
public enum BgpSession
{
    /// <summary>The replica uses no BGP, or cannot read the sockets.</summary>
    Unread,

    /// <summary>No daemon has been seen. It has not started, or runs in another network namespace.</summary>
    NoDaemon,

    /// <summary>The daemon has no session at the port of BGP, but another connection may be one.</summary>
    Possible,
    Missing,
    Established,
}
