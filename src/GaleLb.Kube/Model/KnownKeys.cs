using System.Collections.ObjectModel;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace GaleLb.Kube.Model;

/// <summary>Reads only the labels and annotations that gale-kube uses. Others can be large, and change often.</summary>
internal sealed class KnownKeys : JsonConverter<IReadOnlyDictionary<string, string>>
{
    public const string Prefix = "galelb.io/";
    public const string SourceRanges = "service.beta.kubernetes.io/load-balancer-source-ranges";
    public const string ServiceName = "kubernetes.io/service-name";
    public const string ExcludeNode = "node.kubernetes.io/exclude-from-external-load-balancers";
    public const string MetalLb = "metallb.io", FormerMetalLb = "metallb.universe.tf";
    public const string MetalLbAddresses = "loadBalancerIPs", MetalLbPool = "address-pool", MetalLbSharing = "allow-shared-ip";

    public static IReadOnlyDictionary<string, string> None => ReadOnlyDictionary<string, string>.Empty;

    public override IReadOnlyDictionary<string, string> Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
    {
        if (reader.TokenType != JsonTokenType.StartObject)
            throw new JsonException("Labels and annotations must be an object.");
        SortedDictionary<string, string>? known = null;
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            string key = reader.GetString()!;
            if (!reader.Read() || reader.TokenType is not (JsonTokenType.String or JsonTokenType.Null))
                throw new JsonException($"The value of {key} must be a text.");
            if (key is SourceRanges or ServiceName or ExcludeNode || key.StartsWith(Prefix, StringComparison.Ordinal) || IsOfMetalLb(key))
                (known ??= new(StringComparer.Ordinal))[key] = reader.GetString() ?? "";
        }

        return known ?? None;
    }

    public override void Write(Utf8JsonWriter writer, IReadOnlyDictionary<string, string> value, JsonSerializerOptions options)
    {
        writer.WriteStartObject();
        foreach ((string key, string text) in value)
            writer.WriteString(key, text);
        writer.WriteEndObject();
    }

    /// <summary>Whether a user has set the key for MetalLB, which writes the one that is left out itself.</summary>
    public static bool IsOfMetalLb(string key) => key.StartsWith("metallb.", StringComparison.Ordinal)
        && key.Split('/') is [MetalLb or FormerMetalLb, not "ip-allocated-from-pool"];
}
