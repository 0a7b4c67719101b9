using GaleLb.State.Addresses;
using GaleLb.State.Formats;
using GaleLb.State.Log;

namespace GaleLb.State.Commands;

/// <summary>
/// Sets the failover time of new leases. A longer one is in force at once, and a shorter one when a second command completes the change.
/// From state version <see cref="StateVersions.FailoverTimes"/> on.
/// </summary>
/// <param name="Completes">Zero in the first command. In the second, the entry of the first: all leases from before it are over.</param>
public sealed record SetFailoverTime(FailoverTime Time, LogIndex Completes = default) : Command(CommandKind.SetFailoverTime)
{
    internal static SetFailoverTime Fields(scoped ref FieldCodec codec, SetFailoverTime? value) =>
        new(new FailoverTime(codec.U32(value?.Time.Milliseconds)), codec.Index(value?.Completes));
}
