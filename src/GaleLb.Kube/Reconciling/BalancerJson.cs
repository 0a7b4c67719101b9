using System.Text.Json.Serialization;
using GaleLb.Api;

namespace GaleLb.Kube.Reconciling;

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(StatusDocument))]
[JsonSerializable(typeof(GroupDocument))]
[JsonSerializable(typeof(BindingRequest))]
[JsonSerializable(typeof(ServicesDocument))]
[JsonSerializable(typeof(NodeDocument))]
[JsonSerializable(typeof(PoolsDocument))]
[JsonSerializable(typeof(AddressesDocument))]
[JsonSerializable(typeof(AssignmentsDocument))]
[JsonSerializable(typeof(WriteDocument))]
[JsonSerializable(typeof(ProblemDocument))]
[JsonSerializable(typeof(GroupRequest))]
[JsonSerializable(typeof(ControllerDocument))]
[JsonSerializable(typeof(ControllerRequest))]
[JsonSerializable(typeof(ClaimsRequest))]
internal sealed partial class BalancerJson : JsonSerializerContext;
