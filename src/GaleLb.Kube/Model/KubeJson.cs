using System.Text.Json.Serialization;

namespace GaleLb.Kube.Model;

/// <summary>Any depth is accepted. Only skipped fields, such as managedFields, can be deep, and skipping is not recursive.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    RespectNullableAnnotations = true, MaxDepth = int.MaxValue)]
[JsonSerializable(typeof(Service))]
[JsonSerializable(typeof(EndpointSlice))]
[JsonSerializable(typeof(KubeNode))]
internal sealed partial class KubeJson : JsonSerializerContext;
