using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace GaleLb.Cli.Report;

/// <summary>
/// Removes from a report what health checks send, and what servers answer to it. The API shows no token, key or password file, but
/// operators can write a password into a check itself, and servers repeat any part of what they get.
/// </summary>
internal static partial class ReportSecrets
{
    private const string Removed = "(removed)";

    /// <summary>The end of the key of a service's check among the settings.</summary>
    private const string Setting = ".check";

    /// <summary>A shorter text would also be found in names and numbers.</summary>
    private const int SecretLengthMin = 6;

    /// <summary>The fields of a check that stay. Those of a later release are removed like the others.</summary>
    private static readonly string[] Harmless =
    [
        "type", "port", "host", "verify", "status", "drain_status", "interval", "timeout", "rise", "fall", "method", "query_type",
        "fallback_port", "refusal_grace", "port_optional", "tls", "login",
    ];

    /// <summary>Events whose cause and text can describe a check.</summary>
    private static readonly string[] Describing = ["cluster_founded", "settings_changed", "service_added", "service_changed"];

    public static void Remove(JsonObject report)
    {
        HashSet<string> secrets = new(StringComparer.Ordinal);
        foreach (JsonObject part in Descendants(report).OfType<JsonObject>().ToList())
        {
            if (part["check"] is JsonObject check && part.ContainsKey("protocol"))
            {
                secrets.UnionWith(RemoveFrom(check).Select(text => text.Trim()).Where(text => text.Length >= SecretLengthMin));
            }

            bool isDifference = TextOf(part["key"])?.EndsWith(Setting, StringComparison.Ordinal) == true;
            foreach (string name in part.Where(field => TextOf(field.Value) is not null).Select(field => field.Key).ToList())
            {
                bool isCheckSetting = name.EndsWith(Setting, StringComparison.Ordinal);
                bool isDifferingCheck = isDifference && name is not ("key" or "compared_with");
                bool mayDescribeCheck = name is "cause" or "text" && Describing.Contains(TextOf(part["kind"]));
                if (isCheckSetting || isDifferingCheck || mayDescribeCheck)
                {
                    part[name] = Removed;
                }
            }
        }

        // One text can contain another. Removing the shorter one first would leave the rest of the longer one.
        string[] longestFirst = [.. secrets.OrderByDescending(secret => secret.Length)];
        // Messages quote checks that fail, and settings in which replicas differ.
        foreach (JsonNode node in Descendants(report).Where(node => TextOf(node) is not null).ToList())
        {
            string text = longestFirst.Aggregate(TextOf(node)!, (rest, secret) => rest.Replace(secret, Removed, StringComparison.Ordinal));
            text = AnswerOfServer().Replace(text, "${before}" + Removed);
            text = QueryOfUrl().Replace(text, "${before}" + Removed);
            text = UserOfUrl().Replace(text, Removed);
            if (text.IndexOf(Setting + ":", StringComparison.Ordinal) is >= 0 and var at)
            {
                text = $"{text[..(at + Setting.Length)]}: {Removed}";
            }

            if (text != TextOf(node))
            {
                Replace(node, text);
            }
        }
    }

    /// <summary>
    /// Finds the first quotation in the reason of a failed check, and all that follows: an answer can have quotation marks, so its end is
    /// unknown. The reason can be that of a former check, or of one that only gale-node knows.
    /// </summary>
    [GeneratedRegex(
        "(?<before> answered [^\"]*?| answer in time; )(\"|the bytes ).*", RegexOptions.Singleline | RegexOptions.ExplicitCapture,
        Timeout.Infinite)]
    private static partial Regex AnswerOfServer();

    [GeneratedRegex(@"(?<before>https?://[^\s?]*\?)\S+", RegexOptions.None, Timeout.Infinite)]
    private static partial Regex QueryOfUrl();

    [GeneratedRegex(@"(?<=https?://)[^\s/]+(?=@)", RegexOptions.None, Timeout.Infinite)]
    private static partial Regex UserOfUrl();

    /// <summary>Returns the texts that it has removed, as far as they are sent to nodes.</summary>
    private static List<string> RemoveFrom(JsonObject check)
    {
        List<string> texts = [];
        foreach ((string name, JsonNode? value) in check.Where(field => field.Value is not null && !Harmless.Contains(field.Key)).ToList())
        {
            if (name == "path" && TextOf(value)?.Split('?', 2) is { } parts)
            {
                texts.AddRange(parts.Skip(1));
                check[name] = parts.Length == 1 ? parts[0] : $"{parts[0]}?{Removed}";
                continue;
            }

            if (name is "send" or "steps" or "headers")
            {
                texts.AddRange(Descendants(value).Select(TextOf).OfType<string>());
            }

            check[name] = Removed;
        }

        return texts;
    }

    private static void Replace(JsonNode node, string text)
    {
        if (node.Parent is JsonArray list)
        {
            list[node.GetElementIndex()] = text;
        }
        else
        {
            node.Parent![node.GetPropertyName()] = text;
        }
    }

    private static string? TextOf(JsonNode? node) =>
        node is JsonValue value && value.GetValueKind() == JsonValueKind.String && value.TryGetValue(out string? text) ? text : null;

    /// <summary>Returns a node and everything in it.</summary>
    private static IEnumerable<JsonNode> Descendants(JsonNode? node) => node switch
    {
        JsonObject fields => fields.SelectMany(field => Descendants(field.Value)).Prepend(node),
        JsonArray items => items.SelectMany(Descendants).Prepend(node),
        null => [],
        _ => [node],
    };
}
