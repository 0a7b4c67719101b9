using System.Collections.Immutable;
using GaleLb.State.Formats;
using GaleLb.State.Settings;
using GaleLb.State.Texts;

namespace GaleLb.State.Commands;

/// <summary>
/// Creates a cluster with a state version and all its settings, or changes nothing. All members must support <paramref name="Version"/>,
/// which is at least <see cref="StateVersions.Founding"/>.
/// </summary>
public sealed record FoundCluster(uint Version, ClusterId ClusterId, ulong HashSeed, ClusterSettings Settings)
    : Command(CommandKind.FoundCluster)
{
    /// <summary>
    /// Encodes the entries that follow this one. A program without <see cref="Version"/> skips this command as unreadable, and would found
    /// another cluster in the same log. It can read these entries, and stops at the second. The founded cluster refuses both.
    /// </summary>
    public ImmutableArray<byte[]> EncodeStop()
    {
        Command[] commands = [new Bootstrap(ClusterId, HashSeed, ClusterState.Empty.Baseline), new RaiseStateVersion(Version)];
        return [.. commands.Select(command => CommandCodec.Encode(new CommandEnvelope(command), ClusterState.Empty.StateVersion))];
    }

    /// <summary>The settings have the encoding of the command's version, whatever the state has.</summary>
    internal static FoundCluster Fields(scoped ref FieldCodec codec, FoundCluster? value)
    {
        uint version = codec.U32(value?.Version);
        if (!codec.IsWriting && version is < StateVersions.Founding or > ClusterState.StateVersionMax)
            throw codec.Bad(new(TextCode.UnknownCommand, (byte)CommandKind.FoundCluster));
        (uint Version, bool IsFormer) outer = (codec.StateVersion, codec.IsFormerCommand);
        (codec.StateVersion, codec.IsFormerCommand) = (version, false);
        FoundCluster read = new(
            version, new ClusterId(codec.U64(value?.ClusterId.Value)), codec.U64(value?.HashSeed), codec.Settings(value?.Settings));
        (codec.StateVersion, codec.IsFormerCommand) = outer;
        return read;
    }
}
