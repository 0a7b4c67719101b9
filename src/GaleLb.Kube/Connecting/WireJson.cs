using System.Text.Json.Serialization;
using GaleLb.Kube.Model;

namespace GaleLb.Kube.Connecting;

/// <summary>The API server's description of an error.</summary>
internal sealed record ApiStatus(string? Kind = null, int Code = 0, string? Message = null, StatusDetails? Details = null);

internal sealed record StatusDetails(IReadOnlyList<StatusCause>? Causes = null, int? RetryAfterSeconds = null);

internal sealed record StatusCause(string? Reason = null);

internal sealed record ConfigMap(Dictionary<string, string?>? Data = null);

internal sealed class KubeList<T>
{
    public string? Kind { get; set; }
    public ListMeta? Metadata { get; set; }
    public List<Received<T>>? Items { get; set; }
}

/// <param name="Continue">Requests the next page; null or empty on the last one.</param>
internal sealed record ListMeta(string? ResourceVersion = null, string? Continue = null);

/// <summary>The documents around the objects of <see cref="KubeJson"/>.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, GenerationMode = JsonSourceGenerationMode.Metadata, MaxDepth = int.MaxValue,
    Converters = [typeof(ServiceReader), typeof(SliceReader), typeof(KubeNodeReader)])]
[JsonSerializable(typeof(ApiStatus))]
[JsonSerializable(typeof(ConfigMap))]
[JsonSerializable(typeof(KubeList<Service>))]
[JsonSerializable(typeof(KubeList<EndpointSlice>))]
[JsonSerializable(typeof(KubeList<KubeNode>))]
internal sealed partial class WireJson : JsonSerializerContext;
