using System.Net;

namespace GaleLb.DataPlane;

/// <summary>The source ports that a NAT source address has towards each port of each node.</summary>
/// <param name="Count">Less than the range has, if programs listen on some of them.</param>
public sealed record SourceAddressPorts(IPAddress Address, PortRange Range, int Count)
{
    public override string ToString() => $"{Count} at {Address} ({Range})";
}
