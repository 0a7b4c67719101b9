using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane.Probes;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.State;
using GaleLb.State.Forwarding;

namespace GaleLb.LoadBalancer.Paths;

/// <summary>A path on which real clients fail.</summary>
/// <param name="OthersSucceed">Most clients of the other nodes succeed. Otherwise no client of the address does.</param>
internal sealed record FailingPath(PathTraffic Traffic, bool OthersSucceed)
{
    /// <summary>Whether only one client fails, and only others have ever succeeded. The servers may block it on purpose.</summary>
    public bool IsStranger { get; init; }
}

/// <summary>The recent handshakes with all nodes that look healthy. Not thread-safe.</summary>
internal sealed class TrafficRecord
{
    private readonly Dictionary<ClientPath, PathTraffic> _nodes = [], _addresses = [];
    private Dictionary<ClientPath, FailingPath> _failing = [];
    private readonly KnownClients _clients = new();

    public IReadOnlyDictionary<ClientPath, PathTraffic> Nodes => _nodes;

    /// <summary>The sums for <see cref="ClientPath.ToAllNodes"/>.</summary>
    public IReadOnlyDictionary<ClientPath, PathTraffic> Addresses => _addresses;

    public IReadOnlyDictionary<ClientPath, FailingPath> Failing => _failing;

    /// <summary>The handshakes of each service since this process started, also with nodes that have failed since.</summary>
    public ImmutableDictionary<string, Handshakes> Totals { get; private set; } = ImmutableDictionary<string, Handshakes>.Empty;

    /// <summary>The paths on which clients have just tried in vain, however briefly.</summary>
    public IEnumerable<ClientPath> Stumbling => _nodes.Where(node => node.Value.Stumbles).Select(node => node.Key).Concat(FailingAlone);

    private IEnumerable<ClientPath> FailingAlone => _failing.Where(path => path.Value.OthersSucceed).Select(path => path.Key);

    /// <summary>Returns when a client last succeeded on a probed path; null if none has within a minute.</summary>
    public TimeSpan? SucceededAt(ClientPath probed, ClusterState state) =>
        _nodes.Count == 0 ? null : probed.OfClients(state).Max(path => _nodes.GetValueOrDefault(path)?.SucceededAt);

    public FailingPath? FindFailing(ClientPath probed, ClusterState state) => _failing.Count == 0
        ? null
        : probed.OfClients(state).Select(_failing.GetValueOrDefault).OfType<FailingPath>().MaxBy(path => path.OthersSucceed);

    /// <summary>Whether the clients of a probed path fail, or are refused as its probes are.</summary>
    public bool Supports(ProbeOutcome outcome, ClientPath probed, ClusterState state, TimeSpan now)
    {
        PathTraffic[] used = outcome.Code == FindingCode.PortClosed
            ? [.. probed.OfClients(state).Select(_nodes.GetValueOrDefault).OfType<PathTraffic>()]
            : [];
        return FindFailing(probed, state) is not null || PathTraffic.RefusesAll(used, now);
    }

    public void Add(ImmutableArray<PathHandshakes> round, ClusterState state, ForwardingTable table, TimeSpan now)
    {
        AddToTotals(round, state, table);
        Dictionary<ClientPath, (Handshakes Counts, IPAddress? Client)> seen = [];
        Dictionary<ClientPath, ulong?> packets = [];
        foreach ((ServiceRow service, string node, PathHandshakes handshakes) in Name(round, table))
        {
            ClientPath path = new(service.Name, service.Address, node);
            if (!IsServed(path))
                continue;
            _clients.Add(path.ToAllNodes, handshakes, _addresses.GetValueOrDefault(path.ToAllNodes)?.LoneClient);
            Note(_nodes, path);
            Note(_addresses, path.ToAllNodes);
            // One scan sends a SYN to each port of a range.
            if (service is { Protocol: Protocol.Tcp, IsRange: false })
                packets[path.ToAllNodes] = handshakes.ServicePackets;

            void Note(Dictionary<ClientPath, PathTraffic> all, ClientPath key)
            {
                bool isUdp = service.Protocol == Protocol.Udp;
                if (all.GetValueOrDefault(key)?.IsUdp != isUdp)
                    all[key] = new PathTraffic(isUdp);
                (Handshakes counts, IPAddress? client) = seen.GetValueOrDefault(key);
                seen[key] = (counts.Plus(handshakes.Counts), handshakes.Client ?? client);
            }
        }

        foreach (ClientPath gone in _nodes.Keys.Where(path => !IsServed(path)))
        {
            ForgetFailures(gone, now);
            _nodes.Remove(gone);
        }

        Advance(_nodes);
        Advance(_addresses);
        _failing = _nodes.GroupBy(node => node.Key.ToAllNodes).SelectMany(FindFailing).ToDictionary(
            failing => failing.Path,
            failing => failing.How with { IsStranger = _clients.IsStranger(failing.Path.ToAllNodes, failing.How.Traffic.LoneClient) });
        _clients.Follow(state);

        bool IsServed(ClientPath path) => ClientPath.Probed(state, path.Service, path.Node).Any()
            && state.Services[path.Service].Endpoints.Any(endpoint => Equals(endpoint.Address, path.Address));

        void Advance(Dictionary<ClientPath, PathTraffic> all)
        {
            foreach ((ClientPath path, PathTraffic traffic) in all)
            {
                (Handshakes counts, IPAddress? client) = seen.GetValueOrDefault(path);
                traffic.Add(counts, client, packets.GetValueOrDefault(path), now);
                if (traffic.IsIdle)
                    all.Remove(path);
            }
        }
    }

    /// <inheritdoc cref="PathTraffic.ForgetFailures"/>
    public void ForgetFailures(ClientPath path, TimeSpan now)
    {
        _nodes.GetValueOrDefault(path)?.ForgetFailures(now);
        _addresses.GetValueOrDefault(path.ToAllNodes)?.ForgetFailures(now);
        _failing.Remove(path);
    }

    /// <summary>Adds the service and the name of the node to each count.</summary>
    public static IEnumerable<(ServiceRow, string, PathHandshakes)> Name(ImmutableArray<PathHandshakes> round, ForwardingTable table) =>
        from handshakes in round
        join service in table.Services on handshakes.Service equals service.Id
        join node in table.Nodes on handshakes.Node equals node.Index
        select (service, node.Name, handshakes);

    private void AddToTotals(ImmutableArray<PathHandshakes> round, ClusterState state, ForwardingTable table)
    {
        ImmutableDictionary<string, Handshakes>.Builder totals = Totals.ToBuilder();
        foreach ((ServiceRow service, _, PathHandshakes handshakes) in Name(round, table))
            totals[service.Name] = totals.GetValueOrDefault(service.Name).Plus(handshakes.Counts);
        totals.RemoveRange(Totals.Keys.Where(name => state.FindService(name) is null));
        Totals = totals.ToImmutable();
    }

    /// <summary>
    /// A flood spreads over all nodes, and a few real clients may not. So a single node counts only while most clients of the others
    /// succeed.
    /// </summary>
    private IEnumerable<(ClientPath Path, FailingPath How)> FindFailing(IGrouping<ClientPath, KeyValuePair<ClientPath, PathTraffic>> nodes)
    {
        PathTraffic all = _addresses[nodes.Key];
        if (all.IsFailing)
            return nodes.Where(node => node.Value.Failed.Begun > 0).Select(node => (node.Key, new FailingPath(node.Value, false)));
        Handshakes others = nodes.Where(node => !node.Value.IsFailing)
            .Aggregate(new Handshakes(), (sum, node) => sum.Plus(node.Value.Recent));
        return 2 * all.Successes(others) > others.Begun
            ? nodes.Where(node => node.Value.IsFailing).Select(node => (node.Key, new FailingPath(node.Value, true)))
            : [];
    }
}
