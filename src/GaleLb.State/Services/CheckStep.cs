using System.Collections.Immutable;

namespace GaleLb.State.Services;

public enum CheckStepKind : byte
{
    Send = 0,
    Expect = 1,
    SendHex = 2,
    ExpectHex = 3,
}

/// <summary>One step of a dialogue with a server.</summary>
/// <param name="Text">A text, or pairs of hexadecimal digits, which spaces may separate.</param>
public sealed record CheckStep(CheckStepKind Kind, string Text)
{
    /// <summary>The key of each kind in files and requests, by its number.</summary>
    public static readonly ImmutableArray<string> Keys = ["send", "expect", "send_hex", "expect_hex"];

    public string Key => Keys[(int)Kind];

    public bool Sends => Kind is CheckStepKind.Send or CheckStepKind.SendHex;

    public bool IsHex => Kind is CheckStepKind.SendHex or CheckStepKind.ExpectHex;
}

/// <summary>A header of an HTTP request.</summary>
public sealed record CheckHeader(string Name, string Value);
