using GaleLb.State.Blocks;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Texts;

namespace GaleLb.State.Formats;

/// <summary>Encodings that commands and snapshots have in common.</summary>
internal static class DomainFormats
{
    public static LogIndex Index(this scoped ref FieldCodec codec, LogIndex? value) =>
        codec.U64(value?.Value) is > 0 and ulong index ? codec.IndexInstead ?? new(index) : LogIndex.Zero;

    public static MemberId Member(this scoped ref FieldCodec codec, MemberId? value) => new(codec.U64(value?.Value));

    public static LogTime Time(this scoped ref FieldCodec codec, LogTime? value) =>
        new(Math.Min(codec.I64(value?.Milliseconds), long.MaxValue - codec.TimeShiftMs) + codec.TimeShiftMs);

    public static LogTime? OptionalTime(this scoped ref FieldCodec codec, LogTime? value) =>
        codec.Bool(value is not null) ? codec.Time(value) : null;

    public static ClientPrefix Prefix(this scoped ref FieldCodec codec, ClientPrefix? value) =>
        new(codec.Address(value?.Address), codec.U8(value?.Length));

    public static DownReason Reason(this scoped ref FieldCodec codec, DownReason? value) => (DownReason)codec.Choice(
        (byte?)value, (byte)(codec.StateVersion >= StateVersions.ServicePolicy ? DownReason.Drained : DownReason.Unanswered),
        TextCode.Reason);
}
