using GaleLb.State.Formats;
using GaleLb.State.Log;

namespace GaleLb.State.Commands;

/// <summary>Sets <see cref="ClusterState.WriterFence"/>. The leader knows who is unheard, and for how long.</summary>
public sealed record SetWriterFence(LogIndex? Known) : Command(CommandKind.SetWriterFence)
{
    internal static SetWriterFence Fields(scoped ref FieldCodec codec, SetWriterFence? value) =>
        new(codec.Bool(value?.Known is not null) ? codec.Index(value?.Known) : null);
}
