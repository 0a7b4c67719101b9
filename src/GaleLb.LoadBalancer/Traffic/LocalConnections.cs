using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane;
using GaleLb.DataPlane.Flows;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.Rpc.V1;
using GaleLb.State.Forwarding;
using Google.Protobuf.Collections;

namespace GaleLb.LoadBalancer.Traffic;

/// <summary>The connections through this replica, selected by names. It answers this replica's API and the other replicas.</summary>
#pragma warning disable CA1001 // Of a semaphore only the wait handle needs disposal, and nobody asks for it.
internal sealed class LocalConnections(IFlowAccess dataPlane, ITableSource tables, ILogger<LocalConnections> log)
#pragma warning restore CA1001
{
    public const int ClientsMax = 1000;

    private readonly SemaphoreSlim _turn = new(1);

    /// <exception cref="FormatException">The client is no range.</exception>
    public Task<ConnectionCounts> CountAsync(ConnectionQuery query, CancellationToken cancellation) =>
        RunAsync(() => Count(query), cancellation);

    /// <param name="origin">Who has asked for it, for the log.</param>
    /// <exception cref="FormatException">The client is no range, or the query selects all connections.</exception>
    /// <exception cref="DataPlaneException">The kernel cannot end them.</exception>
    public Task<ConnectionCounts> EndAsync(ConnectionQuery query, string origin, CancellationToken cancellation) =>
        RunAsync(() => End(query, origin), cancellation);

    /// <exception cref="DataPlaneException">The kernel cannot end them.</exception>
    public Task<ConnectionCounts> EndOldestAsync(ConnectionQuotas quotas, CancellationToken cancellation) =>
        RunAsync(() => EndOldest(quotas), cancellation);

    /// <summary>Returns those of the source addresses that flows or copies use here.</summary>
    /// <exception cref="FormatException">A text is no address.</exception>
    public Task<SourceList> FindUsedSourcesAsync(SourceList asked, CancellationToken cancellation) =>
        RunAsync(() => FindUsedSources(asked), cancellation);

    private SourceList FindUsedSources(SourceList asked)
    {
        IReadOnlySet<IPAddress> used = dataPlane.FindUsedSources();
        return new SourceList { Addresses = { asked.Addresses.Where(text => used.Contains(IPAddress.Parse(text))) } };
    }

    private ConnectionCounts EndOldest(ConnectionQuotas request)
    {
        ForwardingTable table = tables.View.Table;
        ConnectionCounts counts = new();
        if (request.Service.Length == 0 || Filters(new ConnectionQuery { Service = request.Service }, table).ToArray() is not [var filter])
            return counts;
        ILookup<string, NodeIndex> places = table.Nodes.ToLookup(row => row.Name, row => row.Index, StringComparer.Ordinal);
        FlowQuota[] quotas = [.. request.Nodes.Select(node => new FlowQuota([.. places[node.Key]], (long)node.Value))];
        foreach ((string node, long ended) in request.Nodes.Keys.Zip(dataPlane.EndOldestFlows(filter, quotas)))
        {
            counts.Total += (ulong)ended;
            Add(counts.Nodes, node, ended);
        }
        return counts;
    }

    private ConnectionCounts End(ConnectionQuery query, string origin)
    {
        (string Kind, string Name)[] names = [("client", query.Client), ("service", query.Service), ("node", query.Node)];
        string selection = string.Join(", ", names.Where(one => one.Name.Length > 0).Select(one => $"{one.Kind} {one.Name}"));
        if (selection.Length == 0)
            throw new FormatException("a client, a service or a node expected");
        long ended = Filters(query, tables.View.Table).Sum(dataPlane.EndFlows);
        log.LogInformation("Ended the connections of {Selection} for {Origin}: {Count} flows and copies", selection, origin, ended);
        return new ConnectionCounts { Total = (ulong)ended };
    }

    private ConnectionCounts Count(ConnectionQuery query)
    {
        ForwardingTable current = tables.View.Table;
        Dictionary<ServiceId, string> services = current.Services.ToDictionary(row => row.Id, row => row.Name);
        Dictionary<(NodeIndex, Generation), string> nodes = current.Nodes.ToDictionary(row => (row.Index, row.Generation), row => row.Name);
        ConnectionCounts counts = new() { CountsDirect = query.WithDirect };
        if (query is { ClientsMax: > 0, State: "" })
            counts.Recent = new RecentConnections();
        foreach (FlowFilter filter in Filters(query, current))
        {
            FlowCensus census = dataPlane.CountFlows(filter, (int)Math.Min(query.ClientsMax, ClientsMax));
            foreach ((FlowTarget target, FlowCount count) in census.Targets.Where(target => target.Value.Connections > 0))
            {
                counts.Total += (ulong)count.Connections;
                Add(counts.Services, services.GetValueOrDefault(target.Service), count.Connections);
                Add(counts.Nodes, nodes.GetValueOrDefault((target.Node, target.Generation)), count.Connections);
            }
            foreach ((IPNetwork client, long open) in census.Clients)
                Add(counts.Clients, NameOf(client), open);
            if (counts.Recent is not null)
                AddRecent(counts.Recent, census, services);
        }
        if (query.WithDirect)
        {
            foreach ((string node, long open) in dataPlane.CountDirectConnections())
            {
                counts.Total += (ulong)open;
                Add(counts.DirectNodes, node, open);
            }
        }
        return counts;
    }

    private static void AddRecent(RecentConnections recent, FlowCensus census, Dictionary<ServiceId, string> services)
    {
        foreach ((FlowTarget target, FlowCount count) in census.Targets.Where(target => target.Value.All > target.Value.Connections))
        {
            recent.Total += (ulong)(count.All - count.Connections);
            Add(recent.Services, services.GetValueOrDefault(target.Service), count.All - count.Connections);
        }
        foreach ((IPNetwork client, long flows) in census.RecentClients)
            Add(recent.Clients, NameOf(client), flows);
    }

    private static string NameOf(IPNetwork client) => client.PrefixLength == 32 ? client.BaseAddress.ToString() : client.ToString();

    /// <summary>One filter for each address that the node has had lately. A name that this replica does not know selects nothing.</summary>
    private static IEnumerable<FlowFilter> Filters(ConnectionQuery query, ForwardingTable table)
    {
        ImmutableArray<ServiceId> services = [.. table.Services.Where(row => row.Name == query.Service).Select(row => row.Id)];
        if (query.Service.Length > 0 && services.IsEmpty)
            return [];
        FlowFilter filter = new(
            query.Client.Length > 0 ? IPNetwork.Parse(query.Client) : null, services, Node: null,
            query.Protocol > 0 ? (Protocol)query.Protocol : null, query.State.Length > 0 ? query.State : null);
        return query.Node.Length == 0
            ? [filter]
            : table.Nodes.Where(row => row.Name == query.Node).Select(row => filter with { Node = row.Index });
    }

    /// <param name="name">Null for a node or service that has been removed.</param>
    private static void Add(MapField<string, ulong> counts, string? name, long open)
    {
        if (name is not null)
            counts[name] = counts.GetValueOrDefault(name) + (ulong)open;
    }

    /// <summary>Runs one pass over the flow table at a time, on its own thread. The thread pool stays free for consensus.</summary>
    private async Task<T> RunAsync<T>(Func<T> pass, CancellationToken cancellation)
    {
        await _turn.WaitAsync(cancellation);
        try
        {
            return await Task.Factory.StartNew(
                pass, CancellationToken.None, TaskCreationOptions.LongRunning | TaskCreationOptions.RunContinuationsAsynchronously,
                TaskScheduler.Default);
        }
        finally
        {
            _turn.Release();
        }
    }
}
