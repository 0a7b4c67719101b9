using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Blocks;
using GaleLb.State.Forwarding;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;
using GaleLb.State.Settings;

namespace GaleLb.State.Keys;

/// <summary>The keys of a service.</summary>
public static class ServiceKeys
{
    public static readonly KeyTable<ServiceDefinition> All =
        new(new("", [], Port: 0, State.Forwarding.Protocol.Tcp, ForwardingMode.L4, HashPolicy.FiveTuple, TargetPort: 0));

    public static readonly Key<ServiceDefinition> Name = All.Add<string>(new(
        tag: 1, "name", new TextKind(TextForm.Name), s => s.Name, (s, v) => s with { Name = v })
    {
        Help = "Name of the service. Each service needs its own.",
        IsRequired = true,
        InDigest = InDigest.Never,
        ValueSince = s => s.Name.Length > NameRules.ShortNameMax ? StateVersions.LongNames : 1,
        ReachesPackets = true,
    });

    public static readonly Key<ServiceDefinition> Addresses = All.Add<ImmutableArray<IPAddress>>(new(
        tag: 2, "addresses", AddressList, s => s.Addresses, (s, v) => s with { Addresses = v })
    {
        Help = "Addresses to which clients connect. Empty: each replica's own address on the public interface. Required for forwarding "
            + "\"l3\" and \"l2\".",
        InDigest = InDigest.Never,
        Option = "--address",
        ReachesPackets = true,
    });

    /// <summary>It also sets the target port, so it precedes <see cref="TargetPort"/>.</summary>
    public static readonly Key<ServiceDefinition> Port = All.Add<ServicePorts>(new(
        tag: 3, "port", KeyKinds.Ports, s => s.Ports,
        (s, v) => s with { Port = v.First, LastPort = v.Last, FurtherPorts = v.Further, TargetPort = v.First, TargetPortSet = false })
    {
        Help = "Port, range or list of ports to which clients connect. The check of a list uses its first port. Services with the same "
            + "address and protocol cannot share a port.",
        IsRequired = true,
        InDigest = InDigest.Always,
        ValueSince = s => s switch
        {
            { IsList: true } => StateVersions.PortLists,
            { IsRange: true } => StateVersions.PortRanges,
            _ => 1,
        },
        ReachesPackets = true,
    });

    public static readonly Key<ServiceDefinition> Protocol = All.Add<long>(new(
        tag: 4, "protocol",
        new ChoiceKind(new("tcp", (long)State.Forwarding.Protocol.Tcp), new("udp", (long)State.Forwarding.Protocol.Udp)),
        s => (long)s.Protocol, (s, v) => s with { Protocol = (Protocol)v })
    {
        Help = "Protocol of the service.",
        InDigest = InDigest.Always,
        ReachesPackets = true,
    });

    public static readonly Key<ServiceDefinition> Forwarding = All.Add<long>(new(
        tag: 5, "forwarding",
        new ChoiceKind(new("l4", (long)ForwardingMode.L4), new("l3", (long)ForwardingMode.L3), new("l2", (long)ForwardingMode.L2)),
        s => (long)s.Forwarding, (s, v) => s with { Forwarding = (ForwardingMode)v })
    {
        Help = "Path of packets to nodes. \"l4\": by NAT. \"l3\": in a tunnel. \"l2\": by their MAC addresses. With \"l3\" and "
            + "\"l2\", nodes answer clients directly.",
        InDigest = InDigest.Always,
        ReachesPackets = true,
    });

    public static readonly Key<ServiceDefinition> Scheduler = All.Add<long>(new(
        tag: 6, "scheduler",
        new ChoiceKind([.. Schedulers.All.Select((kind, value) => new Choice(kind.Name, value, kind.StateVersionMin))]),
        s => (long)s.Scheduler, (s, v) => s with { Scheduler = (Scheduler)v })
    {
        Help = "Distribution of new connections among nodes. "
            + $"{string.Join(". ", Schedulers.All.Select(kind => $"\"{kind.Name}\": {kind.Help}"))} (docs/operations/scheduling.md).",
        InDigest = InDigest.Always,
        ReachesPackets = true,
    });

    public static readonly Key<ServiceDefinition> Nodes = All.Add<ImmutableArray<ListedNode>>(new(
        tag: 7, "nodes", ListedNodes, s => s.Nodes.Items, (s, v) => s with { Nodes = new NodeList(v) })
    {
        Help = $"Nodes of the service in order, at most {NodeList.ItemsMax}. A weight replaces that of the node in this service. A '*' at "
            + "the end of a name stands for any text. [\"*\"]: all nodes that offer the service. [\"(none)\"]: no node. "
            + "Empty: like \"*\", but the service takes no servers from another one, and no registered nodes while it has only static ones "
            + "(docs/operations/scheduling.md).",
        Since = StateVersions.ServicePolicy,
        Option = "--node",
        ResetWord = "all",
    });

    public static readonly Key<ServiceDefinition> Failback = All.Add<bool?>(new(
        tag: 8, "failback", new OptionalFlagKind(), s => s.Failback, (s, v) => s with { Failback = v })
    {
        Help = "For the scheduler \"first\": whether a node that returns takes over from a later one of the list. Otherwise, a node "
            + "stays until it fails.",
        Since = StateVersions.ServicePolicy,
        ValueSince = s => s.Failback == true ? StateVersions.SafeDefaults : 1,
        WhenOmitted = "false",
        // A file keeps its digest when the default changes, and earlier state versions take true for omitted.
        DigestText = s => s.Failback == false ? "false" : null,
        AppliesTo = s => s.Scheduler == Scheduling.Scheduler.First,
    });

    public static readonly Key<ServiceDefinition> Hash = All.Add<long>(new(
        tag: 9, "hash", new ChoiceKind(new("five_tuple", (long)HashPolicy.FiveTuple), new("source", (long)HashPolicy.Source)),
        s => (long)s.Hash, (s, v) => s with { Hash = (HashPolicy)v })
    {
        Help = "Input of the hash that selects the node of a connection. \"five_tuple\": addresses, ports and protocol, so that "
            + "connections of one client reach different nodes. \"source\": only the client's address, so that a client stays with its "
            + "node. Use \"source\" for QUIC and HTTP/3, where a client can change its port.",
        InDigest = InDigest.Always,
        ReachesPackets = true,
    });

    public static readonly Key<ServiceDefinition> TargetPort = All.Add<long>(new(
        tag: 10, "target_port", KeyKinds.Port, s => s.TargetPortSet || s.TargetPort != s.Port ? s.TargetPort : KeyKinds.Unset,
        (s, v) => s with { TargetPort = (ushort)v, TargetPortSet = true })
    {
        Help = "Port on which nodes serve. It takes precedence over the nodes' service_port. For a range of ports, this is the first "
            + "port on the nodes. All ports of a list lead to it. Without it, a range or list has the same ports on the nodes.",
        WhenOmitted = "the service's own port",
        DigestText = s => $"{s.TargetPort}",
        ReachesPackets = true,
    });

    /// <summary>Earlier state versions lose this key without a refusal; see <see cref="ServiceDefinition.For"/>.</summary>
    public static readonly Key<ServiceDefinition> TargetPortSet = All.Add<bool>(new(
        tag: 11, "target_port_set", KeyKinds.Flag, s => s.TargetPortSet || s.TargetPort == s.Port,
        (s, v) => s with { TargetPortSet = s.TargetPortSet && v })
    {
        Help = "With false, target_port is only for nodes without a port of their own.",
        InDigest = InDigest.Never,
        ReachesPackets = true,
    });

    public static readonly Key<ServiceDefinition> ProxyProtocol = All.Add<bool>(new(
        tag: 12, "proxy_protocol", KeyKinds.Flag, s => s.ProxyProtocol, (s, v) => s with { ProxyProtocol = v })
    {
        Help = "Sends each node a PROXY protocol header (version 2) with the client's address before the data of a connection. For TCP "
            + "with forwarding \"l4\". The servers on the nodes must expect it (docs/operations/client-addresses.md).",
        Since = StateVersions.ProxyProtocol,
        ReachesPackets = true,
    });

    public static readonly Key<ServiceDefinition> Allow = All.Add<ImmutableArray<ClientPrefix>>(new(
        tag: 13, "allow", KeyKinds.Networks(ServiceDefinition.AllowMax), s => s.Allow, (s, v) => s with { Allow = v })
    {
        Help = $"Networks whose clients may use the service, at most {ServiceDefinition.AllowMax}. Empty: everyone may. Packets of others "
            + "are dropped and counted, also those of open connections after a change (docs/operations/security.md).",
        Since = StateVersions.AllowedClients,
        DigestText = s => s.Allow.IsEmpty ? null : string.Join(',', s.Allow.Order()),
        ResetWord = "all",
        ReachesPackets = true,
    });

    public static readonly Key<ServiceDefinition> BackupNodes = All.Add<ImmutableArray<string>>(new(
        tag: 14, "backup_nodes", NodePatterns, s => s.BackupNodes, (s, v) => s with { BackupNodes = v })
    {
        Help = "Nodes that get connections only while fewer than min_nodes others can. A '*' at the end of a name stands for any text "
            + "(docs/operations/nodes.md).",
        Since = StateVersions.BackupNodes,
        Option = "--backup-node",
        ResetWord = "none",
    });

    public static readonly Key<ServiceDefinition> MinNodes = All.Add<long>(new(
        tag: 15, "min_nodes", new NumberKind(1, ServiceDefinition.MinNodesMax), s => s.MinNodes, (s, v) => s with { MinNodes = (ushort)v })
    {
        Help = "Number of other nodes below which backup_nodes get connections too.",
        Since = StateVersions.BackupNodes,
        AppliesTo = s => !s.BackupNodes.IsEmpty,
        DigestText = s => s.BackupNodes.IsEmpty ? null : $"{s.MinNodes}",
    });

    public static readonly Key<ServiceDefinition> BackupUse = All.Add<long>(new(
        tag: 16, "backup_use", new ChoiceKind(new("all", (long)Services.BackupUse.All), new("first", (long)Services.BackupUse.First)),
        s => (long)s.BackupUse, (s, v) => s with { BackupUse = (BackupUse)v })
    {
        Help = "Backup nodes that get connections when they are needed. \"first\": only the first one of backup_nodes that can take "
            + "them.",
        Since = StateVersions.ServicePolicy,
        AppliesTo = s => !s.BackupNodes.IsEmpty,
    });

    public static readonly Key<ServiceDefinition> SlowStart = All.Add<long>(new(
        tag: 17, "slow_start", new DurationKind(Services.SlowStart.DurationMsMin, Services.SlowStart.DurationMsMax),
        s => s.SlowStartMs, (s, v) => s with { SlowStartMs = v })
    {
        Help = "Time over which a node that begins to get connections reaches its weight (docs/operations/nodes.md).",
        Since = StateVersions.SlowStart,
        WhenOmitted = "none",
        ResetWord = "0s",
    });

    public static readonly Key<ServiceDefinition> FlowGrace = All.Add<long>(new(
        tag: 18, "flow_grace", new DurationKind(0, NodeHealthSettings.DurationMsMax) { AllowsForever = true },
        s => KeyKinds.OrUnset(s.FlowGraceMs), (s, v) => s with { FlowGraceMs = v == KeyKinds.Unset ? null : v })
    {
        Help = "Time after which connections end when their node fails the check of this service, also if it serves others. Without it, "
            + "TCP connections end only if the whole node is down (docs/operations/scheduling.md).",
        Since = StateVersions.ServicePolicy,
        WhenOmitted = "that of [node_health]",
        ResetWord = "default",
    });

    public static readonly Key<ServiceDefinition> IdleTimeout = All.Add<long>(new(
        tag: 19, "idle_timeout", new DurationKind(ServiceDefinition.IdleTimeoutMsMin, ServiceDefinition.IdleTimeoutMsMax),
        s => s.IdleTimeoutMs, (s, v) => s with { IdleTimeoutMs = v })
    {
        Help = "Time without a packet after which replicas end an established TCP connection or a UDP flow of this service.",
        Since = StateVersions.ServicePolicy,
        WhenOmitted = "that of [data_plane.timeouts]",
        ResetWord = "default",
        ReachesPackets = true,
    });

    public static readonly Key<ServiceDefinition> Check = All.Add<ServiceCheck?>(new(
        tag: 20, "check", new TableKind<ServiceCheck>(CheckKeys.All), s => s.HealthCheck, (s, v) => s with { HealthCheck = v })
    {
        Help = "How the service is checked on nodes (docs/operations/checks.md).",
        Since = StateVersions.Checks,
        WhenOmitted = "a connection to its port",
    });

    public static readonly Key<ServiceDefinition> ClientLimits = All.Add<ClientLimits?>(new(
        tag: 21, "client_limits", new TableKind<ClientLimits>(ClientLimitKeys.All), s => s.ClientLimits,
        (s, v) => s with { ClientLimits = v })
    {
        Help = "What one client may use of the service, on each replica.",
        Since = StateVersions.ServicePolicy,
        WhenOmitted = "no limits",
        Option = "--client-limit",
        ReachesPackets = true,
    });

    public static readonly Key<ServiceDefinition> WithdrawAfter = All.Add<long>(new(
        tag: 22, "withdraw_after", RouteHold, s => s.WithdrawAfterMs, (s, v) => s with { WithdrawAfterMs = v })
    {
        Help = "For failover \"bgp\": time without a healthy node after which replicas withdraw an address of the service, so that "
            + "another site takes over (docs/operations/bgp.md).",
        Since = StateVersions.Withdrawals,
        WhenOmitted = "never",
        ResetWord = "default",
    });

    public static readonly Key<ServiceDefinition> AnnounceAfter = All.Add<long>(new(
        tag: 23, "announce_after", RouteHold, s => s.AnnounceAfterMs, (s, v) => s with { AnnounceAfterMs = v })
    {
        Help = "With withdraw_after: time for which a withdrawn address must have a healthy node before replicas announce it.",
        Since = StateVersions.Withdrawals,
        AppliesTo = s => s.WithdrawAfterMs > 0,
    });

    public static readonly Key<ServiceDefinition> LogConnections = All.Add<bool>(new(
        tag: 24, "log_connections", KeyKinds.Flag, s => s.LogConnections, (s, v) => s with { LogConnections = v })
    {
        Help = "Writes a record of each connection (docs/operations/connection-log.md).",
        Since = StateVersions.ConnectionLog,
        ReachesPackets = true,
    });

    public static readonly Key<ServiceDefinition> Probes = All.Add<bool>(new(
        tag: 25, "probes", KeyKinds.Flag, s => s.Probes, (s, v) => s with { Probes = v })
    {
        Help = "Whether replicas send the nodes SYNs beside the checks. Without them, only checks and heartbeats find a dead node, and no "
            + "address leaves a replica that cannot reach the nodes.",
        Since = StateVersions.ProbeSwitch,
    });

    public static readonly Key<ServiceDefinition> PersistenceTime = All.Add<long>(new(
        tag: 26, "persistence", new DurationKind(Persistence.TimeMsMin, Persistence.TimeMsMax), s => s.Persistence.TimeMs,
        (s, v) => s with { Persistence = s.Persistence with { TimeMs = v } })
    {
        Help = "A client stays with its node until it has had no connection for this time (docs/operations/scheduling.md).",
        Since = StateVersions.Turns,
        WhenOmitted = "none",
        ResetWord = "0s",
        ReachesPackets = true,
    });

    public static readonly Key<ServiceDefinition> PersistencePrefix = All.Add<long>(new(
        tag: 27, "persistence_prefix", new NumberKind(0, 32), s => s.Persistence.Prefix,
        (s, v) => s with { Persistence = s.Persistence with { Prefix = (byte)v } })
    {
        Help = "With persistence: IPv4 clients in a network with this prefix length share their node.",
        Since = StateVersions.Turns,
        AppliesTo = s => s.Persistence.TimeMs > 0,
        ReachesPackets = true,
    });

    public static readonly Key<ServiceDefinition> PersistencePrefix6 = All.Add<long>(new(
        tag: 28, "persistence_prefix6", new NumberKind(1, 128), s => s.Persistence.Prefix6,
        (s, v) => s with { Persistence = s.Persistence with { Prefix6 = (byte)v } })
    {
        Help = "With persistence: IPv6 clients in a network with this prefix length share their node.",
        Since = StateVersions.Turns,
        AppliesTo = s => s.Persistence.TimeMs > 0,
        ReachesPackets = true,
    });

    public static readonly Key<ServiceDefinition> PerDatagram = All.Add<bool>(new(
        tag: 29, "per_datagram", KeyKinds.Flag, s => s.PerDatagram, (s, v) => s with { PerDatagram = v })
    {
        Help = "Whether each UDP datagram gets a node by itself, as for syslog. Answers return with every forwarding.",
        Since = StateVersions.Turns,
        AppliesTo = s => s.Protocol == State.Forwarding.Protocol.Udp,
        ReachesPackets = true,
    });

    public static readonly Key<ServiceDefinition> PersistenceDuringDrain = All.Add<bool>(new(
        tag: 30, "persistence_during_drain", KeyKinds.Flag, s => s.Persistence.DuringDrain,
        (s, v) => s with { Persistence = s.Persistence with { DuringDrain = v } })
    {
        Help = "With persistence: whether remembered clients keep using their node while it is drained or has the weight 0.",
        Since = StateVersions.PersistentSessions,
        AppliesTo = s => s.Persistence.TimeMs > 0,
    });

    public static readonly Key<ServiceDefinition> PersistenceShared = All.Add<bool>(new(
        tag: 31, "persistence_shared", KeyKinds.Flag, s => s.Persistence.IsShared,
        (s, v) => s with { Persistence = s.Persistence with { IsShared = v } })
    {
        Help = "With persistence: whether a client has one node for all services that have this key and the same addresses.",
        Since = StateVersions.PersistentSessions,
        AppliesTo = s => s.Persistence.TimeMs > 0,
        ReachesPackets = true,
    });

    public static readonly Key<ServiceDefinition> SynCookies = All.Add<bool?>(new(
        tag: 32, "syn_cookies", new OptionalFlagKind(), s => s.SynCookies, (s, v) => s with { SynCookies = v })
    {
        Help = "For TCP with forwarding \"l4\": whether replicas answer a flood of SYNs with SYN cookies (docs/operations/sizing.md).",
        Since = StateVersions.SynCookies,
        WhenOmitted = "on, unless the service has allow",
        AppliesTo = s => s.IsTcpWithL4,
        ReachesPackets = true,
    });

    public static readonly Key<ServiceDefinition> Independent = All.Add<bool>(new(
        tag: 33, "independent", KeyKinds.Flag, s => s.IsIndependent, (s, v) => s with { IsIndependent = v })
    {
        Help = "For a range of ports or UDP without check: whether the service keeps a node that fails its own check, or those of all "
            + "its other services, as long as the machine or its gale-node answers (docs/operations/checks.md).",
        Since = StateVersions.KeptNodes,
        AppliesTo = s => s.EffectiveCheck is null,
    });

    public static readonly Key<ServiceDefinition> IfAllFail = All.Add<long>(new(
        tag: 34, "if_all_fail", new ChoiceKind(new("refuse", 0), new("keep", 1)), s => s.KeepsFailedNodes ? 1 : 0,
        (s, v) => s with { KeepsFailedNodes = v == 1 })
    {
        Help = "Treatment of clients when all nodes fail the check. \"keep\": they go to the nodes that still accept connections. Do "
            + "not use that with an HTTP check that asks for a role, such as that of Patroni (docs/operations/checks.md).",
        Since = StateVersions.KeptNodes,
    });

    public static readonly Key<ServiceDefinition> Note = All.Add<string>(new(
        tag: 35, "note", KeyKinds.Text, s => s.Note, (s, v) => s with { Note = v })
    {
        Help = "A text for people, or for the program that manages the service. It has no effect on traffic.",
        Since = StateVersions.Notes,
        WhenOmitted = "none",
    });

    private static DurationKind RouteHold => new(ServiceDefinition.RouteHoldMsMin, ServiceDefinition.RouteHoldMsMax);

    private static ListKind<IPAddress> AddressList =>
        new(KeyKinds.Address, ServiceDefinition.AddressesMax, "a list of IP addresses such as [\"203.0.113.10\"]") { Placeholder = "IP" };

    private static ListKind<ListedNode> ListedNodes =>
        new(KeyKinds.ListedNode, NodeList.ItemsMax, "a list of nodes such as [\"db-1\", { name = \"db-2\", weight = 50 }, \"web-*\"]")
        {
            Placeholder = "NAME[=WEIGHT]",
        };

    private static ListKind<string> NodePatterns => new(
        new TextKind(TextForm.NodePattern), ServiceDefinition.BackupNodesMax,
        "a list of names of nodes such as [\"maintenance\", \"dr-*\"]")
    {
        Placeholder = "NAME",
    };
}
