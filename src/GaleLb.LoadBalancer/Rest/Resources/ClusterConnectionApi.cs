using GaleLb.Api;
using GaleLb.DataPlane;
using GaleLb.DataPlane.Flows;
using GaleLb.LoadBalancer.Findings;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Rest.Requests;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.LoadBalancer.Traffic;
using GaleLb.Platform;
using GaleLb.Rpc.V1;
using GaleLb.State.Forwarding;
using Microsoft.Extensions.Primitives;

namespace GaleLb.LoadBalancer.Rest.Resources;

/// <summary>The connections through all replicas. Each replica is asked directly, so these requests need no leader.</summary>
internal sealed class ClusterConnectionApi(StateReader states, ClusterConnections connections, SurplusRequests surplus)
{
    private const int TopDefault = 10;

    public void Map(ApiRoutes routes)
    {
        routes.Map(ApiEndpoints.TopConnections, TopAsync);
        routes.Map(ApiEndpoints.EndConnections, EndAsync);
    }

    private async Task<IResult> TopAsync(HttpRequest request)
    {
        int limit = TableQuery.Number(request, "limit", TopDefault, LocalConnections.ClientsMax);
        ForwardingTable table = states.TableOf(states.State);
        ConnectionQuery query = Query(request, table);
        // A client can be among the largest of the cluster without being so on any replica.
        query.ClientsMax = LocalConnections.ClientsMax;
        ReplicaAnswer<ConnectionCounts>[] answers = await connections.CountAsync(query, request.HttpContext.RequestAborted);
        return Results.Json(
            new TopConnectionsDocument
            {
                Connections = answers.Sum(answer => (long)(answer.Answer?.Total ?? 0)),
                Replicas = [.. answers.Select(ClusterConnections.Describe)],
                Clients = Largest(ClusterConnections.Sum(answers, counts => counts.Clients), limit),
                Services = Largest(ClusterConnections.Sum(answers, counts => counts.Services), limit),
                Nodes = Largest(ClusterConnections.Sum(answers, counts => counts.Nodes), limit),
                Note = Untracked(query, table, "counted"),
                Recent = query.State.Length == 0 ? Recent(answers, limit) : null,
            },
            RestJson.Answers.TopConnectionsDocument);
    }

    private static RecentConnectionsDocument Recent(ReplicaAnswer<ConnectionCounts>[] answers, int limit) => new()
    {
        Connections = answers.Sum(answer => (long)(answer.Answer?.Recent?.Total ?? 0)),
        Clients = Largest(ClusterConnections.Sum(answers, counts => counts.Recent?.Clients ?? []), limit),
        Services = Largest(ClusterConnections.Sum(answers, counts => counts.Recent?.Services ?? []), limit),
    };

    private async Task<IResult> EndAsync(HttpRequest request)
    {
        // A filter that is misspelled, empty or in the body must not end more connections than were meant.
        if ((await RequestBody.ReadBytesAsync(request, RequestBody.BytesMax)).Length > 0)
            return Problem.BadRequest("This request has no body. Its parameters belong in the query.");
        string[] known = [.. ApiEndpoints.EndConnections.Parameters.Select(parameter => parameter.Name)];
        foreach ((string key, StringValues values) in request.Query)
        {
            if (!known.Contains(key, StringComparer.OrdinalIgnoreCase))
                return Problem.Invalid(key, $"the query of this request supports {string.Join(", ", known)}; not {key}");
            if (values is not [{ Length: > 0 }])
                return Problem.Invalid(key, "one value expected");
        }

        ForwardingTable table = states.TableOf(states.State);
        ConnectionQuery query = Query(request, table);
        bool isDryRun = TableQuery.Flag(request, "dry_run");
        string origin = RequestOrigin.Of(request).ToString();
        if (TableQuery.Flag(request, "surplus"))
            return Results.Json(await surplus.AnswerAsync(request, query, isDryRun, origin), RestJson.Answers.EndedConnectionsDocument);
        if (request.Query.ContainsKey("over"))
            return Problem.Invalid("over", "it needs surplus=true; all other connections end at once");
        if (query is { Client: "", Service: "", Node: "" })
            return Problem.Invalid("client", "client, service or node expected, to say whose connections end");
        ReplicaAnswer<ConnectionCounts>[] answers;
        try
        {
            CancellationToken aborted = request.HttpContext.RequestAborted;
            answers = await (isDryRun ? connections.CountAsync(query, aborted) : connections.EndAsync(query, origin, aborted));
        }
        catch (DataPlaneException error)
        {
            return new Problem(StatusCodes.Status503ServiceUnavailable, "The kernel cannot end the connections", error.Message);
        }

        return Results.Json(
            new EndedConnectionsDocument
            {
                DryRun = isDryRun,
                Connections = answers.Sum(answer => (long)(answer.Answer?.Total ?? 0)),
                Replicas = [.. answers.Select(ClusterConnections.Describe)],
                Note = Untracked(query, table, "ended"),
            },
            RestJson.Answers.EndedConnectionsDocument);
    }

    private static string? Untracked(ConnectionQuery query, ForwardingTable table, string left) =>
        PacketApi.Untracked(table.Services.Where(row => query.Service.Length == 0 || row.Name == query.Service), left);

    private static ConnectionQuery Query(HttpRequest request, ForwardingTable table) => new()
    {
        Client = TableQuery.Range(request, "client")?.ToString() ?? "",
        Service = TableQuery.Services(request, table).FirstOrDefault()?.Name ?? "",
        Node = TableQuery.Node(request, table)?.Name ?? "",
        Protocol = (uint?)TableQuery.Protocol(request) ?? 0,
        State = TableQuery.Word(request, "state", FlowFilter.AllStates) ?? "",
    };

    private static ConnectionCountDocument[] Largest(Dictionary<string, long> counts, int limit)
    {
        IEnumerable<KeyValuePair<string, long>> largestFirst =
            counts.OrderByDescending(count => count.Value).ThenBy(count => count.Key, NaturalOrder.Instance);
        return [.. largestFirst.Take(limit).Select(count => new ConnectionCountDocument { Name = count.Key, Connections = count.Value })];
    }
}
