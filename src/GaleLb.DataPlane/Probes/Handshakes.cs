using System.Net;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Probes;

/// <summary>How far connections have got. <see cref="Layout.GaleHandshakes"/> describes the steps.</summary>
public readonly record struct Handshakes(long Begun = 0, long Repeated = 0, long Answered = 0, long Refused = 0, long Completed = 0)
{
    public Handshakes Plus(Handshakes other) => new(
        Begun + other.Begun, Repeated + other.Repeated, Answered + other.Answered, Refused + other.Refused, Completed + other.Completed);
}

/// <summary>The handshakes of one address of a service with one node.</summary>
/// <param name="Client">The last one that has repeated a SYN, begun a UDP flow, or connected; null if none has.</param>
public readonly record struct PathHandshakes(ServiceId Service, NodeIndex Node, Handshakes Counts, IPAddress? Client = null)
{
    /// <summary>Stands for the node of new L4 clients that are dropped, because this replica has no lease for their address.</summary>
    public static NodeIndex Fenced => default;

    /// <summary>All packets that clients have sent through this address of the service so far, to any node.</summary>
    public ulong ServicePackets { get; init; }
}
