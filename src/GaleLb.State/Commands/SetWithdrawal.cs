using System.Net;
using GaleLb.State.Formats;

namespace GaleLb.State.Commands;

/// <summary>Adds an address to <see cref="ClusterState.WithdrawnAddresses"/>, or removes it. The leader has waited the hold time.</summary>
public sealed record SetWithdrawal(IPAddress Address, bool IsWithdrawn) : Command(CommandKind.SetWithdrawal)
{
    internal static SetWithdrawal Fields(scoped ref FieldCodec codec, SetWithdrawal? value) =>
        new(codec.Address(value?.Address), codec.Bool(value?.IsWithdrawn));
}
