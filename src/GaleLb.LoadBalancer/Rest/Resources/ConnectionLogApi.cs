using System.Globalization;
using System.Text.Json;
using GaleLb.Api;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Records;
using GaleLb.LoadBalancer.Rest.Requests;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Rest.Resources;

/// <summary>
/// The recent records of all replicas. Each replica is asked directly, so this needs no leader. A cursor has the position in the records
/// of each replica, as MEMBER-RUN-POSITION, separated by dots.
/// </summary>
internal sealed class ConnectionLogApi(StateReader states, PeerSurvey survey, RecordSearch local, SlowReads slow)
{
    private const int LimitDefault = 100;

    /// <summary>Less than the 5 s that galectl waits, so that it gets the answers of the others.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    public void Map(ApiRoutes routes) => routes.Map(ApiEndpoints.ConnectionLog, FindAsync);

    /// <param name="cursor">The parts of the request's cursor. A replica that gave no answer keeps its part.</param>
    internal static ConnectionLogDocument Merge(ReplicaAnswer<RecordList>[] answers, int limit, CursorPart[] cursor)
    {
        ConnectionRecordDocument[] records =
            [.. answers.SelectMany(RecordsOf).OrderBy(record => record.Start.AddMilliseconds(record.DurationMs)).TakeLast(limit)];
        IEnumerable<CursorPart?> next = answers.Select(one => one.Answer is { } list
            ? new CursorPart(one.Replica.Id, list.Run, list.Position)
            : cursor.FirstOrDefault(part => part.Member == one.Replica.Id));
        return new ConnectionLogDocument
        {
            Records = records,
            Omitted = answers.Sum(one => (long)(one.Answer?.Matches ?? 0)) - records.Length,
            Cursor = string.Join('.', next.OfType<CursorPart>()),
            Replicas = [.. answers.Select(Describe)],
        };
    }

    private async Task<IResult> FindAsync(HttpRequest request)
    {
        int limit = TableQuery.Number(request, "limit", LimitDefault, ConnectionLogDocument.RecordsMax, least: 0);
        CursorPart[] cursor =
            [.. request.Query["after"].ToString().Split('.', StringSplitOptions.RemoveEmptyEntries).Select(CursorPart.Parse)];
        // Names need not exist any more: records outlast their nodes and services.
        RecordQuery query = new()
        {
            Client = TableQuery.Range(request, "client")?.ToString() ?? "",
            Node = request.Query["node"].ToString(),
            SourcePort = (uint)TableQuery.Number(request, "source_port", 0, ushort.MaxValue),
            Limit = (uint)limit,
        };
        foreach (CursorPart part in cursor)
            query.After[part.Run] = part.Position;
        string? note = SelectServices(request, query);
        ReplicaAnswer<RecordList>[] answers = await survey.AskAlikeAsync(
            ended => local.FindAsync(query, ended), (peer, options) => peer.FindRecordsAsync(query, options), Timeout,
            request.HttpContext.RequestAborted);
        return await slow.RunAsync(
            request, _ => Results.Json(Merge(answers, limit, cursor) with { Note = note }, RestJson.Answers.ConnectionLogDocument));
    }

    /// <summary>Limits the query to the services that the caller wants and may see. Returns a note if none of them logs.</summary>
    private string? SelectServices(HttpRequest request, RecordQuery query)
    {
        string name = request.Query["service"].ToString();
        string? group = ApiAccess.GroupOf(request)?.Name;
        ServiceDefinition[] services = [.. states.State.Services.Values.Select(service => service.Definition)
            .Where(service => group is null || service.Group == group).Where(service => name.Length == 0 || service.Name == name)];
        if (name.Length > 0 && group is not null && services.Length == 0)
        {
            throw new Problem(
                StatusCodes.Status403Forbidden, "This caller may read only the records of a group",
                $"The token is limited to the group {group}, which has no service {name}.");
        }

        (query.Service, query.Group) = (name, group ?? "");
        if (services.Any(service => service.LogConnections))
            return null;
        return name.Length > 0 ? $"there is no service {name} with log_connections" : "no service has log_connections";
    }

    private static List<ConnectionRecordDocument> RecordsOf(ReplicaAnswer<RecordList> one)
    {
        List<ConnectionRecordDocument> records = [];
        Utf8JsonReader lines = new(one.Answer is { } list ? list.Lines.Span : [], new JsonReaderOptions { AllowMultipleValues = true });
        while (lines.Read())
        {
            records.Add(JsonSerializer.Deserialize(ref lines, RestJson.Answers.ConnectionRecordDocument)!);
            records[^1].Replica = one.Replica.Address;
        }
        return records;
    }

    private static ReplicaRecordsDocument Describe(ReplicaAnswer<RecordList> one) => new()
    {
        Id = one.Replica.Id.ToString(),
        Address = one.Replica.Address,
        Missing = one.Missing,
        Since = one.Answer is { } list ? DateTimeOffset.FromUnixTimeMilliseconds(list.SinceUnixMs) : null,
        Lost = (long)(one.Answer?.Lost ?? 0),
        Expired = (long)(one.Answer?.Expired ?? 0),
    };

    internal sealed record CursorPart(MemberId Member, ulong Run, ulong Position)
    {
        public static CursorPart Parse(string text) =>
            text.Split('-') is [var member, var run, var position] && MemberId.TryParse(member, out MemberId id)
                ? new CursorPart(id, ParseNumber(run), ParseNumber(position))
                : throw Invalid();

        public override string ToString() => $"{Member}-{Run}-{Position}";

        private static ulong ParseNumber(string text) =>
            ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out ulong number) ? number : throw Invalid();

        private static Problem Invalid() => Problem.Invalid("after", "the cursor of an earlier response expected");
    }
}
