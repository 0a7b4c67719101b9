using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using GaleLb.Configuration.Schema;
using GaleLb.Configuration.Toml;

namespace GaleLb.Configuration.Tests;

/// <summary>Generates the JSON Schema of a file from the declarations of its keys. It has draft 7, which editors of TOML know.</summary>
internal static class EditorSchema
{
    private static readonly JsonSerializerOptions Readable =
        new() { WriteIndented = true, Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    private static readonly string DurationPattern =
        $"^{string.Concat("d h m s ms".Split(' ').Select(unit => $@"([0-9]+(\.[0-9]+)?{unit})?"))}$";

    public static string Write(string program, IReadOnlyList<ConfigurationSection> sections)
    {
        JsonObject schema = TableOf(SectionsIn("", sections));
        schema.Insert(0, "$schema", "http://json-schema.org/draft-07/schema#");
        schema.Insert(1, "$comment", "Generated from the declarations of the keys. GALELB_WRITE_DOCS=1 ./build.sh test Configuration");
        schema.Insert(2, "title", $"Configuration of {program}");
        return $"{schema.ToJsonString(Readable)}\n";
    }

    /// <summary>Converts TOML as an editor does before it applies a schema.</summary>
    public static JsonNode ToJson(TomlValue value) => value switch
    {
        TomlString text => text.Value,
        TomlInteger integer => integer.Value,
        TomlFloat number => number.Value,
        TomlBoolean flag => flag.Value,
        TomlArray array => new JsonArray([.. array.Items.Select(ToJson)]),
        TomlTable table => new JsonObject(table.Entries.Select(entry => Member(entry.Key, ToJson(entry.Value)))),
        _ => value.Display,
    };

    public static TomlValue Parse(string value) => TomlReader.Read(Encoding.UTF8.GetBytes($"key = {value}")).Entries[0].Value;

    public static JsonObject Of(ValueShape shape) => shape switch
    {
        ValueShape.Flag => new() { ["type"] = "boolean" },
        ValueShape.Text => new() { ["type"] = "string" },
        ValueShape.Duration => new() { ["type"] = "string", ["minLength"] = 1, ["pattern"] = DurationPattern },
        ValueShape.Number n => new() { ["type"] = n.IsWhole ? "integer" : "number", ["minimum"] = n.Min, ["maximum"] = n.Max },
        ValueShape.Words words => new() { ["enum"] = new JsonArray([.. words.All.Select(word => (JsonNode)word)]) },
        ValueShape.List { MayBeEmpty: true } list => new() { ["type"] = "array", ["items"] = Of(list.Item) },
        ValueShape.List list => new() { ["type"] = "array", ["items"] = Of(list.Item), ["minItems"] = 1 },
        ValueShape.Map map => new() { ["type"] = "object", ["additionalProperties"] = Of(map.Value) },
        ValueShape.Table table => TableOf(table.Members.Select(member => Member(member.Key, Of(member.Value)))),
        ValueShape.AnyOf any => new() { ["anyOf"] = new JsonArray([.. any.Shapes.Select(Of)]) },
        _ => throw new NotSupportedException($"A schema cannot describe {shape}."),
    };

    private static IEnumerable<KeyValuePair<string, JsonNode?>> SectionsIn(string prefix, IReadOnlyList<ConfigurationSection> all) =>
        from section in all
        where section.Name.StartsWith(prefix, StringComparison.Ordinal) && !section.Name[prefix.Length..].Contains('.')
        select Member(section.Name[prefix.Length..], Of(section, all));

    private static JsonObject Of(ConfigurationSection section, IReadOnlyList<ConfigurationSection> all)
    {
        // The check of a floating address has no keys of its own, but those of a service's check.
        IEnumerable<ConfigurationKey> keys =
            section == LoadBalancerSchema.Floating.CheckTable ? LoadBalancerSchema.Check.Keys : section.Keys;
        JsonObject table = TableOf(keys.Select(key => Member(key.Name, Of(key))).Concat(SectionsIn($"{section.Name}.", all)));
        table.Insert(0, "description", section.Description);
        if (!section.Repeated)
            return table;
        // Whether another section needs its keys depends on the rest of the file.
        table["required"] = new JsonArray([.. keys.Where(key => key.Required).Select(key => (JsonNode)key.Name)]);
        return new() { ["description"] = section.Description, ["type"] = "array", ["items"] = table };
    }

    private static JsonObject Of(ConfigurationKey key)
    {
        JsonObject schema = Of(key.Shape);
        string omitted = key is { DefaultText: { } text, HasLiteralDefault: false } ? $" Default: {text}." : "";
        schema.Insert(0, "description", $"{key.Description} Expected: {key.TypeName}.{omitted}");
        if (key.HasLiteralDefault)
            schema["default"] = ToJson(Parse(key.DefaultText!));
        return schema;
    }

    private static JsonObject TableOf(IEnumerable<KeyValuePair<string, JsonNode?>> members) =>
        new() { ["type"] = "object", ["additionalProperties"] = false, ["properties"] = new JsonObject(members) };

    private static KeyValuePair<string, JsonNode?> Member(string name, JsonNode value) => new(name, value);
}
