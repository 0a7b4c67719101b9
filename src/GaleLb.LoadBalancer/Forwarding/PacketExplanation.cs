using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane;
using GaleLb.DataPlane.Copies;
using GaleLb.DataPlane.Tracing;
using GaleLb.State.Forwarding;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Forwarding;

/// <summary>
/// Explains what a replica does with the first packet of a connection. The steps have the same order as in the packet programs.
/// </summary>
/// <param name="Verdict">"forward", "pass" (to the kernel, as the packet is for no service), "block" or "refuse".</param>
/// <param name="NodePort">The port of the node that receives the packet; null without a node.</param>
/// <param name="Slot">The slot of the ring; null if the ring was not used.</param>
/// <param name="Why">One sentence per step.</param>
internal sealed record PacketExplanation(
    string Verdict, string? Service, NodeRow? Node, int? NodePort, int? Slot, bool KnownFlow, ImmutableArray<string> Why)
{
    /// <summary>
    /// Combines the decision of the packet programs with the explanation of this model. If they differ, the programs win.
    /// </summary>
    /// <param name="destination">The destination of the client's packet.</param>
    public PacketExplanation AsDecided(PacketDecision decision, ForwardingTable table, IPEndPoint destination)
    {
        string verdict = decision.Reason switch
        {
            var reason when reason.StartsWith("forwarded_", StringComparison.Ordinal) => "forward",
            var reason when reason.StartsWith("pass_", StringComparison.Ordinal) => "pass",
            "drop_blocked" or "drop_not_allowed" => "block",
            _ => "refuse",
        };
        NodeRow? node = decision.Node is { } index ? table.Nodes.FirstOrDefault(row => row.Index == index) : null;
        ServiceRow? service = decision.Service is { } id ? table.Services.FirstOrDefault(row => row.Id == id) : null;
        int? port = null;
        if (node is not null)
            port = node == Node ? NodePort : service?.PortAt(node, (ushort)destination.Port);
        string asked =
            $"Result of a test run of the packet programs: {decision.Reason}{(decision.Answer is { } answer ? $", {answer}" : "")}"
            + (verdict == "forward" && node is not null ? $", to {node.Name}." : ".");
        if (verdict == Verdict && (verdict != "forward" || node == Node))
            return this with { Why = Why.Add(asked) };
        if (verdict == Verdict && !KnownFlow && service is { HasOwnChoice: true })
            return this with { Node = node, NodePort = port, Why = Why.Add(asked) };
        if (decision.Reason is "drop_client_connections" or "drop_client_rate" && service?.Definition.ClientLimits is { } limits)
        {
            string limit = decision.Reason == "drop_client_rate"
                ? $"has opened its {limits.PerSecond} connections in the last second: the packet is dropped, and the client repeats it"
                : $"has its {limits.Connections} connections at this replica: it gets a reset";
            return new PacketExplanation(
                verdict, service.Name, Node: null, NodePort: null, Slot: null, KnownFlow,
                [Why[0], $"The service has client_limits, and this client {limit}.", asked]);
        }
        if (decision.Reason == "drop_dead_man")
        {
            const string NoLease = "This replica does not hold the address, or takes no new connections. Otherwise, this would apply:";
            return new PacketExplanation(
                verdict, service?.Name, Node: null, NodePort: null, Slot: null, KnownFlow, [asked, NoLease, .. Why]);
        }
        if (decision.Reason == "drop_writer_unknown")
        {
            const string Unknown = "The service has one writer, and this replica has no leader, or another one is unheard and may still "
                + "use the former writer. The client repeats its packet. Otherwise, this would apply:";
            return new PacketExplanation(
                verdict, service?.Name, Node: null, NodePort: null, Slot: null, KnownFlow, [asked, Unknown, .. Why]);
        }
        // The model also knows the flows of L4.
        if (verdict == Verdict && service is { Forwarding: not ForwardingMode.L4 })
        {
            return this with
            {
                Node = node,
                NodePort = port,
                Slot = null,
                KnownFlow = true,
                Why = [.. Why, asked, "This replica remembers the node of the flow, or the ring has just changed. The flow stays with its "
                + "node."],
            };
        }

        NodeRow? counted = Node?.SecondOf is { } first ? table.Nodes.FirstOrDefault(row => row.Index == first) : Node;
        string full = counted is { MaxConnections: > 0 } limited ? $", or {limited.Name} has its {limited.MaxConnections} connections" : "";
        return new PacketExplanation(
            verdict, service?.Name, verdict == "forward" ? node : null, verdict == "forward" ? port : null, Slot: null, KnownFlow,
            [asked, $"The cluster state gives another result. It may have just changed{full}:", .. Why]);
    }

    /// <summary>Names the other replica that holds the address, if this one refuses the packet.</summary>
    public PacketExplanation WithHolder(string? holder) => holder is not null && Verdict == "refuse"
        ? this with { Why = Why.Insert(0, $"This replica is a standby: {holder} holds the address. Run galectl explain there.") }
        : this;

    /// <summary>Adds the client's entry, if the service has persistence.</summary>
    public PacketExplanation WithClient(ForwardingTable table, Func<string, KeptClient?> find)
    {
        if (table.Services.FirstOrDefault(row => row.Name == Service) is not { Persistence: not null } service)
            return this;
        if (find(service.Name) is not { } kept)
            return this with { Why = Why.Add("Persistence: this replica has no entry for the client.") };
        string node = table.Nodes.FirstOrDefault(row => row.Index == kept.Node)?.Name ?? "a removed node";
        string entry = $"Persistence: the client has an {(kept.IsConfirmed ? "entry" : "unconfirmed entry")} for {node}, with "
            + $"{kept.Left.TotalSeconds:F0} s left. It overrides the scheduler while that node takes new connections"
            + (service.Definition.Persistence.DuringDrain ? " or is drained." : ".");
        return this with { Why = Why.Add(entry), Slot = null };
    }

    /// <param name="self">This replica's public addresses, for services without an address.</param>
    /// <param name="reserved">TCP and UDP ports that no service can take over.</param>
    /// <param name="flow">The flow that the kernel holds for this tuple, if any.</param>
    /// <param name="nextHops">The next hops from this replica to nodes.</param>
    public static PacketExplanation Of(
        ForwardingTable table, ImmutableArray<IPAddress> self, ImmutableArray<ushort> reserved, FlowRow? flow,
        ImmutableArray<NextHopStatus> nextHops, IPEndPoint source, IPEndPoint destination, Protocol protocol)
    {
        ImmutableArray<string>.Builder why = ImmutableArray.CreateBuilder<string>();
        PacketExplanation Result(string verdict, ServiceRow? service = null, NodeRow? node = null, int? slot = null) =>
            new(verdict, service?.Name, node, PortAt(service, node), slot, flow is not null, why.ToImmutable());
        int? PortAt(ServiceRow? service, NodeRow? node) =>
            node is null ? null : flow?.Node.Port ?? service?.PortAt(node, (ushort)destination.Port);

        if (reserved.Contains((ushort)destination.Port))
        {
            why.Add($"Port {destination.Port} is one of the replica's own or protected: it wins over every service.");
            return Result("pass");
        }
        ServiceRow? found = table.Services.OrderBy(row => row.Address is null).FirstOrDefault(row =>
            row.Protocol == protocol && row.Has(destination.Port)
            && (row.Address is { } address ? address.Equals(destination.Address) : self.Contains(destination.Address)));
        if (found is null)
        {
            why.Add($"No service has {Name(protocol)} {destination}: the packet passes untouched.");
            return Result("pass");
        }
        why.Add(
            $"{Name(protocol)} {destination} is service {found.Name}, "
            + $"{Name(found.Forwarding)}{(found.Ports.IsSingle ? "" : $", ports {found.Ports}")}.");
        if (table.Blocks.FirstOrDefault(block => new IPNetwork(block.Address, block.Length).Contains(source.Address)) is { } range)
        {
            why.Add($"{source.Address} is blocked by {range}.");
            return Result("block", found);
        }
        ServiceDefinition defined = found.Definition;
        if (!defined.Allow.IsEmpty && !defined.Allow.Any(net => new IPNetwork(net.Address, net.Length).Contains(source.Address)))
        {
            why.Add($"{source.Address} is in none of the networks that the service allows.");
            return Result("block", found);
        }
        NodeRow? holder = flow is null ? null : table.Nodes.FirstOrDefault(row => row.Index == flow.NodeIndex);
        if (protocol == Protocol.Udp && holder is not null && DescribeDeparture(holder, found) is { } reason)
        {
            why.Add($"{holder.Name}, the node of this flow, {reason}: datagrams go to the node that the ring selects.");
            flow = null;
        }
        if (flow is not null)
        {
            if (flow.WasEnded && protocol == Protocol.Tcp)
            {
                why.Add("This replica has ended the connection: its packets are answered as on_node_failure defines.");
                return Result("refuse", found, holder);
            }
            why.Add($"This replica tracks the connection ({flow.State}, idle for {flow.Idle.TotalSeconds:0.0} s): it stays with its node.");
            if (holder is { Flows: NodeFlows.Refuse })
            {
                why.Add($"{holder.Name} no longer serves its connections: the next packet is answered as on_node_failure defines.");
                return Result("refuse", found, holder);
            }
            return Result("forward", found, holder);
        }
        if (found.Ring is not { } id)
        {
            why.Add("Its ring contains no nodes: the packet is answered as on_no_nodes defines.");
            return Result("refuse", found);
        }
        RingRow ring = table.Rings.First(row => row.Id == id);
        IEnumerable<(int Slot, NodeRow Node)> choices = FlowHash.Slots(source, destination, found, table.HashSeed)
            .Select(slot => (slot, table.Nodes.First(row => row.Index == ring.Slots[slot])));
        if (found.Forwarding == ForwardingMode.L2)
        {
            Dictionary<NodeIndex, string?> obstacles = nextHops.ToDictionary(h => h.Node, h => h.L2Obstacle);
            NodeRow first = choices.First().Node;
            if (obstacles.GetValueOrDefault(first.Index) is { } obstacle)
                why.Add($"The ring selects {first.Name}, but L2 cannot reach that node: {obstacle}. Other slots are tried.");
            choices = choices.Where(p => obstacles.GetValueOrDefault(p.Node.Index) is null);
            if (!choices.Any())
            {
                why.Add("L2 can reach none of their nodes: the packet is answered as on_no_nodes defines.");
                return Result("refuse", found);
            }
        }
        if (found.Forwarding == ForwardingMode.L4)
        {
            ILookup<NodeIndex, NodeRow> seconds = table.Nodes.Where(n => n.Address.AddressFamily == destination.AddressFamily).Seconds();
            if (seconds[choices.First().Node.Index].FirstOrDefault(n => n.FailingServices.Contains(found.Id)) is { } failing)
                why.Add($"The ring selects {failing.Name}, but the check at its second address {failing.Address} has not passed.");
            choices = choices.Select(
                p => (p.Slot, seconds[p.Node.Index].FirstOrDefault(n => !n.FailingServices.Contains(found.Id), p.Node)));
        }

        // NAT cannot translate between IPv4 and IPv6.
        (int slot, NodeRow? node) = choices.FirstOrDefault(
            p => found.Forwarding != ForwardingMode.L4 || p.Node.Address.AddressFamily == destination.AddressFamily);
        if (node is null)
        {
            why.Add("All nodes in its ring have the other address family: the packet is answered as on_no_nodes defines.");
            return Result("refuse", found);
        }
        const string EachDatagram = "Each datagram (per_datagram) takes the next slot of the ring.";
        if ((defined.PerDatagram ? EachDatagram : defined.Scheduler.Implementation().Explanation) is { } choice)
        {
            why.Add($"{choice} So the choice depends on the moment and on the replica.");
            return Result("forward", found);
        }
        string hashed = defined.Hash == HashPolicy.Source || found.Persistence is not null ? "source address" : "addresses and ports";
        why.Add(
            $"Hash of {hashed}: slot {slot} of {ForwardingTable.RingSlots} in ring {id.Value}, held by {node.Name} "
            + $"({new IPEndPoint(node.Address, found.PortAt(node, (ushort)destination.Port))}).");
        if (defined is { Forwarding: ForwardingMode.L4, TargetPortSet: true, IsRange: false } && node.Port != 0
            && node.Port != defined.TargetPort)
        {
            why.Add($"The service's target_port {defined.TargetPort} was set: it wins over {node.Name}'s service_port {node.Port}.");
        }
        NextHopStatus? hop = nextHops.FirstOrDefault(h => h.Node == (node.SecondOf ?? node.Index));
        if (hop is not null && node.SecondOf is not null)
            hop = hop with { Resolved = hop.SecondProblem is null, Problem = hop.SecondProblem };
        if (hop is { Resolved: false })
        {
            why.Add($"This replica has no route to {node.Name}: {hop.Problem}. The packet is dropped and counted.");
            return Result("refuse", found, node, slot);
        }
        return Result("forward", found, node, slot);
    }

    private static string Name(Protocol protocol) => protocol.ToString().ToLowerInvariant();

    private static string Name(ForwardingMode mode) => mode.ToString().ToLowerInvariant();

    /// <summary>Returns null if the node stays in the service.</summary>
    private static string? DescribeDeparture(NodeRow node, ServiceRow service)
    {
        if (node.Flows == NodeFlows.KeepConnections)
            return "is leaving";
        return node.DepartedServices.Contains(service.Id) ? "has left the service" : null;
    }
}
