using System.Collections.Immutable;
using GaleLb.State.Blocks;
using GaleLb.State.Nodes;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;

namespace GaleLb.State.Forwarding;

/// <summary>
/// Computes the forwarding table of a state. It caches the previous table to save work; the result does not depend on the cache. Unchanged
/// rings and node rows are the same objects in the next table. Not thread-safe.
/// </summary>
public sealed class ForwardingTableBuilder
{
    private readonly NodeRow?[] _nodeRows = new NodeRow?[ForwardingTable.NodesMax];
    private ImmutableSortedDictionary<RingInput, BuiltRing> _rings = ImmutableSortedDictionary<RingInput, BuiltRing>.Empty;
    private ForwardingTable? _last;
    private byte[] _lastRows = [];
    private ClusterState _lastState = ClusterState.Empty;

    /// <summary>Computes the table of a state without a cache.</summary>
    public static ForwardingTable Derive(ClusterState state) => new ForwardingTableBuilder().Next(state);

    /// <summary>Computes the table of a state. Equal parts are shared with the previous table.</summary>
    public ForwardingTable Next(ClusterState state)
    {
        if (_last is null || !SameRows(_lastState, state))
            _last = Derive(state, out _lastRows);
        else if (!ReferenceEquals(_lastState.Blocks, state.Blocks))
            _last = Table(state, _last.Services, _last.Rings, _last.Nodes, _lastRows);
        else if (_last.Index != state.AppliedIndex)
            _last = _last with { Index = state.AppliedIndex };
        _lastState = state;
        return _last;
    }

    private ForwardingTable Derive(ClusterState state, out byte[] encodedRows)
    {
        // Enumerating the tree costs more than all other work on a node. It is done once for all rings and rows.
        NodeRecord[] records = [.. state.Nodes.Values];
        ImmutableArray<ServiceRow> services = ServiceRows(state);
        ImmutableArray<BuiltRing> rings = RingRows(state, records);
        ImmutableArray<NodeRow> nodes = NodeRows(state, records);
        _rings = ImmutableSortedDictionary.CreateRange(rings.Select(r => KeyValuePair.Create(r.Input, r)));
        encodedRows = ForwardingTableDigest.Encode(services, rings, nodes);
        return Table(state, services, [.. rings.Select(r => r.Row)], nodes, encodedRows);
    }

    private static ForwardingTable Table(
        ClusterState state, ImmutableArray<ServiceRow> services, ImmutableArray<RingRow> rings, ImmutableArray<NodeRow> nodes,
        byte[] encodedRows)
    {
        ImmutableArray<ClientPrefix> blocks = [.. state.Blocks.Keys];
        uint hashSeed = state.StateVersion >= StateVersions.HashSeed ? (uint)state.HashSeed : 0;
        return new ForwardingTable(state.AppliedIndex, services, rings, nodes)
        {
            Blocks = blocks,
            HashSeed = hashSeed,
            Digest = ForwardingTableDigest.Of(encodedRows, blocks, hashSeed),
        };
    }

    /// <summary>Whether two states share everything from which the rows of services, rings and nodes are computed.</summary>
    private static bool SameRows(ClusterState a, ClusterState b)
    {
        bool hasSameRecords =
            ReferenceEquals(a.Nodes, b.Nodes) && ReferenceEquals(a.Services, b.Services) && ReferenceEquals(a.Retired, b.Retired);
        bool hasSameLists = ReferenceEquals(a.Lingering, b.Lingering) && ReferenceEquals(a.Blacklist, b.Blacklist);
        return hasSameRecords && hasSameLists && (a.HashSeed, a.StateVersion, a.WriterFence) == (b.HashSeed, b.StateVersion, b.WriterFence);
    }

    /// <summary>Returns a row for each address of each service, in the order of their ids.</summary>
    internal static ImmutableArray<ServiceRow> ServiceRows(ClusterState state)
    {
        List<ServiceRow> rows = [];
        bool knowsSetPorts = state.StateVersion >= StateVersions.TargetPortSet;
        foreach (ServiceRecord service in state.Services.Values)
        {
            ServiceDefinition defined = service.Forwarded;
            if (!knowsSetPorts && defined.TargetPortSet)
                defined = defined with { TargetPortSet = false };
            bool synCookies = defined.HasSynCookiesIn(state.StateVersion);
            bool hasOneWriter = defined.Scheduler == Scheduler.First && state.StateVersion >= StateVersions.SafeDefaults;
            foreach (ServiceEndpoint endpoint in service.Endpoints)
            {
                rows.Add(new ServiceRow(endpoint.Id, endpoint.Address, defined, service.Ring)
                {
                    SynCookies = synCookies,
                    HasOneWriter = hasOneWriter,
                    AwaitsWriter = hasOneWriter && service.WriterChange > state.WriterFence,
                });
            }
        }

        return [.. rows.OrderBy(r => r.Id.Value)];
    }

    /// <summary>Returns the rings in the order of their ids. It builds only those whose input is new.</summary>
    private ImmutableArray<BuiltRing> RingRows(ClusterState state, NodeRecord[] records)
    {
        List<BuiltRing> rings = [];
        foreach ((RingInput input, RingUse use) in state.Rings)
        {
            BuiltRing? built = _rings.GetValueOrDefault(input);
            if (built is null)
                built = BuildRing(state, records, input, use.Id);
            else if (built.Row.Id != use.Id)
                built = built with { Row = built.Row with { Id = use.Id } };
            rings.Add(built);
        }

        return [.. rings.OrderBy(r => r.Row.Id.Value)];
    }

    private static BuiltRing BuildRing(ClusterState state, NodeRecord[] records, RingInput input, RingId id)
    {
        ServiceRecord service = state.Services.Values.First(s => s.Ring == id);
        NodeRecord[] nodes = [.. records.Where(service.HasInRing)];
        RingRow row = input.Scheduler.Implementation().BuildRing(id, state.HashSeed, nodes, service.RingWeightOf);
        return new BuiltRing(input, row, ForwardingTableDigest.OfSlots(row.Slots));
    }

    /// <summary>Returns a row for each address of a node, and for former addresses that connections may still use.</summary>
    internal ImmutableArray<NodeRow> NodeRows(ClusterState state, NodeRecord[] records)
    {
        List<NodeRow> rows = new(records.Length + state.Retired.Count);
        FlowEndings endings = new(state);
        foreach (NodeRecord node in records)
        {
            if (node.Place is not null)
            {
                (NodeFlows flows, ImmutableArray<ServiceId> departed) = endings.Of(node);
                Add(new NodeRow(node.Place.Index, node.Place.Generation, node.Name, node.Place.Address, node.ForwardedPort, flows)
                {
                    MaxConnections = node.MaxConnections,
                    DepartedServices = departed,
                    DrainedServices = endings.Drained(node),
                    WatchedServices = endings.Watched(node),
                    IsBanned = endings.IsBanned(node),
                });
                if (node.SecondPlace is { } second)
                    Add(endings.SecondRow(node, second, first: rows[^1]));
            }
        }

        foreach (RetiredPlace retired in state.Retired.Values)
        {
            Add(new NodeRow(
                retired.Place.Index, retired.Place.Generation, retired.Name, retired.Place.Address, 0, NodeFlows.Refuse)
            { IsFormer = true });
        }

        ImmutableArray<ServiceId> ended = state.Lingering.IsEmpty ? [] : endings.OfRemovedNodes();
        foreach (LingeringPlace left in state.Lingering)
        {
            NodeFlows flows = left.MovesDatagrams ? NodeFlows.KeepConnections : NodeFlows.Keep;
            Add(new NodeRow(left.Place.Index, left.Place.Generation, left.Name, left.Place.Address, left.Port, flows)
            { IsFormer = true, DepartedServices = ended });
        }

        rows.Sort(static (a, b) => a.Index.Value.CompareTo(b.Index.Value));
        return [.. rows];

        void Add(NodeRow row)
        {
            // The cache can still have the row of an earlier node. Only an equal row is reused.
            ref NodeRow? last = ref _nodeRows[row.Index.Value];
            if (!row.FailingServices.IsEmpty && last?.FailingServices.SequenceEqual(row.FailingServices) == true)
                row = row with { FailingServices = last.FailingServices };
            if (!row.DrainedServices.IsEmpty && last?.DrainedServices.SequenceEqual(row.DrainedServices) == true)
                row = row with { DrainedServices = last.DrainedServices };
            if (!row.WatchedServices.IsEmpty && last?.WatchedServices.SequenceEqual(row.WatchedServices) == true)
                row = row with { WatchedServices = last.WatchedServices };
            bool isSame = last is not null && last.DepartedServices.AsSpan().SequenceEqual(row.DepartedServices.AsSpan())
                && (row.DepartedServices.IsEmpty ? row : row with { DepartedServices = last.DepartedServices }) == last;
            last = isSame ? last! : row;
            rows.Add(last);
        }
    }
}

/// <summary>A ring with its input and the SHA-256 digest of its slots.</summary>
internal sealed record BuiltRing(RingInput Input, RingRow Row, ImmutableArray<byte> SlotsHash);
