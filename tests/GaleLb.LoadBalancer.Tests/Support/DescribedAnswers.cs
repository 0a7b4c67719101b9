using System.Text.Json;
using GaleLb.LoadBalancer.Rest.Server;

namespace GaleLb.LoadBalancer.Tests.Support;

/// <summary>Compares answers with the schemas of the OpenAPI document. Fields that are not in the schema are errors.</summary>
internal static class DescribedAnswers
{
    private static readonly JsonElement Document = JsonDocument.Parse(OpenApiDocument.Open()).RootElement;

    /// <param name="path">The path from the root, which may contain a query.</param>
    /// <returns>The difference, or null if the answer matches.</returns>
    public static string? Check(string method, string path, int status, JsonElement answer)
    {
        JsonElement response = Find(method, path.Split('?')[0]) is { } operation && operation.GetProperty("responses") is var responses
            ? Resolve(responses.TryGetProperty($"{status}", out JsonElement described) ? described : responses.GetProperty("default"))
            : Document.GetProperty("components").GetProperty("responses").GetProperty("Problem");
        JsonElement schema = response.GetProperty("content").EnumerateObject().First().Value.GetProperty("schema");
        return Check(schema, answer, $"{method} {path} {status}");
    }

    /// <summary>Checks a message of an event stream.</summary>
    public static string? Check(string name, JsonElement message) => Check(
        Document.GetProperty("components").GetProperty("schemas").GetProperty(name switch
        {
            "status" => "Status",
            "nodes" => "Nodes",
            "changes" => "NodeChanges",
            "events" => "Events",
            "packet" => "Packet",
            "end" => "TraceEnd",
            _ => "Problem",
        }),
        message, name);

    private static JsonElement? Find(string method, string path)
    {
        foreach (JsonProperty described in Document.GetProperty("paths").EnumerateObject())
        {
            if (Matches(described.Name.Split('/'), path.Split('/'))
                && described.Value.TryGetProperty(method.ToLowerInvariant(), out JsonElement operation))
            {
                return operation;
            }
        }

        return null;
    }

    /// <summary>Compares a path with a template. A client range contains a slash and is always at the end of the path.</summary>
    private static bool Matches(string[] template, string[] path) =>
        (template.Length == path.Length || (template[^1] == "{cidr}" && path.Length > template.Length))
        && template.Zip(path).All(part => part.First.StartsWith('{') || part.First == part.Second);

    private static JsonElement Resolve(JsonElement described) => described.TryGetProperty("$ref", out JsonElement reference)
        ? reference.GetString()!.Split('/')[1..].Aggregate(Document, (at, step) => at.GetProperty(step))
        : described;

    private static string? Check(JsonElement schema, JsonElement value, string at)
    {
        schema = Resolve(schema);
        if (schema.TryGetProperty("oneOf", out JsonElement choices))
        {
            string?[] wrong = [.. choices.EnumerateArray().Select(choice => Check(choice, value, at))];
            return wrong.Count(w => w is null) == 1 ? null : $"{at} is not one of what it may be: {string.Join("; ", wrong)}";
        }
        if (schema.TryGetProperty("type", out JsonElement type)
            && !(type.ValueKind == JsonValueKind.Array ? [.. type.EnumerateArray()] : new[] { type }).Any(t => IsOf(t.GetString()!, value)))
        {
            return $"{at} is {value.GetRawText()}, not {type.GetRawText()}";
        }

        if (schema.TryGetProperty("enum", out JsonElement values) && !values.EnumerateArray().Any(v => JsonElement.DeepEquals(v, value)))
            return $"{at} is {value.GetRawText()}, none of {values.GetRawText()}";
        return value.ValueKind switch
        {
            JsonValueKind.Array => value.EnumerateArray()
                .Select((item, n) => Check(schema.GetProperty("items"), item, $"{at}[{n}]")).FirstOrDefault(w => w is not null),
            JsonValueKind.Object => CheckFields(schema, value, at),
            _ => null,
        };
    }

    private static string? CheckFields(JsonElement schema, JsonElement value, string at)
    {
        if (schema.TryGetProperty("required", out JsonElement required)
            && required.EnumerateArray().FirstOrDefault(name => !value.TryGetProperty(name.GetString()!, out _)) is var missing
            && missing.ValueKind == JsonValueKind.String)
        {
            return $"{at} lacks {missing}";
        }

        foreach (JsonProperty field in value.EnumerateObject())
        {
            if (!(schema.TryGetProperty("properties", out JsonElement known) && known.TryGetProperty(field.Name, out JsonElement described))
                && !(schema.TryGetProperty("additionalProperties", out described) && described.ValueKind == JsonValueKind.Object))
            {
                return $"{at} has {field.Name}, which is not described";
            }

            if (Check(described, field.Value, $"{at}.{field.Name}") is { } wrong)
                return wrong;
        }
        return null;
    }

    private static bool IsOf(string type, JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Null => type == "null",
        JsonValueKind.String => type == "string",
        JsonValueKind.True or JsonValueKind.False => type == "boolean",
        JsonValueKind.Array => type == "array",
        JsonValueKind.Object => type == "object",
        _ => type == "number" || (type == "integer" && value.TryGetDecimal(out decimal number) && number == decimal.Truncate(number)),
    };
}
