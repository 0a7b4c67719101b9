namespace GaleLb.DataPlane.Flows;

/// <summary>The clock of the packet programs: CLOCK_MONOTONIC, which .NET also uses for timestamps on Linux.</summary>
internal static class MonotonicClock
{
    /// <summary>AHEAD_MAX_MS in bpf/maps/clock.h.</summary>
    private const uint AheadMaxMs = 60_000;

    public static ulong Nanoseconds(TimeProvider time) =>
        (ulong)((Int128)time.GetTimestamp() * 1_000_000_000 / time.TimestampFrequency);

    /// <summary>In ms, truncated to 32 bits as in flows: compare by unsigned subtraction.</summary>
    public static uint Milliseconds(TimeProvider time) => (uint)(Nanoseconds(time) / 1_000_000);

    /// <summary>As ms_since of the programs: a time stamp that is a little ahead is one of this moment.</summary>
    public static uint MsSince(uint thenMs, uint nowMs) => thenMs - nowMs < AheadMaxMs ? 0 : nowMs - thenMs;
}
