using System.Collections.Immutable;
using GaleLb.State.Formats;
using GaleLb.State.Forwarding;
using GaleLb.State.Keys;
using GaleLb.State.Nodes;

namespace GaleLb.State.Snapshots;

public static partial class StateSnapshotCodec
{
    private static ImmutableSortedSet<LingeringPlace> LingeringPlaces(
        scoped ref FieldCodec codec, ImmutableSortedSet<LingeringPlace>? value)
    {
        ImmutableArray<LingeringPlace> listed = codec.List(value?.ToImmutableArray(), ForwardingTable.NodesMax, 25, Lingering);
        ImmutableSortedSet<LingeringPlace> places = value ?? LingeringPlace.None.Union(listed);
        return places.SequenceEqual(listed) || codec.IsWriting ? places : throw codec.Bad("the places of removed nodes are out of order");
    }

    private static LingeringPlace Lingering(scoped ref FieldCodec codec, LingeringPlace? value) => new(
        codec.Text(value?.Name), codec.Text(value?.Group), Place(ref codec, value?.Place), codec.U16(value?.Port),
        codec.Index(value?.Since))
    {
        Until = codec.OptionalTime(value?.Until),
        MovesDatagrams = codec.Bool(value?.MovesDatagrams),
        DirectPorts = codec.List(value?.DirectPorts, ForwardingTable.ServicesMax, 2, static (scoped ref c, port) => c.U16(port)),
    };

    private sealed class LingeringKind() : KeyKind<ImmutableSortedSet<LingeringPlace>>(LingeringPlaces)
    {
        internal override bool AreSame(ImmutableSortedSet<LingeringPlace> one, ImmutableSortedSet<LingeringPlace> other) =>
            one.SequenceEqual(other);
    }
}
