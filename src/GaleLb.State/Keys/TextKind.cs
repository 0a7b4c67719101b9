namespace GaleLb.State.Keys;

/// <summary>What a text must look like.</summary>
public enum TextForm
{
    /// <summary>Any Unicode text of at most <see cref="TextKind.LengthMax"/> characters.</summary>
    Free,

    /// <summary>A text for which its owner has a rule, such as the path of a check.</summary>
    Special,

    /// <summary>The name of a service or node.</summary>
    Name,

    /// <summary>The name of a node, or its beginning followed by <c>*</c>.</summary>
    NodePattern,
    DnsName,
    HostName,
    FilePath,

    /// <summary>The name of a file in the directory of secrets.</summary>
    SecretFile,
    UnitName,
    ProcessName,
    PoolName,
    FloatingName,

    /// <summary>The name of a namespace of Kubernetes.</summary>
    Namespace,
}

public sealed class TextKind(TextForm form) : KeyKind<string>(static (scoped ref codec, text) => codec.Text(text))
{
    public const int LengthMax = 1024;
    public const string SecretFileExpected = "the name of a file in secrets_directory, without a path";
    public const string UnitExpected = "the name of one systemd unit such as \"nginx\"";
    public const string ProcessExpected = "the name of a process such as \"nginx\", without a path";

    public TextForm Form { get; } = form;

    /// <summary>Whether a text names a file within a directory. A check can name no others, since it may send them.</summary>
    public static bool IsFileName(string text) =>
        text.Length is > 0 and <= 255 && text[0] != '.' && text.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '-' or '_');

    /// <summary>systemctl takes such a text neither as an option nor as a pattern or a path.</summary>
    public static bool IsUnitName(string text) =>
        text.Length is > 0 and <= 255 && text[0] != '-' && text.All(c => char.IsAsciiLetterOrDigit(c) || @":-_.\@".Contains(c));

    public static bool IsProcessName(string text) => text.Length is > 0 and <= 255 && text.All(c => c is >= ' ' and <= '~' and not '/');

    public override string? FindFault(string value) => Form switch
    {
        TextForm.Free when value.Length > LengthMax => $"at most {LengthMax} characters expected",
        TextForm.Free when !IsUnicode(value) => "Unicode text expected; this text contains half of a surrogate pair",
        TextForm.SecretFile when !IsFileName(value) => $"{SecretFileExpected}, expected; not \"{value}\"",
        TextForm.UnitName when !IsUnitName(value) => $"{UnitExpected} expected",
        TextForm.ProcessName when !IsProcessName(value) => $"{ProcessExpected}, expected",
        _ => null,
    };

    /// <summary>Half of a surrogate pair is enumerated as a replacement character that the text does not have.</summary>
    private static bool IsUnicode(string text) => string.Concat(text.EnumerateRunes()) == text;
}
