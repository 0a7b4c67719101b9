using System.Collections.Immutable;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;

namespace GaleLb.DataPlane;

/// <param name="Attached">All programs are attached.</param>
/// <param name="Mode">The mode of the public interface.</param>
/// <param name="AppliedIndex">The index of the last table applied by this process; null before the first.</param>
public sealed record DataPlaneStatus(
    bool Attached, XdpMode Mode, ImmutableArray<InterfaceStatus> Interfaces, LogIndex? AppliedIndex, string? TableDigest,
    ImmutableArray<NextHopStatus> NextHops, ImmutableArray<DataPlaneWarning> Warnings)
{
    /// <summary>See <see cref="IForwardingControl.ShareMachine"/>.</summary>
    public bool IsMachineShared { get; init; }

    /// <summary>The addresses from which nodes on this machine get L4 connections. Empty if there is no such node.</summary>
    public ImmutableArray<System.Net.IPAddress> LocalSources { get; init; } = [];
}

public enum InterfaceRole : byte
{
    Public = 0,
    Private = 1,
    Both = 2,
}

/// <param name="Mode">Native, Generic or Off.</param>
/// <param name="Attached">Its programs are attached.</param>
public sealed record InterfaceStatus(string Name, int Ifindex, InterfaceRole Role, XdpMode Mode, bool Attached)
{
    /// <summary>Why it has this mode, as a clause for messages; null if there was no choice.</summary>
    public string? Reason { get; init; }

    /// <summary>False if the interface is down, has no carrier, or was deleted.</summary>
    public bool HasLink { get; init; } = true;

    /// <summary>Lists the public interfaces and then this private one. If it is among them, one entry stands for both sides.</summary>
    internal ImmutableArray<InterfaceStatus> Behind(IEnumerable<InterfaceStatus> publicSides) =>
    [
        .. publicSides
            .Select(side => side.Name == Name ? side with { Role = InterfaceRole.Both, Attached = side.Attached && Attached } : side)
            .Append(this).DistinctBy(side => side.Name),
    ];
}

/// <summary>The next hop from this replica to a node.</summary>
/// <param name="Problem">Why there is none; null when resolved.</param>
public sealed record NextHopStatus(NodeIndex Node, string Name, bool Resolved, string? Problem)
{
    /// <summary>Why the node gets no packets of L2 services, as a clause about it; null if it does.</summary>
    public string? L2Obstacle { get; init; }

    /// <summary>Why the second address of the node has no next hop; null if it has one, or if there is no such address.</summary>
    public string? SecondProblem { get; init; }

    /// <summary>The MAC address of the node itself; null if it is unknown, or a router is between.</summary>
    public Layout.MacAddress? Mac { get; init; }
}
