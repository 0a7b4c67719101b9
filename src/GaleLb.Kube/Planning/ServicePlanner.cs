using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using GaleLb.Api;
using GaleLb.Configuration.Options;
using GaleLb.Kube.Model;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.Kube.Planning;

/// <summary>Converts a Service with its pods to services of GaleLB.</summary>
internal sealed class ServicePlanner(KubeOptions options, Workers workers, ILookup<ObjectKey, EndpointSlice> slices, PlanFacts facts)
{
    /// <summary>Each node port that is tried opens a connection to a pod.</summary>
    private const int NodePortsMax = 32;

    /// <summary>How long a node stays without kube-proxy if no TCP node port can show that its rules still work.</summary>
    private const string RefusalGrace = "5m";

    private static readonly ListedNodeFields[] NoNodes = [new(ListedNode.NoNode)];

    private readonly GroupNames _names = new(options.Group);
    private readonly ILookup<ObjectKey?, ServiceDocument> _present =
        facts.Present.Values.ToLookup(service => new GroupNames(options.Group).ServiceOf(service.Name));

    /// <param name="listCostMax">What the list of nodes of each port may cost in the <see cref="ListBudget"/>.</param>
    public ServicePlan Plan(DesiredService desired, ImmutableArray<IPAddress> addresses, long listCostMax)
    {
        AddressFamily[] families = [.. addresses.Select(address => address.AddressFamily)];
        Pods pods = new(slices[desired.Key], families);
        bool wantsL2 = ForwardingChoice.WantsL2(desired, options);
        ForwardingDecision last = ForwardingChoice.Recall(desired, _present[desired.Key].FirstOrDefault(), wantsL2);
        Worker? distant = wantsL2 ? FindDistant(desired, pods, families) : null;
        // Without node ports, the other nodes are all that a served Service can keep.
        bool skipsDistant = distant is not null && !desired.HasNodePorts && ForwardingChoice.IsForL2(last);
        bool canUseL2 = distant is null ? !ForwardingChoice.KeepsL4(desired, last) : skipsDistant;
        bool wantsVip = wantsL2 && canUseL2, fallsBack = wantsL2 && !canUseL2;
        if (skipsDistant)
        {
            desired = desired.Note(new(
                Reason.NoNodePorts,
                $"The node {distant!.Node} ({distant.Address}) gets no connections, because it is not on the private segment of the "
                + "replicas. It needs L4, and L4 needs allocateLoadBalancerNodePorts: true."));
        }

        if (!wantsVip && !desired.HasNodePorts)
        {
            desired = desired.Refuse(new(
                Reason.NoNodePorts,
                $"{(distant is null ? "Its annotations need L4" : WhyNoL2(distant))}. L4 needs allocateLoadBalancerNodePorts: true."));
        }

        if (desired.Ports.IsEmpty)
            return new ServicePlan(desired.Service, [.. addresses.Intersect(desired.Published)], desired.Fault!) { WantsVip = wantsVip };

        (ForwardingDecision decision, ImmutableArray<IPAddress> served, bool awaitsStatus) = wantsVip
            ? ApproachL2(desired, addresses)
            : (ForwardingChoice.WithoutL2(desired, last, wantsL2), addresses, false);
        bool isL2 = decision == ForwardingDecision.L2;
        List<ServiceRequest> services = [], withNodes = [];
        ImmutableArray<IPEndPoint> nodePorts = [];
        Verdict? nodesFault = null;
        Dictionary<Pod[], Choice> choices = [];
        foreach (ServicePort port in desired.Ports)
        {
            Pod[] found = pods.Of(port);
            if (!choices.TryGetValue(found, out Choice? choice))
                choices[found] = choice = found.Length == 0 ? WithoutPods(port) : Choose(desired, found, families, isL2, listCostMax);
            choice = KeepList(desired, port) ?? choice;
            bool hasNodes = choice.Usable.Length > 0 && !awaitsStatus;
            ServiceRequest service = Define(desired, port, served, decision);
            service = awaitsStatus ? service : service with { Nodes = choice.Nodes, BackupNodes = choice.Backups };
            if (facts.Rejections.Of(service) is { } why)
            {
                desired = desired.Without([port], new(Reason.Rejected, $"GaleLB refuses port {DesiredService.Describe([port])}: {why}."));
                continue;
            }

            services.Add(service);
            nodesFault ??= choice.Fault;
            if (hasNodes)
                withNodes.Add(service);
            bool canProbeNodePort = hasNodes && !isL2 && port.Protocol == "TCP";
            if (canProbeNodePort && nodePorts.IsEmpty)
                nodePorts = [.. choice.Usable.Take(NodePortsMax).Select(worker => new IPEndPoint(worker.Address, port.NodePort))];
        }

        return new ServicePlan(
            desired.Service, services.Count > 0 ? addresses : [.. addresses.Intersect(desired.Published)],
            desired.Fault ?? nodesFault ?? (fallsBack ? ServedWithL4(desired, distant) : Served(desired, isL2)))
        {
            Advice = ForwardingTexts.AdviceFor(decision),
            Services = [.. services],
            WithNodes = [.. withNodes],
            WantsVip = wantsVip,
            AwaitsStatus = awaitsStatus,
            NodePorts = nodePorts,
        };
    }

    /// <summary>Until kube-proxy knows an address, a node would route the packets of L2 back to the replica.</summary>
    /// <returns>The addresses to serve now, and whether their services must stay without nodes.</returns>
    private (ForwardingDecision, ImmutableArray<IPAddress>, bool) ApproachL2(DesiredService desired, ImmutableArray<IPAddress> addresses)
    {
        IReadOnlyList<Ingress> ingress = desired.Service.Status.LoadBalancer.Ingress;
        IPAddress[] published = [.. addresses.Where(one => ServicePlan.IngressOf(desired.Service, [one], true).All(ingress.Contains))];
        if (published.Length == addresses.Length && !facts.Unsettled.Contains(desired.Key))
            return (ForwardingDecision.L2, addresses, false);
        // An address that works with L2 keeps its connections, and a new one follows when kube-proxy knows it.
        IEnumerable<ServiceDocument> working = _present[desired.Key].Where(one => one.Forwarding == "l2" && HasNodes(one));
        ImmutableArray<IPAddress> known = [.. published.Intersect(working.SelectMany(one => one.Addresses).Select(IPAddress.Parse))];
        if (!known.IsEmpty)
            return (ForwardingDecision.L2, known, false);
        bool hasClients = ServiceStatusPatch.FindCondition(desired.Service) is { Status: "True" } or { Reason: nameof(Reason.Outage) };
        return hasClients && desired.HasNodePorts
            ? (ForwardingDecision.ChangingToL2, addresses, false)
            : (ForwardingDecision.L2, addresses, true);

        static bool HasNodes(ServiceDocument service) =>
            service.BackupNodes is { Count: > 0 } || service.Policy?.Nodes is not [{ Name: ListedNode.NoNode }];
    }

    private static string WhyNoL2(Worker distant) =>
        $"L2 is not possible, because the node {distant.Node} ({distant.Address}) is not on the private segment of the replicas";

    private bool IsDistant(Worker worker) => !facts.Segment.Any(network => network.Contains(worker.Address));

    /// <summary>Returns a node on another segment that would get connections of the Service.</summary>
    private Worker? FindDistant(DesiredService desired, Pods pods, AddressFamily[] families)
    {
        Worker[] usable = [.. families.SelectMany(workers.Usable)];
        if (!desired.IsLocal || !usable.Any(IsDistant))
            return FindDistant(desired, usable);
        IEnumerable<Pod> allPods = desired.Ports.Select(pods.Of).Distinct().SelectMany(found => found);
        IEnumerable<Choice> keptLists = desired.Ports.Select(port => KeepList(desired, port)).OfType<Choice>();
        IEnumerable<string?> keptNames = keptLists.SelectMany(kept => kept.Nodes.Select(node => node.Name).Concat(kept.Backups));
        HashSet<string?> used =
        [
            .. allPods.Select(pod => workers.Find(pod.Node ?? "", pod.Family)?.Name),
            .. keptNames,
        ];
        return FindDistant(desired, Array.FindAll(usable, worker => used.Contains(worker.Name)));
    }

    /// <summary>
    /// A change to L4 ends all connections. A node with the excluding label causes that only if no node is near. One near address of a
    /// node is enough for both IP versions.
    /// </summary>
    private Worker? FindDistant(DesiredService desired, Worker[] nodes)
    {
        HashSet<string> near = [.. nodes.Where(worker => !IsDistant(worker)).Select(worker => worker.Node)];
        return near.Count == 0
            ? nodes.FirstOrDefault()
            : nodes.FirstOrDefault(worker => !near.Contains(worker.Node) && !worker.For(desired).HasFlag(Standing.Labelled));
    }

    private static Verdict ServedWithL4(DesiredService desired, Worker? distant)
    {
        string why = distant is null ? "The Service keeps L4, because a change to L2 would end its connections" : WhyNoL2(distant);
        string affinity = desired.HasAffinity ? ", and all clients of a node reach the same pod" : "";
        return new(Reason.ServedWithL4, $"{why}. With L4, pods do not see the addresses of clients{affinity}.");
    }

    private Verdict Served(DesiredService desired, bool isL2)
    {
        string header = desired.Annotations.ProxyProtocol ? " TCP connections begin with a PROXY protocol header." : "";
        string forwarding = isL2 ? ForwardingTexts.ServedWithL2 : ", with L4.";
        return new(Reason.Served, $"GaleLB serves the Service in the group {options.Group}{forwarding}{header}");
    }

    /// <summary>Returns the service without nodes.</summary>
    private ServiceRequest Define(
        DesiredService desired, ServicePort port, ImmutableArray<IPAddress> addresses, ForwardingDecision decision)
    {
        bool isL2 = decision == ForwardingDecision.L2;
        return new()
        {
            Name = _names.Of(desired.Key, port),
            Addresses = [.. addresses.Select(address => address.ToString())],
            Port = new PortRequest(port.Port, null),
            Protocol = port.Protocol.ToLowerInvariant(),
            Forwarding = isL2 ? "l2" : "l4",
            Hash = desired.HasAffinity ? "source" : "five_tuple",
            TargetPort = isL2 ? null : port.NodePort,
            ProxyProtocol = desired.Annotations.ProxyProtocol && port.Protocol == "TCP",
            SynCookies = port.Protocol == "TCP" && !isL2 ? desired.Annotations.SynCookies : null,
            Check = WithFallback(CheckOf(desired), desired, port),
            Allow = desired.Allow,
            Nodes = NoNodes,
            Note = ForwardingChoice.NoteOf(decision),
            // Datagrams have no end of their own. They must leave a node that has no pod anymore.
            FlowGrace = port.Protocol == "UDP" ? "0s" : null,
        };
    }

    /// <summary>kube-proxy answers 503 without a ready pod on the node, or when the node is to be deleted. Neither is a failure.</summary>
    private CheckFields CheckOf(DesiredService desired)
    {
        CheckFields check = new()
        {
            Type = "http",
            Port = options.NodeCheckPort,
            Path = options.NodeCheckPath,
            DrainStatus = 503,
            Interval = "1s",
            Rise = 1,
        };
        if (desired.IsLocal && desired.Service.Spec.HealthCheckNodePort is > 0 and int port)
            return check with { Port = port, Path = "/healthz" };
        return options.NodeCheckPath.Length > 0 ? check : check with { Type = "tcp", Path = null, DrainStatus = null };
    }

    /// <summary>The rules of kube-proxy work while it restarts. k3s has its health port only on loopback.</summary>
    private static CheckFields WithFallback(CheckFields check, DesiredService desired, ServicePort port)
    {
        ServicePort? tcp = port.Protocol == "TCP" ? port
            : desired.Ports.Where(other => other.Protocol == "TCP").MinBy(other => other.Port != port.Port);
        check = check with { PortOptional = check.Port == KubeOptions.KubeProxyPort };
        return tcp is { NodePort: > 0 } ? check with { FallbackPort = tcp.NodePort } : check with { RefusalGrace = RefusalGrace };
    }

    private static Choice WithoutPods(ServicePort port) =>
        new(NoNodes, [], [], new(Reason.NoPods, $"No pod is ready for port {DesiredService.Describe([port])}, so clients are refused."));

    /// <summary>Returns the nodes that a port has in GaleLB if some of its pods are unknown; otherwise null.</summary>
    private Choice? KeepList(DesiredService desired, ServicePort port)
    {
        if (facts.Kept.NodeLists.GetValueOrDefault(_names.Of(desired.Key, port)) is not { } present)
            return null;
        ListedNodeFields[] nodes = [.. present.Nodes!];
        string[] backups = [.. present.BackupNodes ?? []];
        // The slices that can be read may do better than that.
        bool isEmpty = backups.Length == 0 && nodes is [] or [{ Name: ListedNode.NoNode }];
        return isEmpty ? null : new Choice(nodes, backups, [], new(
            Reason.Unreadable, "gale-kube cannot read an EndpointSlice of the Service, which keeps its nodes. Its log names the slice."));
    }

    private Choice Choose(DesiredService desired, Pod[] found, AddressFamily[] families, bool isL2, long listCostMax)
    {
        Choice choice = desired.IsLocal ? ChooseByPods(desired, found, isL2, listCostMax) : ChooseAll(desired, families, isL2, listCostMax);
        // L4 keeps the family of a packet. L2 needs an address only to find the node's MAC address.
        AddressFamily[] missing = [.. families.Except(choice.Usable.Select(worker => worker.Address.AddressFamily))];
        if (missing.Length == 0 || (isL2 && choice.Usable.Length > 0))
            return choice;
        string subject = desired.IsLocal ? "No node with a pod" : "No node";
        return choice with { Fault = workers.Explain($"{subject} can get connections over {GroupNames.WordOf(missing[0])}.") };
    }

    /// <summary>If there are too many backup nodes, or L2 cannot reach all nodes, the nodes are listed by name.</summary>
    private Choice ChooseAll(DesiredService desired, AddressFamily[] families, bool isL2, long costMax)
    {
        Worker[] usable = [.. families.SelectMany(workers.Usable)];
        Worker[] backups = [.. FindWorse(desired, usable)];
        if (backups.Length > ServiceDefinition.BackupNodesMax || (isL2 && usable.Any(IsDistant)))
        {
            Pod[] everywhere = [.. usable.Select(worker => new Pod(worker.Node, worker.Address.AddressFamily, IsReady: true))];
            return ChooseByPods(desired, everywhere, isL2, costMax) with { Fault = null };
        }

        return new Choice(
            [.. families.Select(family => new ListedNodeFields(_names.AllNodes(family)))], [.. backups.Select(worker => worker.Name)],
            usable);
    }

    /// <summary>Returns the nodes with a worse standing than another one of their family, and silent ones that it can spare.</summary>
    private static IEnumerable<Worker> FindWorse(DesiredService desired, IEnumerable<Worker> nodes) =>
        from family in nodes.GroupBy(worker => worker.Address.AddressFamily)
        let best = family.Min(worker => worker.For(desired))
        let sparesSilent = !desired.IsLocal && CanSpareSilent([.. family], best)
        from worker in family
        where worker.For(desired) > best || (sparesSilent && worker.IsSilent)
        select worker;

    /// <summary>
    /// If half of the nodes are silent, the control plane may be at fault. Backup nodes take no load, so half of the nodes in use must
    /// remain too.
    /// </summary>
    private static bool CanSpareSilent(Worker[] nodes, Standing best)
    {
        Worker[] inUse = Array.FindAll(nodes, worker => worker.ForCluster == best);
        return 2 * nodes.Count(worker => worker.IsSilent) < nodes.Length && 2 * inUse.Count(worker => worker.IsSilent) <= inUse.Length;
    }

    /// <summary>
    /// The weight of a node is the number of its ready pods. A node with only terminating pods is a backup node: it keeps its flows, and
    /// gets new ones while no other node can, such as before the first check of the node with the new pod. So is a node with a worse
    /// <see cref="Standing"/>.
    /// </summary>
    private Choice ChooseByPods(DesiredService desired, Pod[] found, bool isL2, long costMax)
    {
        IEnumerable<IGrouping<Worker?, Pod>> usable = found.GroupBy(pod => workers.Find(pod.Node ?? "", pod.Family))
            .Where(node => node.Key is not null).Where(node => !isL2 || node.Key!.IsExcluded || !IsDistant(node.Key));
        (Worker Worker, int Ready)[] nodes =
        [
            .. usable.Select(node => (Worker: node.Key!, Ready: Math.Min(node.Count(pod => pod.IsReady), NodeDescription.WeightMax)))
                .OrderBy(node => node.Worker.Name, StringComparer.Ordinal),
        ];
        IEnumerable<Worker> ready = nodes.Where(node => node is { Ready: > 0, Worker.IsExcluded: false }).Select(node => node.Worker);
        HashSet<Worker> worse = [.. FindWorse(desired, ready)];
        nodes = [.. nodes.Select(node => worse.Contains(node.Worker) ? (node.Worker, 0) : node)];
        (Worker Worker, int Ready)[] affordable = TakeWithin(nodes, costMax);
        Worker[] backups =
            [.. affordable.Where(node => node.Ready == 0).Select(node => node.Worker).Take(ServiceDefinition.BackupNodesMax)];
        (Worker Worker, int Ready)[] listed = [.. affordable.Where(node => !backups.Contains(node.Worker)).Take(NodeList.ItemsMax)];
        string why = affordable.Length < nodes.Length ? " for each port, because the Service has so many ports" : "";
        IEnumerable<Worker> withReadyPods = listed.Where(node => node.Ready > 0).Select(node => node.Worker);
        IEnumerable<Worker> serving = withReadyPods.Concat(backups).Where(worker => !worker.IsExcluded);
        return new Choice(
            listed.Length == 0 ? NoNodes : [.. listed.Select(node => new ListedNodeFields(node.Worker.Name, node.Ready))],
            [.. backups.Select(worker => worker.Name)], [.. serving],
            listed.Length + backups.Length == nodes.Length ? null : new(
                Reason.LimitReached, $"With the policy Local, GaleLB uses the pods of at most {listed.Length} addresses of nodes{why}."));
    }

    /// <summary>Nodes with ready pods come first, and the families take turns.</summary>
    private static (Worker Worker, int Ready)[] TakeWithin((Worker Worker, int Ready)[] nodes, long costMax)
    {
        if (nodes.Sum(node => ListBudget.CostOf(node.Worker.Name)) <= costMax)
            return nodes;
        long cost = 0;
        return
        [
            .. nodes.OrderBy(node => node.Ready == 0).ThenBy(node => node.Worker.Node, StringComparer.Ordinal)
                .TakeWhile(node => (cost += ListBudget.CostOf(node.Worker.Name)) <= costMax),
        ];
    }

    /// <param name="Usable">The nodes that can get new connections if their checks pass.</param>
    /// <param name="Fault">Why not all clients are served.</param>
    private sealed record Choice(ListedNodeFields[] Nodes, string[] Backups, Worker[] Usable, Verdict? Fault = null);
}
