using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Probes;

/// <summary>The echo requests to one node that have had no reply.</summary>
public readonly record struct MissedEchoes(IPAddress Node, int SmallMisses, bool MissesLarge);

/// <summary>Finds out what packets meet on the paths on which this replica forwards. Thread-safe.</summary>
public interface IPathObserver
{
    /// <summary>Returns the handshakes of clients since the last call.</summary>
    ImmutableArray<PathHandshakes> TakeHandshakes();

    /// <summary>Why answers of an L4 service do not leave this machine for a client, as a clause; null if no reason is known.</summary>
    /// <param name="service">Null for an address of this machine.</param>
    string? FindReturnObstacle(IPAddress? service, IPAddress client);

    /// <summary>The addresses from which a node gets L4 connections now. Null stands for the address from which checks come.</summary>
    ImmutableArray<IPAddress?> SourcesFor(NodeIndex node, IPAddress address);

    /// <summary>Sends a SYN, and a second one if there is no answer. It never completes the handshake, and takes at most 1.4 s.</summary>
    Task<ProbeResult> ProbeAsync(NodeProbe probe);

    /// <summary>
    /// Sends echo requests to the nodes on other machines: one as large as the packets of clients, and some small ones. Returns the results
    /// of the call before, so that nobody waits, and a pause of the process loses no reply.
    /// </summary>
    ImmutableArray<MissedEchoes> ExchangeEchoes(IEnumerable<IPAddress> nodes, int small);

    /// <summary>Returns how many packets the packet programs have seen so far.</summary>
    ulong CountPackets();
}
