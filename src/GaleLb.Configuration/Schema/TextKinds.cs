using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using GaleLb.Configuration.Options;
using GaleLb.Configuration.Toml;
using GaleLb.Platform.Credentials;
using GaleLb.State;
using GaleLb.State.Keys;
using GaleLb.State.Pools;
using GaleLb.State.Services;

namespace GaleLb.Configuration.Schema;

/// <summary>Value types for names and paths.</summary>
internal static class TextKinds
{
    /// <summary>A Linux interface name; the rules are those of dev_valid_name() in the kernel.</summary>
    public static readonly ValueKind<string> InterfaceName = Text(
        "an interface name of 1 to 15 characters such as \"eth0\"", IsInterfaceName);

    public static readonly ValueKind<string> PrivateInterfaceName = new(InterfaceName.Name, ReadPrivateInterfaceName) { Empty = "" };

    public static readonly ValueKind<ImmutableArray<string>> InterfaceNames =
        new($"{InterfaceName.Name}, or a list of up to {PublicInterfaceOptions.NamesMax} names", ReadInterfaceNames)
        {
            Empty = [""],
            Shape = new ValueShape.AnyOf(InterfaceName.Shape, new ValueShape.List(InterfaceName.Shape, MayBeEmpty: false)),
        };

    public static readonly ValueKind<string> FilePath = new("a path to a file", ReadFilePath) { Empty = "" };

    public static readonly ValueKind<string?> OptionalFilePath = Optional(FilePath);

    public static readonly ValueKind<string> DirectoryPath = Text("an absolute path to a directory", t => IsPath(t) && t[0] == '/');

    public static readonly ValueKind<string> ServiceName =
        Text("a name of 1 to 253 letters, digits, '.', '_' and '-'", t => t.Length is > 0 and <= 253 && t.All(IsNameCharacter));

    public static readonly ValueKind<string> NodeName = ServiceName;

    public static readonly ValueKind<string> FloatingName =
        Text("a name of 1 to 63 letters, digits, '.', '_' and '-'", t => NameRules.CheckFloating(t) is null);

    /// <summary>The name of a backup node, or its beginning followed by <c>*</c>.</summary>
    public static readonly ValueKind<string> BackupNode = Text(
        "the name of a node, or the beginning of one followed by '*'", t => ServiceDefinition.CheckBackupNode(t) is null);

    public static readonly ValueKind<string> UnitName = Text(TextKind.UnitExpected, TextKind.IsUnitName);

    public static readonly ValueKind<string> ProcessName = Text(TextKind.ProcessExpected, TextKind.IsProcessName);

    public static readonly ValueKind<string> PoolName = Text(
        $"a name of 1 to {AddressPool.NameMax} letters, digits, '.', '_' and '-' that begins with a letter or digit",
        name => AddressPool.CheckName(name) is null);

    public static readonly ValueKind<string> Namespace = Text(AddressPool.NamespaceExpected, AddressPool.IsNamespace);

    public static readonly ValueKind<string> Argument = Text("text", t => !t.Contains('\0', StringComparison.Ordinal));

    /// <summary>Whether a text is a valid host name: labels of letters, digits, '-' and '_' (RFC 1123, section 2.1).</summary>
    public static bool IsHostName(string text) => text.Length is > 0 and <= 253 && text.TrimEnd('.').Split('.').All(IsHostLabel);

    /// <summary>Converts the value type for a key that can be omitted.</summary>
    public static ValueKind<string?> Optional(ValueKind<string> kind) =>
        new(kind.Name, (TomlValue value, string path, ConfigurationReport report, out string? result) =>
            kind.TryRead(value, path, report, out result));

    public static ValueKind<string> Text(string name, Func<string, bool> isValid) =>
        ValueKinds.Text(name, (string text, [MaybeNullWhen(false)] out string result) => isValid(result = text)) with { Empty = "" };

    private static bool IsNameCharacter(char c) => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-';

    private static bool ReadFilePath(TomlValue value, string path, ConfigurationReport report, out string result)
    {
        result = (value as TomlString)?.Value ?? "";
        if (SecretText.IsCredential(result) || result.AsSpan().ContainsAny('\n', '\r'))
        {
            report.Error(value.Position, path, $"is a token, a key or other content of a file; expected {FilePath.Name}");
            return false;
        }

        return IsPath(result) || ValueKinds.Fail(value, path, report, FilePath.Name, value is TomlString ? "is not one" : null);
    }

    private static bool ReadPrivateInterfaceName(
        TomlValue value, string path, ConfigurationReport report, [MaybeNullWhen(false)] out string name)
    {
        if (value is not TomlArray { Items.Count: > 1 })
        {
            return InterfaceName.TryRead(value, path, report, out name);
        }

        name = "";
        report.Error(
            value.Position, path,
            "names several interfaces, but the private side takes only one; expected one name. Join them in a bond, and name that");
        return false;
    }

    private static bool ReadInterfaceNames(TomlValue value, string path, ConfigurationReport report, out ImmutableArray<string> names)
    {
        names = [];
        if (value is TomlArray { Items.Count: > PublicInterfaceOptions.NamesMax })
        {
            return ValueKinds.Fail(value, path, report, InterfaceNames.Name, "is too long");
        }

        if (value is not TomlString text)
        {
            return ValueKinds.ListOf(InterfaceName, InterfaceNames.Name, mayBeEmpty: false).TryRead(value, path, report, out names);
        }

        names = [text.Value];
        return IsInterfaceName(text.Value) || ValueKinds.Fail(value, path, report, InterfaceNames.Name, "is not one");
    }

    private static bool IsInterfaceName(string text) =>
        text.Length is > 0 and <= 15 && text is not ("." or "..") && text.All(c => c is > ' ' and < '\x7F' and not '/' and not ':');

    private static bool IsPath(string text) => text.Length is > 0 and <= 4095 && !text.Contains('\0', StringComparison.Ordinal);

    private static bool IsHostLabel(string label)
    {
        bool hasOuterHyphen = label.StartsWith('-') || label.EndsWith('-');
        return label.Length is > 0 and <= 63 && !hasOuterHyphen && label.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_');
    }
}
