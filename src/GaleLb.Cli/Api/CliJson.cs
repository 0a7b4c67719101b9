using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using GaleLb.Api;

namespace GaleLb.Cli.Api;

/// <summary>The JSON format of requests and responses. Unknown fields are ignored, but <c>-o json</c> prints responses unchanged.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
    RespectNullableAnnotations = true,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(StatusDocument))]
[JsonSerializable(typeof(ClusterDocument))]
[JsonSerializable(typeof(NodesDocument))]
[JsonSerializable(typeof(NodeDocument))]
[JsonSerializable(typeof(BlacklistDocument))]
[JsonSerializable(typeof(BlocksDocument))]
[JsonSerializable(typeof(ServicesDocument))]
[JsonSerializable(typeof(ConfigDocument))]
[JsonSerializable(typeof(GroupsDocument))]
[JsonSerializable(typeof(BindingRequest))]
[JsonSerializable(typeof(TokensDocument))]
[JsonSerializable(typeof(TokenRequest))]
[JsonSerializable(typeof(JoinTokenRequest))]
[JsonSerializable(typeof(JoinRequest))]
[JsonSerializable(typeof(JoinDocument))]
[JsonSerializable(typeof(PoolsDocument))]
[JsonSerializable(typeof(PoolDocument))]
[JsonSerializable(typeof(RingDocument))]
[JsonSerializable(typeof(EventsDocument))]
[JsonSerializable(typeof(ServiceNodesDocument))]
[JsonSerializable(typeof(ConnectionsDocument))]
[JsonSerializable(typeof(TopConnectionsDocument))]
[JsonSerializable(typeof(ConnectionLogDocument))]
[JsonSerializable(typeof(EndedConnectionsDocument))]
[JsonSerializable(typeof(PacketDocument))]
[JsonSerializable(typeof(TraceEndDocument))]
[JsonSerializable(typeof(WriteDocument))]
[JsonSerializable(typeof(DryRunDocument))]
[JsonSerializable(typeof(DifferencesDocument))]
[JsonSerializable(typeof(ProblemDocument))]
[JsonSerializable(typeof(JsonObject))]
[JsonSerializable(typeof(DrainRequest))]
[JsonSerializable(typeof(BanRequest))]
[JsonSerializable(typeof(MemberRequest))]
[JsonSerializable(typeof(TransferRequest))]
[JsonSerializable(typeof(BlockRequest))]
[JsonSerializable(typeof(HolderRequest))]
[JsonSerializable(typeof(AddressesDocument))]
[JsonSerializable(typeof(ServiceRequest))]
[JsonSerializable(typeof(NodeRequest))]
internal sealed partial class CliJson : JsonSerializerContext;

/// <summary>A null weight means the weight that the node reports, so null must be written.</summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower)]
[JsonSerializable(typeof(WeightRequest))]
internal sealed partial class CliJsonWithNulls : JsonSerializerContext;
