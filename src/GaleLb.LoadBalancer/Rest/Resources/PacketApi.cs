using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using GaleLb.Api;
using GaleLb.DataPlane;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Tracing;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Rest.Requests;
using GaleLb.LoadBalancer.Rest.Responses;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.LoadBalancer.Traffic;
using GaleLb.State;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Rest.Resources;

/// <summary>
/// Connections of this replica, and explanations of what it does with a packet. Both are local, since each replica tracks its
/// own connections. For an earlier index only the forwarding table is known.
/// </summary>
internal sealed class PacketApi(
    StateStore store, TableReconciler tables, StateReader states, IDataPlane dataPlane, DataPlaneOptions options,
    CapacityMonitor capacity, SlowReads slow)
{
    private const int ConnectionsDefault = 1000;
    private const int ConnectionsMax = 100_000;

    public void Map(ApiRoutes routes)
    {
        routes.Map(ApiEndpoints.Connections, request => slow.RunAsync(request, Connections));
        routes.Map(ApiEndpoints.Explanation, request => slow.RunAsync(request, Explain));
    }

    private IResult Connections(HttpRequest request)
    {
        int limit = TableQuery.Number(request, "limit", ConnectionsDefault, ConnectionsMax);
        ClusterState state = store.State;
        ForwardingTable table = states.TableOf(state);
        FlowFilter filter = Filter(request, table);
        ImmutableArray<FlowRow> flows = dataPlane.ListFlows(filter, limit);
        TableNames names = new(table);
        return Results.Json(
            states.Describe(state, new ConnectionsDocument
            {
                Count = flows.Length,
                Truncated = flows.Length == limit,
                Note = Untracked(table.Services.Where(service => filter.Services.IsEmpty || filter.Services.Contains(service.Id))),
                Connections = [.. flows.Select(flow => Describe(flow, names))],
            }),
            RestJson.Answers.ConnectionsDocument);
    }

    /// <summary>Names the services whose connections replicas do not track; null if there are none.</summary>
    /// <param name="left">What is not done with them, such as "listed".</param>
    public static string? Untracked(IEnumerable<ServiceRow> services, string left = "listed")
    {
        string[] names = [.. services.Where(service => service.Forwarding != ForwardingMode.L4).Select(service => service.Name)
            .Distinct(StringComparer.Ordinal)];
        return names.Length == 0
            ? null
            : $"connections of {string.Join(", ", names)} are not {left}: replicas do not track them with L2 and L3, because nodes answer "
            + "clients directly";
    }

    private static FlowFilter Filter(HttpRequest request, ForwardingTable table) => new(
        TableQuery.Range(request, "client"),
        [.. TableQuery.Services(request, table).Select(s => s.Id)],
        TableQuery.Node(request, table)?.Index,
        TableQuery.Protocol(request),
        TableQuery.Word(request, "state", FlowFilter.AllStates.Add(FlowFilter.Open)))
    {
        SecondNode = TableQuery.SecondOfNode(request, table),
        SourcePort = (ushort)TableQuery.Number(request, "source_port", 0, ushort.MaxValue),
    };

    private IResult Explain(HttpRequest request)
    {
        IPEndPoint source = EndPoint(request, "src"), destination = EndPoint(request, "dst");
        if (source.AddressFamily != destination.AddressFamily)
            return Problem.Invalid("dst", $"{destination.Address} and the source {source.Address} have different address families");
        Protocol protocol = TableQuery.Protocol(request) ?? Protocol.Tcp;
        return request.Query.ContainsKey("index")
            ? ExplainOfThen(request, source, destination, protocol)
            : ExplainNow(source, destination, protocol);
    }

    /// <summary>Runs the packet programs on the packet. The text comes from <see cref="PacketExplanation"/>, a model of them.</summary>
    private IResult ExplainNow(IPEndPoint source, IPEndPoint destination, Protocol protocol)
    {
        TableView view = tables.View;
        FlowRow? flow = dataPlane.FindFlow(protocol, source, destination);
        PacketExplanation model = Trace(view.Table, flow, dataPlane.Status.NextHops, source, destination, protocol)
            .WithClient(view.Table, service => dataPlane.FindClient(service, source.Address));
        if (DescribeFloating(destination.Address) is { } floats)
            model = model with { Why = model.Why.Insert(0, floats) };
        PacketDecision? decision;
        try
        {
            decision = dataPlane.Explain(protocol, source, destination, opening: flow is null);
        }
        catch (DataPlaneException error)
        {
            return new Problem(StatusCodes.Status503ServiceUnavailable, "The kernel cannot evaluate the packet", error.Message);
        }

        bool newest = view.InKernel && view.Index >= store.State.AppliedIndex;
        if (decision is null)
            return Answer(view.Table, newest, "table", model, decision);
        (PacketExplanation decided, string? lack) = CapacityExplanation.Add(
            model.AsDecided(decision, view.Table, destination).WithHolder(FindOtherHolder(destination.Address)), capacity.Current,
            view.Table);
        return Answer(view.Table, newest, "kernel", decided, decision with { Reason = lack ?? decision.Reason });
    }

    private string? DescribeFloating(IPAddress address)
    {
        ClusterState state = store.State;
        if (state.FindFloating(address) is not { } floating)
            return null;
        string? holder = state.Addresses.GetValueOrDefault(IpKey.Of(address)) is { } assigned
            ? states.Members.Find(assigned.Holder)?.Address
            : null;
        return $"{address} is the floating address {floating.Name}, which needs no service. "
            + (holder is null ? "No replica holds it: see galectl addresses." : $"{holder} holds it, so that machine gets its packets.");
    }

    private string? FindOtherHolder(IPAddress address) =>
        store.State.Addresses.GetValueOrDefault(IpKey.Of(address)) is { IsSource: false } assigned && assigned.Holder != states.Self
            ? states.Members.Find(assigned.Holder)?.Address
            : null;

    private IResult ExplainOfThen(HttpRequest request, IPEndPoint source, IPEndPoint destination, Protocol protocol)
    {
        ForwardingTable table = states.TableOf(IndexQuery.Find(request, "index", store));
        PacketExplanation trace = Trace(table, flow: null, [], source, destination, protocol);
        const string Then = "From the table of that index, not from the kernel: past connections and routes are not stored.";
        return Answer(table, inKernel: false, "table", trace with { Why = trace.Why.Insert(0, Then) }, decision: null);
    }

    private PacketExplanation Trace(
        ForwardingTable table, FlowRow? flow, ImmutableArray<NextHopStatus> nextHops, IPEndPoint source, IPEndPoint destination,
        Protocol protocol) =>
        PacketExplanation.Of(
            table, dataPlane.SelfAddresses,
            dataPlane.IsOwnAddress(destination.Address) ? [.. options.ControlPorts, .. options.ProtectedPorts] : [], flow, nextHops,
            source, destination, protocol);

    private IResult Answer(ForwardingTable table, bool inKernel, string basedOn, PacketExplanation trace, PacketDecision? decision) =>
        Results.Json(
            new ExplanationDocument
            {
                InKernel = inKernel,
                Basis = basedOn,
                Verdict = trace.Verdict,
                Reason = decision?.Reason,
                Answer = decision?.Answer,
                Service = trace.Service,
                Node = trace.Node?.Name,
                NodeAddress = trace.Node?.Address.ToString(),
                NodePort = trace.NodePort,
                Slot = trace.Slot,
                KnownConnection = trace.KnownFlow,
                Why = trace.Why,
                AppliedIndex = table.Index.Value,
                TableDigest = table.Digest,
                AgeMs = states.AgeMs,
            },
            RestJson.Answers.ExplanationDocument);

    private static IPEndPoint EndPoint(HttpRequest request, string key)
    {
        string text = request.Query[key].ToString();
        // IPEndPoint.Parse accepts an address without a port, and a single number as an address.
        return IPEndPoint.TryParse(text, out IPEndPoint? endpoint) && endpoint.Port != 0 && IsComplete(endpoint.Address)
            ? endpoint
            : throw Problem.Invalid(key, $"\"{text}\": an address with a port expected, such as 192.0.2.1:40000 or [2001:db8::1]:40000");

        bool IsComplete(IPAddress address) => address.AddressFamily == AddressFamily.InterNetworkV6 || text.Count(c => c == '.') == 3;
    }

    private static ConnectionDocument Describe(FlowRow flow, TableNames names) => new()
    {
        Protocol = flow.Protocol.ToString().ToLowerInvariant(),
        Client = flow.Client.ToString(),
        Service = flow.Service.ToString(),
        Source = flow.Source.ToString(),
        Node = flow.Node.ToString(),
        NodeName = names.Of(flow.NodeIndex),
        ServiceName = names.Of(flow.ServiceId),
        State = flow.State,
        AgeMs = (long?)flow.Age?.TotalMilliseconds,
        IdleMs = (long)flow.Idle.TotalMilliseconds,
    };
}
