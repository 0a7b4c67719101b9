using System.Collections.Immutable;
using GaleLb.DataPlane.Flows;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.State.Forwarding;

namespace GaleLb.LoadBalancer.Traffic;

/// <summary>The source ports towards one port of a node.</summary>
/// <param name="Used">The ports of open connections.</param>
/// <param name="Taken">These, and the ports of half-open and ended flows, which give way after some seconds.</param>
/// <param name="Ports">The ports of all source addresses.</param>
internal sealed record PortUse(NodeRow Node, Protocol Protocol, ushort Port, long Used, long Taken, long Ports)
{
    public double Share => (double)Used / Ports;

    /// <summary>The search for a free port gives up after some tries, so it begins to fail before the last one is used.</summary>
    public bool IsExhausted => Share >= 0.95;
}

/// <summary>How much of its flow table and its source ports this replica uses.</summary>
/// <param name="Flows">Open connections, with the copies of other replicas' connections.</param>
/// <param name="FlowsMax">The value of established_flows.</param>
/// <param name="Ports">The fullest first. Ports without flows are missing.</param>
internal sealed record Capacity(long Flows, long FlowsMax, ImmutableArray<PortUse> Ports)
{
    /// <summary>From this share on, the status warns, as the alert rules do.</summary>
    public const double WarningShare = 0.8;

    private const int NamesMax = 3;

    public static Capacity None { get; } = new(0, 0, []);

    /// <summary>The name of the node with most open connections; null if there is none.</summary>
    public string? BusiestNode { get; init; }

    /// <summary>The name of the service with most open connections; null if there is none.</summary>
    public string? LargestService { get; init; }

    /// <summary>Whether connections have lately been refused because of the flow table.</summary>
    public bool LacksSlots { get; init; }

    /// <summary>Whether connections have lately been refused because of source ports.</summary>
    public bool LacksPorts { get; init; }

    public bool IsTableNearlyFull => FlowsMax > 0 && Flows >= WarningShare * FlowsMax;

    public bool ArePortsNearlyUsed => !Ports.IsEmpty && Ports[0].Share >= WarningShare;

    /// <summary>The texts contain no counts, so that they are logged once.</summary>
    public IEnumerable<Finding> Findings
    {
        get
        {
            const string Top = "`galectl conntrack --top` names the clients with most connections";
            PortUse[] lacking = LacksPorts ? [.. Lacking()] : [];
            if (LacksPorts)
                yield return Exhausted("ports", $"new connections are refused: no source port is free towards {Names(lacking)}. {Top}");
            if (Ports.Where(use => use.Share >= WarningShare).Except(lacking).ToArray() is [_, ..] nearly)
                yield return Low("ports", $"open connections use more than 80 % of the source ports towards {Names(nearly)}. {Top}");
            string service = LargestService is null ? "" : $", and service {LargestService} has the largest share";
            string node = BusiestNode is null ? "" : $". The busiest node is {BusiestNode}";
            string table = $"(established_flows = {FlowsMax}){service}{node}. {Top}";
            if (LacksSlots)
                yield return Exhausted("flow table", $"new connections are refused: open ones fill the flow table {table}");
            else if (IsTableNearlyFull)
                yield return Low("flow table", $"open connections fill more than 80 % of the flow table {table}");
        }
    }

    /// <param name="portsTowards">Returns the number of source ports towards a node; 0 if clients keep their own.</param>
    public static Capacity Of(FlowCensus census, ForwardingTable table, long flowsMax, Func<NodeIndex, int> portsTowards)
    {
        Dictionary<NodeIndex, NodeRow> nodes = census.Targets.Count == 0 ? [] : table.Nodes.ToDictionary(row => row.Index);
        List<PortUse> uses = [];
        // Ended flows keep their ports for some seconds, and no longer have the generation of their node.
        ILookup<FlowTarget, FlowCount> ports =
            census.Targets.ToLookup(one => one.Key with { Service = default, Generation = default }, one => one.Value);
        foreach (IGrouping<FlowTarget, FlowCount> port in ports)
        {
            if (nodes.GetValueOrDefault(port.Key.Node) is { } node)
            {
                uses.Add(new PortUse(
                    node, port.Key.Protocol, port.Key.NodePort, port.Sum(count => count.Open), port.Sum(count => count.All),
                    portsTowards(node.Index)));
            }
        }
        IEnumerable<IGrouping<string, PortUse>> byNode =
            uses.Where(use => use.Used > 0).GroupBy(use => use.Node.Name, StringComparer.Ordinal);
        IEnumerable<PortUse> fullestFirst = uses.Where(use => use.Ports > 0).OrderByDescending(use => use.Share);
        ILookup<ServiceId, long> open = census.Targets.ToLookup(one => one.Key.Service, one => one.Value.Open);
        IEnumerable<IGrouping<string, ServiceRow>> byService =
            table.Services.Where(row => open[row.Id].Sum() > 0).GroupBy(row => row.Name, StringComparer.Ordinal);
        return new Capacity(
            census.Targets.Values.Sum(count => count.Open) + census.Copies, flowsMax, [.. fullestFirst])
        {
            BusiestNode = byNode.MaxBy(node => node.Sum(use => use.Used))?.Key,
            LargestService = byService.MaxBy(rows => rows.Sum(row => open[row.Id].Sum()))?.Key,
        };
    }

    /// <summary>The kernel does not say towards which node it found no port. These are the fullest.</summary>
    private IEnumerable<PortUse> Lacking() => Ports.Any(use => use.IsExhausted)
        ? Ports.Where(use => use.IsExhausted)
        : Ports.Where(use => use.Taken >= WarningShare * use.Ports);

    private static Finding Exhausted(string subject, string message) => new(FindingCode.CapacityExhausted, message) { Subject = subject };

    private static Finding Low(string subject, string message) => new(FindingCode.CapacityLow, message) { Subject = subject };

    private static string Names(IEnumerable<PortUse> uses)
    {
        string[] names = [.. uses.Select(use => use.Node.Name).Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal)];
        if (names.Length == 0)
            return "a node";
        return string.Join(", ", names.Take(NamesMax)) + (names.Length > NamesMax ? $" and {names.Length - NamesMax} more nodes" : "");
    }
}
