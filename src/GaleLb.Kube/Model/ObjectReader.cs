using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace GaleLb.Kube.Model;

/// <summary>One object of an answer. If it cannot be read, the answer and its other objects still can.</summary>
internal sealed record Received<T>(T Object);

/// <summary>Reads an object. One that cannot be read gets its <see cref="IKubeObject.Fault"/>, and the fields that identify it.</summary>
internal abstract class ObjectReader<T> : JsonConverter<Received<T>>
    where T : class, IKubeObject
{
    public override bool HandleNull => true;

    protected abstract JsonTypeInfo<T> Contract { get; }

    public override Received<T> Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
    {
        Utf8JsonReader start = reader;
        // The serializer has buffered the whole value.
        reader.TrySkip();
        string fault;
        try
        {
            Utf8JsonReader copy = start;
            T item = JsonSerializer.Deserialize(ref copy, Contract) ?? throw new JsonException();
            if (Check(item) is not { } wrong)
                return new(item);
            fault = wrong;
        }
        catch (JsonException e)
        {
            fault = $"{(e.Path is ['$', '.', .. var path] ? path : "the object")} has a value of an unexpected type or form";
        }

        return new(Rescue(start, RescueMetadata(start), fault));
    }

    public override void Write(Utf8JsonWriter writer, Received<T> value, JsonSerializerOptions options) =>
        JsonSerializer.Serialize(writer, value.Object, Contract);

    protected abstract string? Check(T item);

    protected abstract T Rescue(Utf8JsonReader item, ObjectMeta metadata, string fault);

    /// <summary>Returns the field at a path; null if it is missing or cannot be read either.</summary>
    protected static TField? Find<TField>(Utf8JsonReader reader, JsonTypeInfo<TField> type, params ReadOnlySpan<string> path)
    {
        try
        {
            foreach (string name in path)
            {
                if (!MoveToField(ref reader, name))
                    return default;
            }

            return JsonSerializer.Deserialize(ref reader, type);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            // The object has its fault already.
            return default;
        }
    }

    private static bool MoveToField(ref Utf8JsonReader reader, string name)
    {
        if (reader.TokenType != JsonTokenType.StartObject)
            return false;
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            if (reader.ValueTextEquals(name))
                return reader.Read();
            reader.TrySkip();
        }

        return false;
    }

    private static ObjectMeta RescueMetadata(Utf8JsonReader item)
    {
        KubeJson json = KubeJson.Default;
        string? service = Find(item, json.String, "metadata", "labels", KnownKeys.ServiceName);
        return new ObjectMeta
        {
            Name = Find(item, json.String, "metadata", "name") ?? "",
            Namespace = Find(item, json.String, "metadata", "namespace") ?? "",
            Uid = Find(item, json.String, "metadata", "uid") ?? "",
            ResourceVersion = Find(item, json.String, "metadata", "resourceVersion") ?? "",
            DeletionTimestamp = Find(item, json.NullableDateTimeOffset, "metadata", "deletionTimestamp"),
            Finalizers = Find(item, json.IReadOnlyListString, "metadata", "finalizers") ?? [],
            Labels = service is null ? KnownKeys.None : new Dictionary<string, string> { [KnownKeys.ServiceName] = service },
        };
    }
}

internal sealed class ServiceReader : ObjectReader<Service>
{
    protected override JsonTypeInfo<Service> Contract => KubeJson.Default.Service;

    protected override string? Check(Service item) => ObjectRules.Check(item);

    protected override Service Rescue(Utf8JsonReader item, ObjectMeta metadata, string fault) => new()
    {
        Fault = fault,
        Metadata = metadata,
        Spec = new()
        {
            Type = Find(item, KubeJson.Default.String, "spec", "type") ?? "",
            LoadBalancerClass = Find(item, KubeJson.Default.String, "spec", "loadBalancerClass"),
        },
        Status = new()
        {
            Conditions = [.. Find(item, KubeJson.Default.IReadOnlyListCondition, "status", "conditions")?.OfType<Condition>() ?? []],
        },
    };
}

internal sealed class SliceReader : ObjectReader<EndpointSlice>
{
    protected override JsonTypeInfo<EndpointSlice> Contract => KubeJson.Default.EndpointSlice;

    protected override string? Check(EndpointSlice item) => ObjectRules.Check(item);

    protected override EndpointSlice Rescue(Utf8JsonReader item, ObjectMeta metadata, string fault) =>
        new() { Fault = fault, Metadata = metadata };
}

internal sealed class KubeNodeReader : ObjectReader<KubeNode>
{
    protected override JsonTypeInfo<KubeNode> Contract => KubeJson.Default.KubeNode;

    protected override string? Check(KubeNode item) => ObjectRules.Check(item);

    protected override KubeNode Rescue(Utf8JsonReader item, ObjectMeta metadata, string fault) =>
        new() { Fault = fault, Metadata = metadata };
}
