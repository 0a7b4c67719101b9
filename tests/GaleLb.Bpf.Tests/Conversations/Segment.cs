using GaleLb.Bpf.Tests.Support;

namespace GaleLb.Bpf.Tests.Conversations;

/// <summary>The sender of a packet.</summary>
public enum Side
{
    Client,
    Node,
}

/// <summary>A TCP segment. A datagram has only its length.</summary>
internal readonly record struct Segment(byte Flags, uint Sequence = 0, uint Acknowledged = 0, int Length = 0)
{
    public static Segment Datagram { get; } = new(0, Length: 10);

    /// <summary>The number that follows its data and its FIN.</summary>
    public uint End => Sequence + (uint)Length + (Has(PacketBuilder.Fin) ? 1u : 0);

    public bool Has(byte flag) => (Flags & flag) != 0;

    public override string ToString() => Flags == 0
        ? "datagram"
        : $"{Name(PacketBuilder.Syn, "SYN ")}{Name(PacketBuilder.Fin, "FIN ")}{Name(PacketBuilder.Rst, "RST ")}"
            + $"{Name(PacketBuilder.Ack, "ACK ")}{Sequence}+{Length}";

    private string Name(byte flag, string name) => Has(flag) ? name : "";
}
