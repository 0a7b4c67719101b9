using GaleLb.State.Formats;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;

namespace GaleLb.State.Commands;

/// <summary>Gives up a <see cref="Nodes.LingeringPlace"/> whose connections are over.</summary>
/// <param name="Seen">The entry with which the node has left the place. It may have come back and left again since.</param>
public sealed record PlaceEmptied(string Node, Generation Generation, LogIndex Seen) : Command(CommandKind.PlaceEmptied)
{
    internal static PlaceEmptied Fields(scoped ref FieldCodec codec, PlaceEmptied? value) =>
        new(codec.Text(value?.Node), new Generation(codec.U32(value?.Generation.Value)), codec.Index(value?.Seen));
}
