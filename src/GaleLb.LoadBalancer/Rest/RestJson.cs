using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using GaleLb.Api;

namespace GaleLb.LoadBalancer.Rest;

/// <summary>The JSON format of requests and responses of <see cref="Api"/>.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower, UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
    WriteIndented = false)]
[JsonSerializable(typeof(StatusDocument))]
[JsonSerializable(typeof(ClusterDocument))]
[JsonSerializable(typeof(TrafficDocument))]
[JsonSerializable(typeof(NodesDocument))]
[JsonSerializable(typeof(NodeDocument))]
[JsonSerializable(typeof(NodeChangesDocument))]
[JsonSerializable(typeof(BlacklistDocument))]
[JsonSerializable(typeof(BlocksDocument))]
[JsonSerializable(typeof(AddressesDocument))]
[JsonSerializable(typeof(ServicesDocument))]
[JsonSerializable(typeof(ServiceDocument))]
[JsonSerializable(typeof(RingDocument))]
[JsonSerializable(typeof(EventsDocument))]
[JsonSerializable(typeof(ConnectionsDocument))]
[JsonSerializable(typeof(ServiceNodesDocument))]
[JsonSerializable(typeof(ServiceStatesDocument))]
[JsonSerializable(typeof(TopConnectionsDocument))]
[JsonSerializable(typeof(ConnectionLogDocument))]
[JsonSerializable(typeof(EndedConnectionsDocument))]
[JsonSerializable(typeof(ExplanationDocument))]
[JsonSerializable(typeof(PacketDocument))]
[JsonSerializable(typeof(TraceEndDocument))]
[JsonSerializable(typeof(StateDocument))]
[JsonSerializable(typeof(DifferencesDocument))]
[JsonSerializable(typeof(WriteDocument))]
[JsonSerializable(typeof(DryRunDocument))]
[JsonSerializable(typeof(WeightRequest))]
[JsonSerializable(typeof(DrainRequest))]
[JsonSerializable(typeof(BanRequest))]
[JsonSerializable(typeof(BlockRequest))]
[JsonSerializable(typeof(MemberRequest))]
[JsonSerializable(typeof(TransferRequest))]
[JsonSerializable(typeof(HolderRequest))]
[JsonSerializable(typeof(ServiceRequest))]
[JsonSerializable(typeof(NodeRequest))]
[JsonSerializable(typeof(ConfigDocument))]
[JsonSerializable(typeof(GroupsDocument))]
[JsonSerializable(typeof(GroupDocument))]
[JsonSerializable(typeof(BindingDocument))]
[JsonSerializable(typeof(BindingRequest))]
[JsonSerializable(typeof(GroupRequest))]
[JsonSerializable(typeof(ControllerDocument))]
[JsonSerializable(typeof(ControllerRequest))]
[JsonSerializable(typeof(TokensDocument))]
[JsonSerializable(typeof(TokenRequest))]
[JsonSerializable(typeof(JoinTokenRequest))]
[JsonSerializable(typeof(JoinRequest))]
[JsonSerializable(typeof(JoinDocument))]
[JsonSerializable(typeof(PoolsDocument))]
[JsonSerializable(typeof(PoolDocument))]
[JsonSerializable(typeof(AssignmentsDocument))]
[JsonSerializable(typeof(ClaimsRequest))]
[JsonSerializable(typeof(ProblemDocument))]
internal sealed partial class RestJson : JsonSerializerContext
{
    /// <summary>For responses. Quotes are not escaped, since JSON responses are not embedded in HTML.</summary>
    public static RestJson Answers { get; } = new(new JsonSerializerOptions
    {
        PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower,
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    });
}
