using GaleLb.State.Formats;
using GaleLb.State.Log;

namespace GaleLb.State.Addresses;

/// <summary>The failover times in the replicated state. They differ only while a shorter one replaces a longer one.</summary>
/// <param name="Granted">That of new leases.</param>
/// <param name="InForce">The longest one of any lease that may still run. Leaders wait for this one.</param>
/// <param name="Since">The entry that set <paramref name="Granted"/>.</param>
public sealed record FailoverTimes(FailoverTime Granted, FailoverTime InForce, LogIndex Since)
{
    public static FailoverTimes Default { get; } = new(FailoverTime.Default, FailoverTime.Default, LogIndex.Zero);

    internal static FailoverTimes Fields(scoped ref FieldCodec codec, FailoverTimes? value) =>
        new(new(codec.U32(value?.Granted.Milliseconds)), new(codec.U32(value?.InForce.Milliseconds)), codec.Index(value?.Since));
}
