namespace GaleLb.DataPlane.Flows;

/// <summary>The clock of the packet programs: CLOCK_MONOTONIC, which .NET also uses for timestamps on Linux.</summary>
internal static class MonotonicClock
{
    /// <summary>AGE_MAX_MS and AGE_HELD_MS in bpf/maps/clock.h: from 48 days on, the age of a flow is unknown.</summary>
    public const uint AgeMaxMs = 48u * 86_400_000, AgeHeldMs = AgeMaxMs + 3_600_000;

    /// <summary>AHEAD_MAX_MS in bpf/maps/clock.h.</summary>
    private const uint AheadMaxMs = 60_000;

    public static ulong Nanoseconds(TimeProvider time) =>
        (ulong)((Int128)time.GetTimestamp() * 1_000_000_000 / time.TimestampFrequency);

    /// <summary>In ms, truncated to 32 bits as in flows: compare by unsigned subtraction.</summary>
    public static uint Milliseconds(TimeProvider time) => (uint)(Nanoseconds(time) / 1_000_000);

    /// <summary>As ms_since of the programs: a time stamp that is a little ahead is one of this moment.</summary>
    public static uint MsSince(uint thenMs, uint nowMs) => IsAhead(thenMs, nowMs) ? 0 : nowMs - thenMs;

    public static bool IsAhead(uint thenMs, uint nowMs) => thenMs != nowMs && thenMs - nowMs < AheadMaxMs;

    /// <summary>The time since a flow's last packet. No timeout exceeds 2^31 ms, so what seems longer is a copy that is ahead.</summary>
    public static uint IdleMs(uint seenMs, uint nowMs) => nowMs - seenMs < int.MaxValue ? nowMs - seenMs : 0;
}
