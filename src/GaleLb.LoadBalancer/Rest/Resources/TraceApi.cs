using System.Collections.Immutable;
using System.Net;
using GaleLb.Api;
using GaleLb.Configuration;
using GaleLb.DataPlane;
using GaleLb.DataPlane.Tracing;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.LoadBalancer.Rest.Requests;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.LoadBalancer.Rest.Watching;
using GaleLb.State.Forwarding;

namespace GaleLb.LoadBalancer.Rest.Resources;

/// <summary>
/// Streams packets and what this replica's programs do with them. Only one trace runs at a time, with limits on time and
/// number, because it makes each packet more expensive.
/// </summary>
internal sealed class TraceApi(TableReconciler tables, IPacketTracer dataPlane, EventStreamEndpoints watches, TimeProvider time)
{
    private const int PacketsDefault = 1000;
    private const int PacketsMax = 100_000;
    private static readonly TimeSpan TimeDefault = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan TimeMax = TimeSpan.FromMinutes(10);

    public void Map(ApiRoutes routes) => routes.Map(ApiEndpoints.Trace, Trace);

    private IResult Trace(HttpRequest request)
    {
        ForwardingTable table = tables.View.Table;
        PacketFilter filter = Filter(request, table, out string? service);
        int limit = TableQuery.Number(request, "limit", PacketsDefault, PacketsMax);
        TimeSpan length = TimeDefault;
        string wanted = request.Query["time"].ToString();
        if (wanted.Length > 0 && !TryParseTime(wanted, out length))
            return Problem.Invalid("time", $"\"{wanted}\": a duration such as \"10s\", at most 10m, expected");
        if (HttpMethods.IsHead(request.Method))
            return WatchStream.Head;
        try
        {
            return dataPlane.TryTrace(filter) is { } trace
                ? watches.Stream(new TraceFeed(trace, tables, service, limit, length, time))
                : new Problem(StatusCodes.Status409Conflict, "Refused", "Another trace runs on this replica; one does at a time.");
        }
        catch (DataPlaneException error)
        {
            return new Problem(StatusCodes.Status503ServiceUnavailable, "No packets", error.Message);
        }
    }

    private static bool TryParseTime(string text, out TimeSpan length) =>
        DurationText.TryParse(text, out length) && length > TimeSpan.Zero && length <= TimeMax;

    private static PacketFilter Filter(HttpRequest request, ForwardingTable table, out string? service)
    {
        IPNetwork? range = TableQuery.Range(request, "address");
        int port = TableQuery.Number(request, "port", 0, ushort.MaxValue);
        Protocol? protocol = TableQuery.Protocol(request);
        ImmutableArray<ServiceRow> services = TableQuery.Services(request, table);
        NodeRow? node = TableQuery.Node(request, table);
        int oneIn = TableQuery.Number(request, "one_in", 1, int.MaxValue);
        service = services.IsEmpty ? null : services[0].Name;
        return new PacketFilter(
            range, (ushort)port, (byte?)protocol ?? 0, services.Length == 1 ? services[0].Id : null, node?.Index, Reasons(request),
            (uint)oneIn)
        {
            SecondNode = TableQuery.SecondOfNode(request, table) ?? default,
        };
    }

    /// <summary>Reads names of reasons, separated by commas. "all" includes packets that are for no service.</summary>
    private static ImmutableArray<string> Reasons(HttpRequest request)
    {
        string text = request.Query["reason"].ToString();
        ImmutableArray<string> reasons = text switch
        {
            "" => [],
            "all" => PacketFilter.AllReasons,
            _ => [.. text.Split(',')],
        };
        string? unknown = reasons.FirstOrDefault(r => !PacketFilter.AllReasons.Contains(r));
        return unknown is null
            ? reasons
            : throw Problem.Invalid("reason", $"\"{unknown}\": all, or some of {string.Join(", ", PacketFilter.AllReasons)} expected");
    }
}
