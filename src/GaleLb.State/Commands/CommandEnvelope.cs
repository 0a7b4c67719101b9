using GaleLb.State.Events;
using GaleLb.State.Log;

namespace GaleLb.State.Commands;

/// <summary>A command with its metadata, as stored in a log entry.</summary>
public sealed record CommandEnvelope(Command Command)
{
    public const int OriginMax = 256;
    public const int IdempotencyKeyMax = 255;

    /// <summary>
    /// The replicated time, set by the leader: the time of the state plus the monotonic time since the last entry was applied. See
    /// <see cref="CommandCodec.Stamp"/>.
    /// </summary>
    public LogTime LogTime { get; init; }

    /// <summary>The leader's wall-clock time in Unix milliseconds, for display only.</summary>
    public long WallTimeMs { get; init; }

    public EventOrigin Origin { get; init; } = "leader";

    /// <summary>A repeated request with the same key gets the first response and changes nothing.</summary>
    public string? IdempotencyKey { get; init; }

    /// <summary>The command succeeds only if the resource last changed at this index.</summary>
    public LogIndex? IfMatch { get; init; }
}
