using System.Collections.Immutable;
using GaleLb.State.Formats;
using GaleLb.State.Forwarding;
using GaleLb.State.Settings;
using GaleLb.State.Texts;

namespace GaleLb.State.Commands;

/// <summary>Encodes the commands that change many services and nodes at once.</summary>
internal static class SettingsCommandFormat
{
    public static Command Fields(scoped ref FieldCodec codec, CommandKind kind, Command? value) => kind switch
    {
        CommandKind.ApplySettings => Fields(ref codec, (ApplySettings?)value),
        CommandKind.ReloadSettings => Fields(ref codec, (ReloadSettings?)value),
        CommandKind.WithdrawSettings => Fields(ref codec, (ReloadSettings?)value) with { IsWithdrawal = true },
        CommandKind.ConfirmFile =>
            new ConfirmFile(Members(ref codec, ((ConfirmFile?)value)?.Members), codec.Member(((ConfirmFile?)value)?.Member)),
        CommandKind.ChangeGroup => Fields(ref codec, (ChangeGroup?)value),
        _ => new RemoveGroup(codec.Text(((RemoveGroup?)value)?.Group), codec.Bool(((RemoveGroup?)value)?.Force)),
    };

    private static ChangeGroup Fields(scoped ref FieldCodec codec, ChangeGroup? value) => new(
        codec.Text(value?.Group), Field(ref codec, value?.Overrides), codec.Index(value?.Seen), codec.U64(value?.Request),
        codec.Settings(value?.Changed), codec.Texts(value?.RemovedServices, ForwardingTable.ServicesMax),
        codec.Texts(value?.RemovedNodes, ForwardingTable.NodesMax));

    private static ApplySettings Fields(scoped ref FieldCodec codec, ApplySettings? value) => new(
        codec.Settings(value?.Settings), Members(ref codec, value?.Members), codec.Bool(value?.Prune), Field(ref codec, value?.Overrides));

    /// <summary>Earlier versions have a boolean here. So 0 is none, 1 is all, and others are stored as their bits plus 1.</summary>
    private static Overrides Field(scoped ref FieldCodec codec, Overrides? value)
    {
        int wanted = value switch { null or Overrides.None => 0, Overrides.Force => 1, _ => (int)value + 1 };
        if (wanted > 1 && codec.KeyVersionMax < StateVersions.SingleOverrides)
            codec.LaterKey ??= OverrideNames.Parts.First(one => value!.Value.HasFlag(one)).Parameter();
        bool hasParts = codec.IsTagged && codec.StateVersion >= StateVersions.SingleOverrides;
        return codec.U8((byte)wanted) switch
        {
            0 => Overrides.None,
            1 => Overrides.Force,
            <= (byte)Overrides.Force and var stored when hasParts => (Overrides)(stored - 1),
            var other => throw codec.Bad(new(TextCode.BadBoolean, other)),
        };
    }

    private static ReloadSettings Fields(scoped ref FieldCodec codec, ReloadSettings? value) => new(
        codec.Settings(value?.Settings), Members(ref codec, value?.Members), codec.Member(value?.Member), codec.Settings(value?.File),
        codec.Settings(value?.Edited));

    public static ImmutableArray<MemberDigest> Members(scoped ref FieldCodec codec, ImmutableArray<MemberDigest>? value) => codec.List(
        value, MemberFile.MembersMax, 10, static (scoped ref c, item) => new MemberDigest(c.Member(item?.Member), c.Text(item?.Digest)));
}
