using System.Collections.Immutable;
using System.Net;
using System.Runtime.InteropServices;
using GaleLb.DataPlane.Probes;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.State;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Paths;

/// <summary>What one replica finds about a node that has not answered clients.</summary>
internal enum Life
{
    /// <summary>The node answers, or its refusals cost no client, or this replica cannot rule out a fault elsewhere.</summary>
    Stays,

    /// <summary>Only a probe on the clients' path could tell, and this replica cannot send one.</summary>
    Undecided,
    Refuses,
    Silent,
}

/// <summary>Finds out whether nodes that have not answered clients are alive. The leader asks all replicas for that at once.</summary>
internal sealed class LifeDiagnosis(ITableSource tables, IStateSource store, PathProber prober, TimeProvider time)
{
    private static readonly TimeSpan Timeout = PathProber.ConnectTimeout;

    /// <summary>When a second attempt begins, so that it follows an interruption of one second.</summary>
    private static readonly TimeSpan Repetition = TimeSpan.FromMilliseconds(1100);

    /// <summary>A node with more services is alive if it refuses connections.</summary>
    public const int EndpointsMax = 8;

    private const int NeighboursMax = 3;

    public async Task<ILookup<Life, string>> RunAsync(IEnumerable<string> nodes, CancellationToken stop)
    {
        ForwardingTable current = tables.View.Table;
        string[] names = [.. nodes.Distinct(StringComparer.Ordinal)];
        Life[] found = await Task.WhenAll(names.Select(name => ExamineAsync(current, name, stop)));
        return names.Zip(found).ToLookup(pair => pair.Second, pair => pair.First);
    }

    private async Task<Life> ExamineAsync(ForwardingTable current, string name, CancellationToken stop)
    {
        NodeRow? node = current.Nodes.Where(n => n.Name == name).Present().FirstOrDefault();
        if (node is null)
            return Life.Stays;
        RingRow[] rings = [.. RingsOf(current.Rings, node)];
        ServiceRow[] served = ServicesOf(current, rings);
        ImmutableArray<Target> targets = TargetsOf(served, node);
        if (targets.IsEmpty)
            return Life.Stays;
        ClusterState cluster = store.State;
        IEnumerable<string> serviceNames = served.Select(row => row.Name).Distinct();
        ServiceRecord[] services = [.. serviceNames.Select(cluster.FindService).OfType<ServiceRecord>()];
        // The node may still work for a service that allows no probes.
        if (services.Any(service => !service.Definition.Probes))
            return Life.Stays;
        // A change of the writer ends all connections. So only the service's check decides about a server that restarts.
        bool isWriter = services.Any(service => service.Definition.Scheduler == Scheduler.First);
        if (isWriter)
            targets = [.. targets.Select(target => target with { AliveIfRefused = true, RepeatsAfterError = true })];
        Server[] others = [.. NeighboursOf(current, rings, node), .. StandbysOf(current, cluster, services)];
        Task<ProbeAnswer[]> connecting = Task.WhenAll(targets.Select(target => ConnectAsync(target, stop)));
        // If no other node answers either, the cause may be a firewall, the network or a general overload. This replica cannot tell then.
        Task<bool> isCompared = AnyAnswersAsync(others.SelectMany(other => TargetsOf(other.Services, other.Node)).Take(EndpointsMax), stop);
        ProbeAnswer[] own = await connecting;
        if (isWriter || HasUntriedPorts(served) || own.Any(answer => answer != ProbeAnswer.Refused))
            return own.Any(targets[0].Passes) || !await isCompared ? Life.Stays : Life.Silent;
        if (served.Any(IsDirect))
            return await ExamineClientPathAsync(new Server(node, served), others);
        bool isLeftToChecks = services.All(service => ProbedServices.ChecksClientPort(service, node.Port))
            && await AreClientsTakenOverAsync(current, rings, node, stop);
        return isLeftToChecks || !await isCompared ? Life.Stays : Life.Refuses;
    }

    /// <summary>Decides about a node of L2 or L3 that refuses at its own address. It may listen only at those of services.</summary>
    private async Task<Life> ExamineClientPathAsync(Server server, Server[] others)
    {
        ServiceRow[] direct = Array.FindAll(server.Services, IsDirect);
        ProbeAnswer[] own = await Task.WhenAll(direct.Select(service => ProbeLikeAClientAsync(service, server.Node)));
        if (own.Any(answer => answer is ProbeAnswer.Accepted or ProbeAnswer.Silent))
            return Life.Stays;
        IEnumerable<string> refused = direct.Where((_, index) => own[index] == ProbeAnswer.Refused).Select(service => service.Name);
        if (direct.Select(service => service.Name).Except(refused, StringComparer.Ordinal).Any())
            return Life.Undecided;
        // The firewalls of the nodes may refuse the replicas, and admit the clients.
        var compared = others.SelectMany(other => other.Services.Where(IsDirect).Select(service => (service, other.Node)));
        IEnumerable<Task<bool>> accepted =
            compared.Take(EndpointsMax).Select(async one => await ProbeLikeAClientAsync(one.service, one.Node) == ProbeAnswer.Accepted);
        return await AnyAsync(accepted) ? Life.Refuses : Life.Stays;
    }

    private async Task<ProbeAnswer> ProbeLikeAClientAsync(ServiceRow service, NodeRow node) =>
        prober.ClientProbesOf(service, PathProber.DirectProbeOf(service, node)) is [var probe]
            ? (await prober.SendAsync(probe)).Answer
            : ProbeAnswer.Unknown;

    private static bool IsDirect(ServiceRow service) => service.Forwarding != ForwardingMode.L4;

    /// <summary>Whether a node may work at a port that gets no connection: one of UDP, of a range, or of a further service.</summary>
    private static bool HasUntriedPorts(ServiceRow[] served) => served.Length > EndpointsMax || served.Any(PathPolicy.MayRefuse);

    /// <summary>Whether each service of a node has another one in its ring that accepts the SYNs which the node refuses with L4.</summary>
    private async Task<bool> AreClientsTakenOverAsync(ForwardingTable current, RingRow[] rings, NodeRow node, CancellationToken stop)
    {
        IEnumerable<Task<bool>> services =
            from ring in rings
            let alike = NeighboursOf(current, [ring], node).Where(other => other.Node.Address.AddressFamily == node.Address.AddressFamily)
            from service in ServicesOf(current, [ring]).DistinctBy(row => row.Name, StringComparer.Ordinal)
            select AnyAnswersAsync(alike.SelectMany(other => TargetsOf([service], other.Node)), stop);
        return !(await Task.WhenAll(services)).Contains(false);
    }

    private Task<bool> AnyAnswersAsync(IEnumerable<Target> targets, CancellationToken stop) =>
        AnyAsync(targets.Select(async target => target.Passes(await ConnectAsync(target, stop))));

    /// <summary>Does not wait for a silent node once another one has answered.</summary>
    private static async Task<bool> AnyAsync(IEnumerable<Task<bool>> probes)
    {
        await foreach (Task<bool> probe in Task.WhenEach(probes))
        {
            if (await probe)
                return true;
        }

        return false;
    }

    /// <summary>Some other nodes, with the services that they share with this one.</summary>
    private static IEnumerable<Server> NeighboursOf(ForwardingTable current, RingRow[] rings, NodeRow node)
    {
        IEnumerable<NodeIndex> NeighboursIn(RingRow ring) => ring.Slots.Where(i => i != node.Index).Distinct().Take(NeighboursMax);
        HashSet<NodeIndex> others = [.. rings.SelectMany(NeighboursIn).Take(NeighboursMax)];
        return current.Nodes.Where(n => others.Contains(n.Index)).Select(n => new Server(n, ServicesOf(current, RingsOf(rings, n))));
    }

    /// <summary>The nodes that are in no ring of these services, but would take over, such as backup nodes.</summary>
    private static IEnumerable<Server> StandbysOf(ForwardingTable current, ClusterState cluster, ServiceRecord[] services) =>
        from service in services
        let rows = current.Services.Where(row => row.Name == service.Name).ToArray()
        from standby in NodesOutsideRing(cluster, service)
        from node in current.Nodes.Where(row => row.Name == standby.Name).Present()
        select new Server(node, rows);

    private static IEnumerable<NodeRecord> NodesOutsideRing(ClusterState cluster, ServiceRecord service) =>
        cluster.Nodes.Values.Where(other => service.CanServe(other) && !service.HasInRing(other)).Take(NeighboursMax);

    private static ServiceRow[] ServicesOf(ForwardingTable current, IEnumerable<RingRow> rings)
    {
        HashSet<RingId> ids = [.. rings.Select(r => r.Id)];
        return [.. current.Services.Where(s => s.Ring is { } ring && ids.Contains(ring))];
    }

    private static IEnumerable<RingRow> RingsOf(IEnumerable<RingRow> rings, NodeRow node) =>
        rings.Where(r => MemoryMarshal.Cast<NodeIndex, ushort>(r.Slots.AsSpan()).Contains(node.Index.Value));

    /// <summary>
    /// The endpoints to connect to. With L2 and L3 or untried ports, a refusal there shows only that the machine is alive.
    /// </summary>
    private static ImmutableArray<Target> TargetsOf(ServiceRow[] served, NodeRow node)
    {
        bool aliveIfRefused = HasUntriedPorts(served) || served.Any(IsDirect);
        IEnumerable<Target> targets = served.Where(s => s.Protocol == Protocol.Tcp)
            .Select(s => new Target(new IPEndPoint(node.Address, s.PortAt(node, s.Port)), aliveIfRefused));
        return [.. targets.Distinct().Take(EndpointsMax)];
    }

    private async Task<ProbeAnswer> ConnectAsync(Target target, CancellationToken stop)
    {
        Task timeout = Task.Delay(Timeout, time, stop);
        if (!target.RepeatsAfterError)
            return await PathProber.ConnectAsync(target.Endpoint, timeout, stop);
        Task repetition = Task.Delay(Repetition, time, stop);
        ProbeAnswer first = await PathProber.ConnectAsync(target.Endpoint, timeout, stop);
        if (target.Passes(first) || timeout.IsCompleted)
            return first;
        await repetition;
        // The attempt has its own time, because this process may have been delayed.
        return await PathProber.ConnectAsync(target.Endpoint, Task.Delay(Timeout - Repetition, time, stop), stop);
    }

    private readonly record struct Server(NodeRow Node, ServiceRow[] Services);

    /// <param name="RepeatsAfterError">Whether a second SYN also follows an error, which a router sends while a link is down.</param>
    private readonly record struct Target(IPEndPoint Endpoint, bool AliveIfRefused, bool RepeatsAfterError = false)
    {
        public bool Passes(ProbeAnswer answer) => PathPolicy.Passes(answer, AliveIfRefused);
    }
}
