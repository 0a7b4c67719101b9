using System.Collections.Immutable;
using GaleLb.State.Formats;
using GaleLb.State.Keys;

namespace GaleLb.State.Nodes;

/// <summary>What an operator had ordered for a node that was forgotten. It applies again when a node gets this name.</summary>
/// <param name="HasWeightZero">Whether the operator had set the weight 0. Other weights are forgotten with the node.</param>
public sealed record ForgottenDrain(string Node, bool IsDrained, bool HasWeightZero)
{
    /// <summary>Machines that are drained and then deleted never return, so the oldest drain makes room for a further one.</summary>
    public const int CountMax = 1000;

    internal static KeyKind<ImmutableArray<ForgottenDrain>> List { get; } = new ListKind<ForgottenDrain>(new(Fields), CountMax);

    private static ForgottenDrain Fields(scoped ref FieldCodec codec, ForgottenDrain? value) =>
        new(codec.Text(value?.Node), codec.Bool(value?.IsDrained), codec.Bool(value?.HasWeightZero));
}
