using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using GaleLb.Configuration.Toml;
using GaleLb.State.Keys;
using GaleLb.State.Services;

namespace GaleLb.Configuration.Schema;

/// <summary>Value types for what the check of a service sends and expects. <see cref="ServiceCheck.Check"/> judges the texts.</summary>
internal static class CheckDialogueKinds
{
    public static readonly ValueKind<string> Text = TextKinds.Text("text", _ => true);

    public static readonly ValueKind<string> SecretFile = TextKinds.Text(TextKind.SecretFileExpected, TextKind.IsFileName);

    public static readonly ValueKind<ImmutableArray<CheckStep>> Steps =
        new("a list of steps such as [{ send = \"PING\\r\\n\" }, { expect = \"+PONG\" }]", ReadSteps)
        {
            Empty = [],
            Shape = new ValueShape.List(new ValueShape.Table([.. CheckStep.Keys.Select(key => (key, Text.Shape))])),
        };

    public static readonly ValueKind<ImmutableArray<CheckHeader>> Headers =
        new("a table such as { X-Check = \"deep\" }", ReadHeaders) { Empty = [], Shape = new ValueShape.Map(Text.Shape) };

    /// <summary>Does not use <see cref="ValueKinds.ListOf{T}"/>, because steps can be repeated.</summary>
    private static bool ReadSteps(TomlValue value, string path, ConfigurationReport report, out ImmutableArray<CheckStep> result)
    {
        result = [];
        if (value is not TomlArray array)
        {
            return ValueKinds.Fail(value, path, report, Steps.Name);
        }

        for (int i = 0; i < array.Items.Count; i++)
        {
            if (TryReadStep(array.Items[i], string.Create(CultureInfo.InvariantCulture, $"{path}[{i}]"), report, out CheckStep? step))
            {
                result = result.Add(step);
            }
        }

        return result.Length == array.Items.Count;
    }

    private static bool TryReadStep(TomlValue value, string path, ConfigurationReport report, [NotNullWhen(true)] out CheckStep? step)
    {
        step = null;
        if (value is not TomlTable { Entries: [var entry] } table)
        {
            string expected = $"a table with one of {string.Join(", ", CheckStep.Keys)}";
            return ValueKinds.Fail(value, path, report, expected, value is TomlTable other ? $"has {other.Entries.Count} keys" : null);
        }

        if (UnknownKey.Report(table, CheckStep.Keys, path, report)
            && Text.TryRead(entry.Value, UnknownKey.Join(path, entry.Key), report, out string? text))
        {
            step = new CheckStep((CheckStepKind)CheckStep.Keys.IndexOf(entry.Key), text);
        }

        return step is not null;
    }

    private static bool ReadHeaders(TomlValue value, string path, ConfigurationReport report, out ImmutableArray<CheckHeader> result)
    {
        result = [];
        if (value is not TomlTable table)
        {
            return ValueKinds.Fail(value, path, report, Headers.Name);
        }

        foreach (TomlEntry entry in table.Entries)
        {
            if (Text.TryRead(entry.Value, UnknownKey.Join(path, entry.Key), report, out string? text))
            {
                result = result.Add(new CheckHeader(entry.Key, text));
            }
        }

        return result.Length == table.Entries.Count;
    }
}
