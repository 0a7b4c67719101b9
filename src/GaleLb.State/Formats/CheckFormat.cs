using GaleLb.State.Services;

namespace GaleLb.State.Formats;

/// <summary>The encoding of a health check in commands and snapshots.</summary>
internal static class CheckFormat
{
    public static ServiceCheck Check(this scoped ref FieldCodec codec, ServiceCheck? value) => new()
    {
        Type = (CheckType)codec.Choice((byte?)value?.Type, (byte)CheckType.Https, "a type of check"),
        Port = codec.U16(value?.Port),
        Path = codec.Text(value?.Path),
        Host = codec.Text(value?.Host),
        Verify = codec.Bool(value?.Verify),
        StatusFirst = codec.U16(value?.StatusFirst),
        StatusLast = codec.U16(value?.StatusLast),
        DrainStatus = codec.U16(value?.DrainStatus),
        Send = codec.Text(value?.Send),
        Expect = codec.Text(value?.Expect),
        IntervalMs = codec.I64(value?.IntervalMs),
        TimeoutMs = codec.I64(value?.TimeoutMs),
        Rise = codec.U8(value?.Rise),
        Fall = codec.U8(value?.Fall),
    };
}
