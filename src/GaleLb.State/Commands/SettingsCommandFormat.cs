using System.Collections.Immutable;
using GaleLb.State.Formats;
using GaleLb.State.Forwarding;
using GaleLb.State.Settings;

namespace GaleLb.State.Commands;

/// <summary>Encodes the commands that change many services and nodes at once.</summary>
internal static class SettingsCommandFormat
{
    public static Command Fields(scoped ref FieldCodec codec, CommandKind kind, Command? value) => kind switch
    {
        CommandKind.ApplySettings => Fields(ref codec, (ApplySettings?)value),
        CommandKind.ReloadSettings => Fields(ref codec, (ReloadSettings?)value),
        CommandKind.ChangeGroup => Fields(ref codec, (ChangeGroup?)value),
        _ => new RemoveGroup(codec.Text(((RemoveGroup?)value)?.Group), codec.Bool(((RemoveGroup?)value)?.Force)),
    };

    private static ChangeGroup Fields(scoped ref FieldCodec codec, ChangeGroup? value) => new(
        codec.Text(value?.Group), codec.Bool(value?.Force), codec.Index(value?.Seen), codec.U64(value?.Request),
        codec.Settings(value?.Changed), codec.Texts(value?.RemovedServices, ForwardingTable.ServicesMax),
        codec.Texts(value?.RemovedNodes, ForwardingTable.NodesMax));

    private static ApplySettings Fields(scoped ref FieldCodec codec, ApplySettings? value) =>
        new(codec.Settings(value?.Settings), Members(ref codec, value?.Members), codec.Bool(value?.Prune), codec.Bool(value?.Force));

    private static ReloadSettings Fields(scoped ref FieldCodec codec, ReloadSettings? value) => new(
        codec.Settings(value?.Settings), Members(ref codec, value?.Members), codec.Member(value?.Member), codec.Settings(value?.File),
        codec.Settings(value?.Edited));

    private static ImmutableArray<MemberDigest> Members(scoped ref FieldCodec codec, ImmutableArray<MemberDigest>? value) => codec.List(
        value, MemberFile.MembersMax, 10, static (scoped ref c, item) => new MemberDigest(c.Member(item?.Member), c.Text(item?.Digest)));
}
