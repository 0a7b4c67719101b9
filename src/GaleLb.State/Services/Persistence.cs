namespace GaleLb.State.Services;

/// <summary>How clients stay with their node.</summary>
/// <param name="TimeMs">The time without a connection after which a client is forgotten; 0 if none is remembered.</param>
/// <param name="Prefix">IPv4 clients with so many equal bits count as one.</param>
public sealed record Persistence(long TimeMs = 0, byte Prefix = 32, byte Prefix6 = 128)
{
    public const long TimeMsMin = 1_000, TimeMsMax = 7 * 86_400_000L;

    public static Persistence None { get; } = new();

    /// <summary>Whether remembered clients open new connections to their node while it is drained.</summary>
    public bool DuringDrain { get; init; }

    /// <summary>Whether a client has one entry for all services that have this property and the same addresses.</summary>
    public bool IsShared { get; init; }

    /// <summary>The length of the prefix in an IPv6 address, to which those of IPv4 are mapped.</summary>
    public ushort BitsOf(bool isIPv4) => (ushort)(isIPv4 ? 96 + Prefix : Prefix6);
}
