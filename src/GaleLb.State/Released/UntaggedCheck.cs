using GaleLb.State.Formats;
using GaleLb.State.Services;
using GaleLb.State.Texts;

namespace GaleLb.State.Released;

/// <summary>The encoding of a health check in state versions 1 to 7. It never changes.</summary>
internal static class UntaggedCheck
{
    /// <summary>Set in the type of an extended check, whose further fields follow the others. From state version 7 on.</summary>
    private const byte IsExtended = 0x80;

    public static ServiceCheck Check(scoped ref FieldCodec codec, ServiceCheck? value)
    {
        int mark = value is { IsExtended: true } ? IsExtended : 0;
        byte first = codec.U8((byte?)((byte?)value?.Type | mark));
        bool isExtended = (first & IsExtended) != 0 && codec.StateVersion >= StateVersions.ExtendedChecks;
        int type = isExtended ? first & ~IsExtended : first;
        byte lastType = (byte)(isExtended ? CheckType.MySql : CheckType.Https);
        if (type > lastType)
            throw codec.Bad(new(TextCode.OutOfRange, "a type of check", lastType, type));
        ServiceCheck check = new()
        {
            Type = (CheckType)type,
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
        if (isExtended)
            check = Extend(ref codec, check, value);
        return check.IsExtended == isExtended ? check : throw codec.Bad(TextCode.RedundantFlags);
    }

    private static ServiceCheck Extend(scoped ref FieldCodec codec, ServiceCheck plain, ServiceCheck? value) => plain with
    {
        Steps = codec.List(value?.Steps, ServiceCheck.StepsMax, 3, static (scoped ref c, step) => new CheckStep(
            (CheckStepKind)c.Choice((byte?)step?.Kind, (byte)CheckStepKind.ExpectHex, "a kind of step"), c.Text(step?.Text))),
        Method = codec.Text(value?.Method),
        Headers = codec.List(
            value?.Headers, ServiceCheck.HeadersMax, 4,
            static (scoped ref c, header) => new CheckHeader(c.Text(header?.Name), c.Text(header?.Value))),
        Query = codec.Text(value?.Query),
        QueryType = codec.U16(value?.QueryType),
        User = codec.Text(value?.User),
        PasswordFile = codec.Text(value?.PasswordFile),
        CaFile = codec.Text(value?.CaFile),
        CertFile = codec.Text(value?.CertFile),
        KeyFile = codec.Text(value?.KeyFile),
    };
}
