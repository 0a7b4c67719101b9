using System.Net;
using GaleLb.DataPlane.Tracing;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane;

/// <summary>Shows what the packet programs decide about packets. Thread-safe.</summary>
public interface IPacketTracer
{
    /// <summary>
    /// Runs the packet programs on a generated packet and returns their decision. Changes nothing. Returns null if no programs are loaded.
    /// </summary>
    /// <param name="opening">For TCP: true for a SYN, false for an ACK of an open connection.</param>
    /// <exception cref="DataPlaneException">The kernel cannot run the programs.</exception>
    PacketDecision? Explain(Protocol protocol, IPEndPoint client, IPEndPoint service, bool opening);

    /// <summary>Starts a trace, which runs until it is disposed of. Returns null if another one is running.</summary>
    /// <exception cref="DataPlaneException">The kernel rejected the tracing programs. Forwarding is unchanged.</exception>
    IPacketTrace? TryTrace(PacketFilter wanted);
}
