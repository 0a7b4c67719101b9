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

/// <summary>Finds out whether nodes that have not answered clients are alive. The leader asks all replicas for that at once.</summary>
internal sealed class LifeDiagnosis(ITableSource tables, IStateSource store, TimeProvider time)
{
    private static readonly TimeSpan Timeout = PathProber.ConnectTimeout;

    /// <summary>When a second attempt begins, so that it follows an interruption of one second.</summary>
    private static readonly TimeSpan Repetition = TimeSpan.FromMilliseconds(1100);

    /// <summary>A node with more services is alive if it refuses connections.</summary>
    public const int EndpointsMax = 8;

    private const int NeighboursMax = 3;

    /// <summary>Returns the nodes that answer, those whose refusals cost no client, and those of which this replica cannot tell.</summary>
    public async Task<IReadOnlySet<string>> FindAnsweringAsync(IEnumerable<string> nodes, CancellationToken stop)
    {
        ForwardingTable current = tables.View.Table;
        string[] names = [.. nodes.Distinct(StringComparer.Ordinal)];
        bool[] answers = await Task.WhenAll(names.Select(name => AnswersAsync(current, name, stop)));
        return names.Where((_, index) => answers[index]).ToHashSet(StringComparer.Ordinal);
    }

    private async Task<bool> AnswersAsync(ForwardingTable current, string name, CancellationToken stop)
    {
        NodeRow? node = current.Nodes.Where(n => n.Name == name).Present().FirstOrDefault();
        if (node is null)
            return true;
        RingRow[] rings = [.. RingsOf(current.Rings, node)];
        ServiceRow[] served = ServicesOf(current, rings);
        ImmutableArray<Target> targets = TargetsOf(served, node);
        if (targets.IsEmpty)
            return true;
        ClusterState cluster = store.State;
        IEnumerable<string> serviceNames = served.Select(row => row.Name).Distinct();
        ServiceRecord[] services = [.. serviceNames.Select(cluster.FindService).OfType<ServiceRecord>()];
        // The node may still work for a service that allows no probes.
        if (services.Any(service => !service.Definition.Probes))
            return true;
        // A change of the writer ends all connections. So only the service's check decides about a server that restarts.
        if (services.Any(service => service.Definition.Scheduler == Scheduler.First))
            targets = [.. targets.Select(target => target with { AliveIfRefused = true, RepeatsAfterError = true })];
        Server[] others = [.. NeighboursOf(current, rings, node), .. StandbysOf(current, cluster, services)];
        Task<ProbeAnswer[]> connecting = Task.WhenAll(targets.Select(target => ConnectAsync(target, stop)));
        Task<bool> isCompared = AnyAnswersAsync(others.SelectMany(other => TargetsOf(other.Services, other.Node)).Take(EndpointsMax), stop);
        ProbeAnswer[] own = await connecting;
        if (own.Any(targets[0].Passes))
            return true;
        bool isLeftToChecks = own.All(answer => answer == ProbeAnswer.Refused)
            && services.All(service => ProbedServices.ChecksClientPort(service, node.Port));
        if (isLeftToChecks && await AreClientsTakenOverAsync(current, rings, node, stop))
            return true;
        // If no other node answers either, the cause may be a firewall, the network or a general overload. This replica cannot tell then.
        return !await isCompared;
    }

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
    /// The endpoints to connect to. In L2 and L3, the service may listen on its own address only, and in a range on some of the ports only.
    /// Services that are not checked, such as those of UDP, may work as well. In these cases, a refused connection shows that the machine
    /// is alive.
    /// </summary>
    private static ImmutableArray<Target> TargetsOf(ServiceRow[] served, NodeRow node)
    {
        bool aliveIfRefused = served.Length > EndpointsMax || served.Any(PathPolicy.MayRefuseAtNode);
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
