using System.Globalization;
using GaleLb.Api;
using GaleLb.State.Keys;
using GaleLb.State.Services;

namespace GaleLb.Cli.Commands;

/// <summary>Reads the items of <c>--node NAME[=WEIGHT]</c> and <c>--client-limit KEY=VALUE</c>.</summary>
internal static class ServiceListOptions
{
    public static ListedNodeFields Node(string text) =>
        text.Split('=', 2) is [string name, string weight] ? new(name, Number("--node", text, weight)) : new(text);

    /// <summary>Keys that are not given keep their values. The given items of a list replace the former ones.</summary>
    public static ClientLimitsFields Limits(string[] fields, ClientLimitsFields? present)
    {
        if (fields is ["none"])
            return new();
        ClientLimitsFields limits = (present ?? new()) with { };
        Dictionary<string, List<string>> lists = [];
        foreach (string field in fields)
        {
            if (field.Split('=', 2) is not [string name, string text]
                || ClientLimitKeys.All.Keys.FirstOrDefault(known => known.Name == name) is not { } key)
            {
                string expected = string.Join(", ", ClientLimitKeys.All.Keys.Select(Usage));
                throw new UsageException($"--client-limit: \"{field}\" is not a limit; expected {expected} or none");
            }

            KeyField<ClientLimitsFields>.Set(limits, name, text switch
            {
                "none" => key.Kind.IsList ? new List<string>() : null,
                _ when key.Kind.IsList => lists[name] = [.. lists.GetValueOrDefault(name, []), text],
                _ when key.Kind is NumberKind => Number("--client-limit", field, text),
                _ => text,
            });
        }

        return limits;
    }

    private static string Usage(Key<ClientLimits> key) => $"{key.Name}={(key.Kind is NumberKind ? "N" : key.Kind.Placeholder)}";

    private static int Number(string option, string given, string text) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int number)
            ? number
            : throw new UsageException($"{option}: \"{given}\" has no whole number after '='");
}
