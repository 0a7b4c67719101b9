using System.Net;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Paths;

/// <summary>What a replica finds at the port of a service on a node.</summary>
internal enum PortState
{
    /// <summary>A datagram got no answer, and nothing shows whether the machine runs.</summary>
    Unknown,

    /// <summary>The server accepts a connection, or answers a datagram.</summary>
    Open,

    /// <summary>The machine runs, and takes a datagram without an error. Most UDP servers look like this.</summary>
    Quiet,

    /// <summary>The machine answers with a reset, or with a port unreachable.</summary>
    Closed,

    /// <summary>A SYN got no answer, or the machine's MAC address cannot be found.</summary>
    Absent,
}

/// <summary>Probes single ports of nodes.</summary>
internal interface IPortProber
{
    /// <summary>Whether an address is one of this machine. Answers from there say nothing about the network.</summary>
    bool IsLocal(IPAddress address);

    /// <summary>Takes at most 1.4 s.</summary>
    Task<PortState> ProbeAsync(ServiceRow service, NodeRecord node, CancellationToken stop);
}
