using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using GaleLb.Api;
using Microsoft.AspNetCore.OpenApi;
using Microsoft.OpenApi;

namespace GaleLb.OpenApi;

/// <summary>Adds to the schemas what attributes and naming conventions of GaleLb.Api define.</summary>
internal static class SchemaDescription
{
    private const string Suffix = "Document";

    /// <summary>The name of the component for a type; null if it becomes none.</summary>
    public static string? NameOf(JsonTypeInfo type) =>
        type.Type.Namespace == typeof(AnswerDocument).Namespace && type.Kind == JsonTypeInfoKind.Object ? NameOf(type.Type) : null;

    /// <summary>Generated clients use these names, so that of the answer to a write request stays "Order".</summary>
    public static string NameOf(Type type)
    {
        if (type == typeof(WriteDocument))
            return "Order";
        return type.Name.EndsWith(Suffix, StringComparison.Ordinal) ? type.Name[..^Suffix.Length] : type.Name;
    }

    public static Task CompleteAsync(OpenApiSchema schema, OpenApiSchemaTransformerContext context, CancellationToken cancellation)
    {
        Type type = Nullable.GetUnderlyingType(context.JsonTypeInfo.Type) ?? context.JsonTypeInfo.Type;

        // The descriptions come from comments, which have line breaks.
        schema.Description = schema.Description?.ReplaceLineEndings(" ");
        if (context.JsonTypeInfo.Kind == JsonTypeInfoKind.Object)
            CompleteObject(schema, context.JsonTypeInfo);
        else if (type == typeof(PortRequest))
            CompletePorts(schema);
        else if (type == typeof(ulong) || type == typeof(uint))
            (schema.Format, schema.Minimum) = ("int64", "0");
        if (context.JsonPropertyInfo is { } property)
            CompleteProperty(schema, property);
        return Task.CompletedTask;
    }

    private static void CompletePorts(OpenApiSchema schema)
    {
        schema.Type = JsonSchemaType.Integer | JsonSchemaType.String | JsonSchemaType.Array | JsonSchemaType.Null;
        schema.Items = new OpenApiSchema { Type = JsonSchemaType.Integer };
    }

    private static void CompleteObject(OpenApiSchema schema, JsonTypeInfo type)
    {
        // Requests can omit any field and have no additional ones. Responses have all fields, except those that are omitted when null.
        bool isRequest = type.Type.Name.EndsWith("Request", StringComparison.Ordinal);
        schema.AdditionalPropertiesAllowed = !isRequest;

        // These are parts of both requests and responses.
        bool isShared = type.Type.Name.EndsWith("Fields", StringComparison.Ordinal);
        schema.Required = isRequest || isShared
            ? null
            : type.Properties.Where(property => IsAlwaysThere(property, type.Type)).Select(property => property.Name).ToHashSet();
    }

    private static void CompleteProperty(OpenApiSchema schema, JsonPropertyInfo property)
    {
        if (AttributeOf<OneOfAttribute>(property) is { } choice)
            schema.Enum = [.. choice.Values.Select(value => JsonSerializer.SerializeToNode(value)!)];
        if (AttributeOf<LengthMaxAttribute>(property) is { } length)
            schema.MaxLength = length.Characters;
        if (IsLeftOutWhereNull(property))
            schema.Type &= ~JsonSchemaType.Null;
    }

    private static bool IsAlwaysThere(JsonPropertyInfo property, Type answer) =>
        property.AttributeProvider is PropertyInfo { DeclaringType: var declaring, Name: not nameof(AnswerDocument.Ignored) and var name }
        && declaring == typeof(AnswerDocument)
            ? answer.GetCustomAttribute<MayLackAttribute>()?.Properties.Contains(name) != true
            : !IsLeftOutWhereNull(property);

    private static bool IsLeftOutWhereNull(JsonPropertyInfo property) =>
        AttributeOf<JsonIgnoreAttribute>(property) is { Condition: JsonIgnoreCondition.WhenWritingNull };

    private static T? AttributeOf<T>(JsonPropertyInfo property)
        where T : Attribute => property.AttributeProvider?.GetCustomAttributes(typeof(T), inherit: true).OfType<T>().FirstOrDefault();
}
