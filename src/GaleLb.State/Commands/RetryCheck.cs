using GaleLb.State.Formats;
using GaleLb.State.Log;

namespace GaleLb.State.Commands;

/// <summary>Checks the nodes for the pending change of a service again. From <see cref="StateVersions.HeldChanges"/> on.</summary>
/// <param name="Seen">The <see cref="Services.ServiceRecord.CheckChange"/> of the held service. It does not count with force.</param>
/// <param name="Force">Whether the change takes effect even if no node passes.</param>
public sealed record RetryCheck(string Service, LogIndex Seen, bool Force) : Command(CommandKind.RetryCheck)
{
    internal static RetryCheck Fields(scoped ref FieldCodec codec, RetryCheck? value) =>
        new(codec.Text(value?.Service), codec.Index(value?.Seen), codec.Bool(value?.Force));
}
