using System.Buffers;
using System.Collections;
using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using System.Text.Unicode;
using GaleLb.Api;
using Microsoft.AspNetCore.WebUtilities;
using Microsoft.Extensions.Primitives;

namespace GaleLb.LoadBalancer.Rest.Requests;

/// <summary>
/// Reads the fields of a request body. Spellings with one possible meaning are accepted: numbers as strings, <c>50.0</c>, one text
/// where a list is expected, <c>targetPort</c> for <c>target_port</c>, trailing commas, and forms. Everything else is refused by field.
/// </summary>
internal static class RequestFields
{
    private const int ShownMax = 100;
    private const string Form = "application/x-www-form-urlencoded";
    private static readonly JsonDocumentOptions Syntax = new() { AllowTrailingCommas = true };

    /// <summary>Keeps quotes and angle brackets of refused values readable.</summary>
    private static readonly JsonWriterOptions Readable = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>The properties of each type, by their folded names.</summary>
    private static readonly ConcurrentDictionary<JsonTypeInfo, Dictionary<string, JsonPropertyInfo>> Properties = [];

    /// <param name="select">Returns the fields of the body that count; null for all.</param>
    public static T Read<T>(
        ReadOnlyMemory<byte> body, string? contentType, JsonTypeInfo<T> type, Func<JsonElement, IEnumerable<JsonProperty>>? select = null)
        where T : class
    {
        body = WithoutByteOrderMark(body);
        ReadOnlySpan<byte> text = body.Span.Trim(" \t\r\n"u8);
        if (text.IsEmpty)
            throw Problem.BadRequest($"The body is empty; expected a JSON object with {Names(type)}.");
        if (!Utf8.IsValid(text))
            throw Problem.BadRequest("The body is not UTF-8.");
        try
        {
            if (text[0] != '{' && MediaType(contentType) == Form)
                body = FormAsJson(body.Span);
            RequestCounts.Check(body.Span, type.Type);
            using JsonDocument document = JsonDocument.Parse(body, Syntax);
            return document.RootElement.ValueKind == JsonValueKind.Object
                ? Read(select?.Invoke(document.RootElement) ?? document.RootElement.EnumerateObject(), type)
                : throw Problem.BadRequest($"Expected a JSON object with {Names(type)}; not {Shown(document.RootElement)}.");
        }
        catch (JsonException error)
        {
            throw Malformed(error, MediaType(contentType));
        }
        catch (InvalidOperationException)
        {
            // The JSON reader accepts half a surrogate pair, but fails when the text is read.
            throw Problem.BadRequest("The body has an escape such as \"\\ud800\" that is only half of a surrogate pair.");
        }
    }

    /// <summary>
    /// Refuses a body with options that belong in the query, such as <c>{"dry_run":true}</c> or the form <c>dry_run=true</c>. Returns
    /// null for other bodies.
    /// </summary>
    public static Problem? FindMisplaced(ReadOnlyMemory<byte> body)
    {
        body = WithoutByteOrderMark(body);
        bool isObject = body.Span.TrimStart(" \t\r\n"u8).StartsWith("{"u8);
        try
        {
            using JsonDocument document = JsonDocument.Parse(isObject ? body : FormAsJson(body.Span), Syntax);
            return document.RootElement.EnumerateObject().Select(field => field.Name).FirstOrDefault(IsOfTheQuery) is { } name
                ? Problem.BadRequest($"This request has no fields.{QueryHint(name)}", name)
                : null;
        }
        catch (Exception error) when (error is JsonException or InvalidOperationException)
        {
            // A shell turns "{"dry_run":true}" into {dry_run:true}. Released requests may have any other body.
            return Fold(Encoding.UTF8.GetString(body.Span)).Contains(Fold("dry_run"), StringComparison.Ordinal)
                ? Problem.BadRequest($"This request has no fields.{QueryHint("dry_run")}", "dry_run")
                : null;
        }
    }

    private static ReadOnlyMemory<byte> WithoutByteOrderMark(ReadOnlyMemory<byte> body) =>
        body.Span.StartsWith("\uFEFF"u8) ? body[3..] : body;

    public static T Read<T>(IEnumerable<JsonProperty> body, JsonTypeInfo<T> type)
        where T : class
    {
        // The writer would add 4 KiB to a smaller buffer.
        ArrayBufferWriter<byte> buffer = new(1536);
        using (Utf8JsonWriter writer = new(buffer))
            Write(writer, body, type, "");
        return JsonSerializer.Deserialize(buffer.WrittenSpan, type)!;
    }

    /// <param name="path">Precedes the names of fields in messages.</param>
    private static void Write(Utf8JsonWriter writer, IEnumerable<JsonProperty> body, JsonTypeInfo type, string path)
    {
        Dictionary<string, JsonPropertyInfo> known = Properties.GetOrAdd(
            type, static type => type.Properties.ToDictionary(p => Fold(p.Name), StringComparer.Ordinal));
        Dictionary<JsonPropertyInfo, JsonElement> given = [];
        writer.WriteStartObject();
        foreach (JsonProperty field in body)
        {
            if (!known.TryGetValue(Fold(field.Name), out JsonPropertyInfo? property))
                throw Unknown(field.Name, type);
            string name = path + property.Name;
            if (given.TryGetValue(property, out JsonElement before))
            {
                if (JsonElement.DeepEquals(before, field.Value))
                    continue;
                throw Problem.BadRequest($"{name} is given twice: {Shown(before)} and {Shown(field.Value)}", name);
            }
            given.Add(property, field.Value);
            writer.WritePropertyName(property.Name);
            if (field.Value.ValueKind == JsonValueKind.Object
                && type.Options.GetTypeInfo(property.PropertyType) is { Kind: JsonTypeInfoKind.Object } nested)
            {
                Write(writer, field.Value.EnumerateObject(), nested, name + ".");
            }
            else if (field.Value.ValueKind != JsonValueKind.Null && ItemType(type, property) is { } item)
            {
                WriteItems(writer, field.Value, item, name);
            }
            else if (Write(writer, property.PropertyType, field.Value) is { } expected)
            {
                throw Problem.Invalid(name, $"{expected} expected, not {Shown(field.Value)}");
            }
        }
        writer.WriteEndObject();
    }

    /// <summary>Returns the type of the items if a property is a list of objects.</summary>
    private static JsonTypeInfo? ItemType(JsonTypeInfo type, JsonPropertyInfo property) =>
        type.Options.GetTypeInfo(property.PropertyType) is { Kind: JsonTypeInfoKind.Enumerable, ElementType: { } element }
        && type.Options.GetTypeInfo(element) is { Kind: JsonTypeInfoKind.Object } item ? item : null;

    /// <summary>Writes a list of objects. A text stands for an object with only that name.</summary>
    private static void WriteItems(Utf8JsonWriter writer, JsonElement list, JsonTypeInfo type, string name)
    {
        writer.WriteStartArray();
        foreach (JsonElement item in list.ValueKind == JsonValueKind.Array ? [.. list.EnumerateArray()] : new[] { list })
        {
            if (item.ValueKind == JsonValueKind.Object)
            {
                Write(writer, item.EnumerateObject(), type, name + ".");
                continue;
            }

            if (type.Properties[0].Name != "name" || Text(item) is not { } text)
                throw Problem.Invalid(name, $"a list of objects with {Names(type)} expected, not {Shown(item)}");
            writer.WriteStartObject();
            writer.WriteString("name", text);
            writer.WriteEndObject();
        }

        writer.WriteEndArray();
    }

    /// <summary>
    /// Writes a value in the form that the type's converter accepts. Returns the expected form if the value does not fit.
    /// </summary>
    private static string? Write(Utf8JsonWriter writer, Type type, JsonElement value)
    {
        if (value.ValueKind == JsonValueKind.Null)
        {
            writer.WriteNullValue();
            return null;
        }
        if (type == typeof(int?))
        {
            if (WholeNumber(value) is not { } number)
                return "a whole number";
            if (number is < int.MinValue or > int.MaxValue)
                return "a number of at most nine digits";
            writer.WriteNumberValue((int)number);
            return null;
        }
        if (type == typeof(PortRequest?))
        {
            if (WholeNumber(value) is { } port and >= 0 and <= ushort.MaxValue)
                writer.WriteNumberValue((int)port);
            else if ((Text(value) ?? ListOfPorts(value)) is { } ports)
                writer.WriteStringValue(ports);
            else
                return "1 to 65535, a range such as \"10000-10999\", or a list such as [80, 443],";
            return null;
        }
        if (type == typeof(bool?))
        {
            if (!bool.TryParse(value.ValueKind == JsonValueKind.String ? value.GetString() : value.GetRawText(), out bool flag))
                return "true or false";
            writer.WriteBooleanValue(flag);
            return null;
        }
        if (type == typeof(IReadOnlyDictionary<string, string>))
        {
            const string expected = "an object with a text for each name";
            if (value.ValueKind != JsonValueKind.Object)
                return expected;
            HashSet<string> names = new(StringComparer.Ordinal);
            writer.WriteStartObject();
            foreach (JsonProperty entry in value.EnumerateObject())
            {
                if (Text(entry.Value) is not { } entryText || !names.Add(entry.Name))
                    return expected;
                writer.WriteString(entry.Name, entryText);
            }

            writer.WriteEndObject();
            return null;
        }
        if (type != typeof(string) && type.IsAssignableTo(typeof(IEnumerable)))
        {
            writer.WriteStartArray();
            foreach (JsonElement item in value.ValueKind == JsonValueKind.Array ? [.. value.EnumerateArray()] : new[] { value })
            {
                if (item.ValueKind == JsonValueKind.Null || Write(writer, typeof(string), item) is not null)
                    return "a list of texts";
            }

            writer.WriteEndArray();
            return null;
        }
        if (type != typeof(string))
            return "an object with fields";
        if (Text(value) is not { } text)
            return "a text";
        writer.WriteStringValue(text);
        return null;
    }

    /// <summary>
    /// Accepts "5" and 5.0: templates often write numbers as strings, and some languages write every number with a fraction.
    /// </summary>
    private static decimal? WholeNumber(JsonElement value) =>
        Text(value) is { } text
        && decimal.TryParse(
            text.Trim(), NumberStyles.AllowLeadingSign | NumberStyles.AllowDecimalPoint | NumberStyles.AllowExponent,
            CultureInfo.InvariantCulture, out decimal number)
        && number == decimal.Truncate(number)
            ? number
            : null;

    /// <summary>Returns an array of whole numbers as <see cref="PortRequest.Text"/>; null for other values.</summary>
    private static string? ListOfPorts(JsonElement value)
    {
        decimal?[] items = value.ValueKind == JsonValueKind.Array ? [.. value.EnumerateArray().Select(WholeNumber)] : [];
        return items.Length == 0 || items.Contains(null) ? null : string.Join(',', items.Select(item => $"{item:0}"));
    }

    /// <summary>Accepts numbers as text, since many templates write names of digits as numbers.</summary>
    private static string? Text(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.String => value.GetString(),
        JsonValueKind.Number => value.GetRawText(),
        _ => null,
    };

    private static ReadOnlyMemory<byte> FormAsJson(ReadOnlySpan<byte> body)
    {
        if (body.Length > RequestBody.BytesMax)
            throw Problem.BadRequest($"A form may have at most {RequestBody.BytesMax} bytes; expected a JSON object.");
        ArrayBufferWriter<byte> buffer = new();
        using (Utf8JsonWriter writer = new(buffer))
        {
            writer.WriteStartObject();
            foreach ((string name, StringValues values) in QueryHelpers.ParseQuery(System.Text.Encoding.UTF8.GetString(body).Trim()))
            {
                writer.WritePropertyName(name);
                if (values.Count > 1)
                    writer.WriteStartArray();
                foreach (string? value in values)
                    writer.WriteStringValue(value);
                if (values.Count > 1)
                    writer.WriteEndArray();
            }
            writer.WriteEndObject();
        }
        return buffer.WrittenMemory;
    }

    public static Problem Unknown(string name, JsonTypeInfo type) =>
        Problem.BadRequest($"There is no field {Cut(name)} here; expected {Names(type)}.{QueryHint(name)}", Cut(name));

    private static bool IsOfTheQuery(string name) => FindQueryOption(name) is not null;

    private static string? FindQueryOption(string name) => Array.Find(RequestOptions.Known, option => Fold(option) == Fold(name));

    private static string QueryHint(string name) =>
        FindQueryOption(name) is { } option ? $" {option} belongs in the query: ?{option}=…" : "";

    private static Problem Malformed(JsonException error, string? mediaType)
    {
        if (mediaType is not (null or Form or "text/plain") && !mediaType.EndsWith("json", StringComparison.Ordinal))
            return Problem.UnsupportedMediaType(mediaType);
        // The parser's message also contains the position.
        string message = error.Message.Split(" LineNumber:")[0];
        return new Problem(
            StatusCodes.Status400BadRequest, "Malformed JSON",
            $"Line {error.LineNumber + 1}, byte {error.BytePositionInLine + 1}: {message}");
    }

    private static string? MediaType(string? contentType) =>
        string.IsNullOrWhiteSpace(contentType) ? null : contentType.Split(';')[0].Trim().ToLowerInvariant();

    /// <summary>Returns the same text for all accepted spellings of a name.</summary>
    public static string Fold(string name) =>
        name.Replace("_", "", StringComparison.Ordinal).Replace("-", "", StringComparison.Ordinal).ToLowerInvariant();

    private static string Names(JsonTypeInfo type) => string.Join(", ", type.Properties.Select(p => p.Name));

    private static string Shown(JsonElement value)
    {
        ArrayBufferWriter<byte> buffer = new();
        using (Utf8JsonWriter writer = new(buffer, Readable))
            value.WriteTo(writer);
        return Cut(System.Text.Encoding.UTF8.GetString(buffer.WrittenSpan));
    }

    public static string Cut(string text) => text.Length <= ShownMax ? text : text[..ShownMax] + "…";
}
