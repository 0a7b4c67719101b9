using System.Text.Json;
using GaleLb.Api;

namespace GaleLb.LoadBalancer.Rest.Requests;

/// <summary>The body of a request for a service. It may be a service as GET returns it, with changes.</summary>
internal sealed class ServiceBody
{
    /// <summary>Enough for an indented answer with the longest lists.</summary>
    private const int BytesMax = 1 << 20;
    private const string Policy = "policy", Nodes = "nodes";

    /// <summary>The fields that only answers have: counters, status, and the policy.</summary>
    private static readonly HashSet<string> OnlyInAnswers =
    [
        .. RestJson.Default.ServiceDocument.Properties.Select(field => RequestFields.Fold(field.Name))
            .Except(RestJson.Default.ServiceRequest.Properties.Select(field => RequestFields.Fold(field.Name))),
    ];

    private readonly HashSet<string> _nulls = [];
    private readonly HashSet<string> _givenTwice = [];

    public ServiceBody(ServiceRequest fields) => Fields = fields;

    private ServiceBody(byte[] bytes, string? contentType) =>
        Fields = RequestFields.Read(bytes, contentType, RestJson.Default.ServiceRequest, SelectFields);

    public ServiceRequest Fields { get; }

    /// <summary>The values in the policy of those keys that the body also has beside it.</summary>
    public ServiceRequest Overridden { get; private set; } = new();

    /// <summary>Whether the body has the form of an answer.</summary>
    public bool IsWrittenBack { get; private set; }

    public static async Task<ServiceBody> ReadAsync(HttpRequest request) =>
        new(await RequestBody.ReadBytesAsync(request, BytesMax), request.ContentType);

    /// <summary>Whether the body says nothing about a key. In an answer, null stands for the default; in a request, for nothing.</summary>
    public bool Omits(string key)
    {
        bool isInNullPolicy = _nulls.Contains(Policy) && KeyField<ServicePolicyDocument>.Has(key);
        return KeyField<ServiceRequest>.Get(Fields, key) is null && !_nulls.Contains(RequestFields.Fold(key)) && !isInNullPolicy;
    }

    /// <summary>Whether the body has a key both in the policy and beside it.</summary>
    public bool HasTwice(string key) => _givenTwice.Contains(RequestFields.Fold(key));

    private static string NameOf(JsonProperty field) => RequestFields.Fold(field.Name);

    private static bool IsCountOfNodes(JsonProperty field) => NameOf(field) == Nodes && field.Value.ValueKind == JsonValueKind.Number;

    private static JsonProperty[] FieldsOfPolicy(JsonElement policy)
    {
        if (policy.ValueKind == JsonValueKind.Null)
            return [];
        string[] known = [.. RestJson.Default.ServicePolicyDocument.Properties.Select(field => field.Name)];
        if (policy.ValueKind != JsonValueKind.Object)
            throw Problem.Invalid(Policy, $"null or an object with {string.Join(", ", known)} expected");
        foreach (JsonProperty field in policy.EnumerateObject())
        {
            if (!known.Select(RequestFields.Fold).Contains(NameOf(field)))
                throw RequestFields.Unknown(field.Name, RestJson.Default.ServicePolicyDocument);
        }

        return [.. policy.EnumerateObject()];
    }

    private JsonProperty[] SelectFields(JsonElement body)
    {
        JsonProperty[] all = [.. body.EnumerateObject()];

        // A single field such as "connections" is more likely a slip, and is refused as unknown.
        IsWrittenBack = all.Any(field => NameOf(field) is Policy or "index" or "checking");
        if (!IsWrittenBack)
            return all;
        JsonProperty[] own = Array.FindAll(all, field => !OnlyInAnswers.Contains(NameOf(field)) && !IsCountOfNodes(field));
        JsonProperty[] policies = Array.FindAll(all, field => NameOf(field) == Policy);

        // An answer has these keys only in its policy. So one beside it is the client's change, and takes precedence.
        JsonProperty[] inPolicy = [.. policies.SelectMany(policy => FieldsOfPolicy(policy.Value))];
        _givenTwice.UnionWith(inPolicy.Select(NameOf).Intersect(own.Select(NameOf)));
        Overridden = RequestFields.Read(inPolicy.Where(field => HasTwice(field.Name)), RestJson.Default.ServiceRequest);
        JsonProperty[] fields = [.. own, .. inPolicy.Where(field => !HasTwice(field.Name))];
        _nulls.UnionWith(fields.Concat(policies).Where(field => field.Value.ValueKind == JsonValueKind.Null).Select(NameOf));
        return fields;
    }
}
