namespace GaleLb.Bpf.Tests.Fuzz;

/// <summary>
/// One step of a session: a packet for a program, a node whose flows are reset, or time that passes before the next packet.
/// </summary>
/// <param name="Must">Whether the packet is well-formed and must arrive.</param>
/// <param name="SegmentSize">The payload size of each segment if the frame consists of several merged segments (GSO, only in TC), or
/// 0.</param>
/// <param name="Takes">A flow that this packet opens tries the source port of this one first, as if no port were free.</param>
internal sealed record FuzzInput(
    string Program, byte[] Frame, bool Must = false, int? GivesUp = null, ushort SegmentSize = 0, uint LaterMs = 0,
    Translation? Takes = null)
{
    public override string ToString() =>
        GivesUp is { } node
            ? $"node {node} is given up"
            : LaterMs > 0
            ? $"{LaterMs} ms pass"
            : $"{Program}{(SegmentSize == 0 ? "" : $" in segments of {SegmentSize}")} {Convert.ToHexStringLower(Frame)}"
                + (Takes is { } former ? $" for port {former.SourcePort}" : "");
}
