using System.Collections.Immutable;

namespace GaleLb.Import.Haproxy;

/// <summary>A <c>server</c> line with its options, including those of <c>default-server</c>.</summary>
/// <param name="Given">The last value of each option, and where it stands. An option without a value has an empty one.</param>
internal sealed record HaproxyServer(ImportedServer Imported, ImmutableDictionary<string, (string Value, SourceLine At)> Given)
{
    private static readonly string[] ProxyOptions = ["send-proxy", "send-proxy-v2", "send-proxy-v2-ssl", "send-proxy-v2-ssl-cn"];

    /// <summary>The options that the readers convert or report themselves.</summary>
    public static readonly HashSet<string> Converted =
    [
        "addr", "backup", "check", "check-send-proxy", "check-sni", "check-ssl", "disabled", "enabled", "fall", "inter", "maxconn",
        "on-marked-down", "on-marked-up", "port", "resolve-prefer", "resolvers", "rise", "slowstart", "ssl", "track", "verifyhost",
        "weight", "no-backup", "no-check", "no-check-ssl", "no-ssl", .. ProxyOptions, .. ProxyOptions.Select(option => $"no-{option}"),
    ];

    /// <summary>The option that makes HAProxy send a PROXY protocol header; null if there is none.</summary>
    public string? ProxyOption => Array.FindLast(ProxyOptions, Has);

    public bool Has(string option) => Given.ContainsKey(option);

    public string? Value(string option) => Given.TryGetValue(option, out (string Value, SourceLine) given) ? given.Value : null;

    /// <summary>Returns the parsed value of an option; null if it is missing, or wrong and reported.</summary>
    public T? Parse<T>(string option, Func<string, T?> parse, ImportedSetup setup)
        where T : struct => ImportText.Parse(option, Value(option), parse, Given.GetValueOrDefault(option).At, setup);

    /// <summary>Splits words into options and their values.</summary>
    public static IEnumerable<(string Name, string Value)> Options(string[] words)
    {
        for (int i = 0; i < words.Length; i++)
            yield return (words[i], HaproxyVocabulary.WithValue.Contains(words[i]) && i + 1 < words.Length ? words[++i] : "");
    }

    /// <summary>Adds the options of a line to earlier ones. Some turn another one off.</summary>
    public static ImmutableDictionary<string, (string Value, SourceLine At)> Add(
        ImmutableDictionary<string, (string Value, SourceLine At)> given, string[] words, SourceLine at)
    {
        foreach ((string name, string value) in Options(words))
        {
            given = given.SetItem(name, (value, at)).Remove(OppositeOf(name));
        }

        return given;
    }

    private static string OppositeOf(string option)
    {
        if (option == "enabled")
            return "disabled";
        return option.StartsWith("no-", StringComparison.Ordinal) ? option[3..] : $"no-{option}";
    }
}
