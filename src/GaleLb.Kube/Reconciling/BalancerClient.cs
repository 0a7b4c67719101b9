using System.Net;
using System.Net.Http.Headers;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using GaleLb.Api;
using GaleLb.Platform;
using GaleLb.State.Forwarding;

namespace GaleLb.Kube.Reconciling;

/// <summary>What GaleLB has at one index of its log.</summary>
/// <param name="GroupIndex">The ETag of the group; null if it does not exist.</param>
/// <param name="Services">Those of the group.</param>
/// <param name="Nodes">The names of those of the group.</param>
/// <param name="Room">How many services the group can have beside those of others.</param>
internal sealed record BalancerView(
    ulong Index, ulong? GroupIndex, IReadOnlyDictionary<string, ServiceDocument> Services, IReadOnlySet<string> Nodes, int Room)
{
    /// <summary>The controller that the group is bound to; null if there is none.</summary>
    public string? Controller { get; init; }
}

/// <summary>The requests of gale-kube to the REST API of GaleLB. All failures are <see cref="HttpRequestException"/>s.</summary>
internal sealed class BalancerClient(HttpClient http, string group, TimeProvider time)
{
    /// <summary>More than a replica waits for a leader.</summary>
    private static readonly TimeSpan RequestLimit = TimeSpan.FromSeconds(10);

    /// <summary>The ETag of the addresses that the next claims replace; null for any.</summary>
    private ulong? _claimsIndex;

    /// <summary>The identity that requests name. Without one, no binding applies to them.</summary>
    public string? Controller { get; set; }

    /// <summary>Returns the networks of the replica's private interface, in which it can reach nodes by L2.</summary>
    public static IPNetwork[] SegmentOf(StatusDocument status) =>
        [.. status.DataPlane.Interfaces.Where(i => i.Side != "public").SelectMany(i => i.Networks).Select(IPNetwork.Parse)];

    public Task<StatusDocument> ReadStatusAsync(CancellationToken cancellation) =>
        SendAsync(new(HttpMethod.Get, "status"), BalancerJson.Default.StatusDocument, cancellation);

    /// <param name="index">An index that the replica had applied before this call.</param>
    public async Task<BalancerView> ReadAsync(ulong index, CancellationToken cancellation)
    {
        GroupDocument? own = await FindAsync($"groups/{group}", BalancerJson.Default.GroupDocument, cancellation);
        HashSet<string> names = [.. own?.Services ?? []];
        ServicesDocument all = await SendAsync(new(HttpMethod.Get, "services"), BalancerJson.Default.ServicesDocument, cancellation);
        Dictionary<string, ServiceDocument> services = all.Services.Where(s => names.Contains(s.Name)).ToDictionary(s => s.Name);
        return new BalancerView(
            index, own?.Index, services, (own?.Nodes ?? []).ToHashSet(), ForwardingTable.ServicesMax - (all.Total - services.Count))
        {
            Controller = own?.Controller,
        };
    }

    /// <summary>Binds the group to <see cref="Controller"/>. Status 412 says that it has changed, or that its controller works.</summary>
    public Task BindAsync(ulong? seen, bool isDryRun, CancellationToken cancellation)
    {
        byte[] body = JsonSerializer.SerializeToUtf8Bytes(new BindingRequest(Controller), BalancerJson.Default.BindingRequest);
        HttpRequestMessage request = Put($"groups/{group}/binding?dry_run={Word(isDryRun)}", body);
        Expect(request, seen);
        return SendAsync(request, BalancerJson.Default.WriteDocument, cancellation);
    }

    /// <summary>From now on, claims fail with status 412 once somebody else has changed the addresses of the group.</summary>
    public async Task GuardClaimsAsync(CancellationToken cancellation) =>
        _claimsIndex = (await FindAsync($"groups/{group}/addresses", BalancerJson.Default.AssignmentsDocument, cancellation))?.Index ?? 0;

    /// <summary>Returns the addresses that are assigned to the group.</summary>
    public async Task<IReadOnlyList<AssignmentDocument>> ReadAddressesAsync(CancellationToken cancellation) =>
        (await SendAsync(new(HttpMethod.Get, $"groups/{group}/addresses"), BalancerJson.Default.AssignmentsDocument, cancellation))
        .Addresses;

    /// <summary>Returns the names of the defined pools: those with namespaces, then "default", then the others.</summary>
    public async Task<string[]> ListPoolsAsync(CancellationToken cancellation)
    {
        PoolsDocument all = await SendAsync(new(HttpMethod.Get, "pools"), BalancerJson.Default.PoolsDocument, cancellation);
        IEnumerable<PoolDocument> defined = all.Pools.Where(pool => pool.Addresses.Count > 0).OrderBy(p => p.Name, StringComparer.Ordinal);
        return [.. defined.OrderBy(pool => (pool.Namespaces.Count == 0, pool.Name != "default")).Select(pool => pool.Name)];
    }

    public Task<AddressesDocument> ReadHoldersAsync(CancellationToken cancellation) =>
        SendAsync(new(HttpMethod.Get, "addresses?consistency=local"), BalancerJson.Default.AddressesDocument, cancellation);

    public Task<NodeDocument> ReadNodeAsync(string name, CancellationToken cancellation) =>
        SendAsync(new(HttpMethod.Get, $"nodes/{name}"), BalancerJson.Default.NodeDocument, cancellation);

    public async Task<IReadOnlyList<ClaimDocument>> ClaimAsync(byte[] claims, bool isDryRun, CancellationToken cancellation)
    {
        HttpRequestMessage request = Put($"groups/{group}/addresses?dry_run={Word(isDryRun)}", claims);
        bool isGuarded = !isDryRun && _claimsIndex is not null;
        if (isGuarded)
            Expect(request, _claimsIndex);
        WriteDocument answer = await SendAsync(request, BalancerJson.Default.WriteDocument, cancellation);
        if (isGuarded)
            _claimsIndex = answer.Index;
        return answer.Addresses ?? [];
    }

    /// <summary>Replaces the group, unless it has changed since it was read (status 412).</summary>
    /// <param name="wait">How long to wait for the kernels of all replicas and for first checks, such as "1s"; null for not at all.</param>
    public Task<WriteDocument> ReplaceAsync(byte[] body, ulong? seen, string? wait, bool isDryRun, CancellationToken cancellation)
    {
        // Without force, GaleLB would refuse to take the last node from a service.
        HttpRequestMessage request = Put(
            $"groups/{group}?force=true&dry_run={Word(isDryRun)}{(wait is null ? "" : $"&wait=applied&timeout={wait}")}", body);
        Expect(request, seen);
        return SendAsync(request, BalancerJson.Default.WriteDocument, cancellation);
    }

    public Task<ControllerDocument> ReportAsync(ControllerRequest report, CancellationToken cancellation)
    {
        byte[] body = JsonSerializer.SerializeToUtf8Bytes(report, BalancerJson.Default.ControllerRequest);
        return SendAsync(Put($"groups/{group}/controller", body), BalancerJson.Default.ControllerDocument, cancellation);
    }

    private static string Word(bool flag) => flag ? "true" : "false";

    private static HttpRequestMessage Put(string path, byte[] body) =>
        new(HttpMethod.Put, path) { Content = new ByteArrayContent(body) { Headers = { ContentType = new("application/json") } } };

    private static void Expect(HttpRequestMessage request, ulong? seen)
    {
        if (seen is null)
            request.Headers.IfNoneMatch.Add(EntityTagHeaderValue.Any);
        else
            request.Headers.IfMatch.Add(new EntityTagHeaderValue($"\"{seen}\""));
    }

    /// <returns>Null for status 404.</returns>
    private async Task<T?> FindAsync<T>(string path, JsonTypeInfo<T> type, CancellationToken cancellation)
        where T : class
    {
        try
        {
            return await SendAsync(new(HttpMethod.Get, path), type, cancellation);
        }
        catch (HttpRequestException e) when (e.StatusCode == HttpStatusCode.NotFound)
        {
            return null;
        }
    }

    private async Task<T> SendAsync<T>(HttpRequestMessage request, JsonTypeInfo<T> type, CancellationToken cancellation)
    {
        string what = $"{request.Method} {request.RequestUri!.OriginalString.Split('?')[0]}";
        using TimeLimit limit = new(RequestLimit, time, cancellation);
        HttpStatusCode? status = null;
        if (Controller is { } controller)
            request.Headers.Add(BindingRequest.Header, controller);
        try
        {
            using (request)
            using (HttpResponseMessage response = await http.SendAsync(request, limit.Token))
            {
                byte[] body = await response.Content.ReadAsByteArrayAsync(limit.Token);
                if (response.IsSuccessStatusCode)
                    return JsonSerializer.Deserialize(body, type) ?? throw new JsonException("The answer is null.");
                status = response.StatusCode;
                ProblemDocument? problem = JsonSerializer.Deserialize(body, BalancerJson.Default.ProblemDocument);
                // The binding is a condition like an ETag: the caller has to look at the group again.
                if (status == HttpStatusCode.Conflict && problem?.Field == BindingRequest.Header)
                    status = HttpStatusCode.PreconditionFailed;
                throw new HttpRequestException($"GaleLB answers {what} with {(int)response.StatusCode}: {problem?.Detail}", null, status);
            }
        }
        catch (OperationCanceledException e) when (!cancellation.IsCancellationRequested)
        {
            throw new HttpRequestException($"GaleLB at {http.BaseAddress} does not answer {what} within {RequestLimit.TotalSeconds} s", e);
        }
        catch (JsonException e)
        {
            throw new HttpRequestException($"{http.BaseAddress} does not answer {what} as GaleLB does: {e.Message}", e, status);
        }
        catch (HttpRequestException e) when (e.StatusCode is null)
        {
            throw new HttpRequestException($"GaleLB at {http.BaseAddress} cannot be reached: {e.GetBaseException().Message}", e);
        }
    }
}
