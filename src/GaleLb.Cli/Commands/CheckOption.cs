using System.Globalization;
using System.Text;
using GaleLb.Api;
using GaleLb.Configuration.Toml;
using GaleLb.State.Keys;
using GaleLb.State.Services;

namespace GaleLb.Cli.Commands;

/// <summary>Reads the fields of <c>--check KEY=VALUE</c>. gale-lb checks their values.</summary>
internal static class CheckOption
{
    private static readonly CheckFields Empty = new();

    /// <returns>Null if no field is given, which leaves the check as it is.</returns>
    public static CheckFields? Read(string[] fields, CheckFields? present)
    {
        if (fields.Length == 0)
        {
            return null;
        }

        // The type first, since another one resets its fields.
        return fields is ["none"]
            ? Empty
            : fields.OrderByDescending(field => field.StartsWith("type=", StringComparison.Ordinal)).Aggregate(present ?? Empty, Set);
    }

    private static CheckFields Set(CheckFields check, string field)
    {
        string[] parts = field.Split('=', 2);
        string value = parts.Length == 2
            ? parts[1]
            : throw new UsageException($"--check: \"{field}\" is not a field; expected KEY=VALUE, or none");
        Key<ServiceCheck> key = CheckKeys.All.Keys.FirstOrDefault(known => known.Name == parts[0]) ?? throw new UsageException(
            $"--check: there is no field {parts[0]}; expected one of {string.Join(", ", CheckKeys.All.Stored.Select(k => k.Name))}");
        CheckFields changed = check with { };
        if (key == CheckKeys.Type && value != check.Type)
        {
            foreach (Key<ServiceCheck> ofFormerType in CheckKeys.All.Keys.Where(other => other.AppliesTo is not null))
                KeyField<CheckFields>.Set(changed, ofFormerType.Name, null);
        }

        KeyField<CheckFields>.Set(changed, key.Name, Convert(key, field, value));
        return changed;
    }

    private static object? Convert(Key<ServiceCheck> key, string field, string value) => key.Kind switch
    {
        // An empty value resets a field. Without its type, a check could have no field left, which removes it.
        _ when value.Length == 0 && key != CheckKeys.Type => null,
        NumberKind => Number(field, value),
        FlagKind => bool.TryParse(value, out bool flag) ? flag : throw new UsageException($"--check: {field}; expected true or false"),
        ListKind<CheckStep> => Steps(value).ToList(),
        ListKind<CheckHeader> => Headers(value),
        _ => value,
    };

    private static CheckStepFields[] Steps(string value)
    {
        const string expected =
            "--check: steps; expected a list as in lb.toml, such as [{ send = \"PING\\r\\n\" }, { expect = \"+PONG\" }]";
        return Parse(value) is TomlArray steps ? [.. steps.Items.Select(Step)] : throw new UsageException(expected);

        static CheckStepFields Step(TomlValue step) => (step as TomlTable)?.Entries switch
        {
            [{ Key: "send", Value: TomlString text }] => new(Send: text.Value),
            [{ Key: "expect", Value: TomlString text }] => new(Expect: text.Value),
            [{ Key: "send_hex", Value: TomlString text }] => new(SendHex: text.Value),
            [{ Key: "expect_hex", Value: TomlString text }] => new(ExpectHex: text.Value),
            _ => throw new UsageException($"{expected}, with one of send, expect, send_hex and expect_hex in each step"),
        };
    }

    private static Dictionary<string, string> Headers(string value) =>
        Parse(value) is TomlTable table && table.Entries.All(entry => entry.Value is TomlString)
            ? table.Entries.ToDictionary(entry => entry.Key, entry => ((TomlString)entry.Value).Value, StringComparer.Ordinal)
            : throw new UsageException("--check: headers; expected a table as in lb.toml, such as { X-Check = \"deep\" }");

    /// <returns>Null if the text is not one value of TOML.</returns>
    private static TomlValue? Parse(string value)
    {
        try
        {
            return TomlReader.Read(Encoding.UTF8.GetBytes($"value = {value}")).Entries is [var only] ? only.Value : null;
        }
        catch (TomlException)
        {
            return null;
        }
    }

    private static int Number(string field, string value) =>
        int.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out int number)
            ? number
            : throw new UsageException($"--check: {field}; expected a number");
}
