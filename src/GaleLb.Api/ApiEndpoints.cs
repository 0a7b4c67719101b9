using static GaleLb.Api.ApiEndpoint;
using static GaleLb.Api.ApiParameter;

namespace GaleLb.Api;

/// <summary>All endpoints of the REST API. To add one, describe it here and map its handler in gale-lb.</summary>
public static class ApiEndpoints
{
    public static ApiEndpoint Live { get; } = Text("/healthz", "The process runs.");

    public static ApiEndpoint Ready { get; } = Text(
        "/readyz",
        "This replica forwards packets, has a complete log and has applied everything that was committed when it started; 503 until then.");

    public static ApiEndpoint Metrics { get; } = Text("/metrics", "Metrics in the Prometheus text format.");

    public static ApiEndpoint Description { get; } = new("GET", "/openapi/v1.json", "This document.");

    public static ApiEndpoint Status { get; } = Read<StatusDocument>(
        "/api/v1/status",
        "This replica: role, term, indices, node counts, data plane. Always local.",
        Watch) with
    {
        Stream = new("A message \"status\" (Status) whenever it changes, with the applied index as id."),
    };

    public static ApiEndpoint Cluster { get; } = Read<ClusterDocument>(
        "/api/v1/cluster",
        "Members, waiting and refused replicas, and whether their table digests agree. Always local.");

    public static ApiEndpoint Traffic { get; } = Read<TrafficDocument>(
        "/api/v1/traffic",
        "The traffic through all replicas: now, in the last five minutes and in the last hour.",
        Patterns("service", "List only services of these names."),
        Number("top", "List only this many nodes, those with most new connections; default: all.", least: 0));

    public static ApiEndpoint Nodes { get; } = Read<NodesDocument>(
        "/api/v1/nodes",
        "All nodes.",
        Consistency,
        Patterns("state", "Only nodes in these states: routable, probing, draining, blacklisted, down, suspect, failing."),
        NameOf("service", "Only nodes of this service."),
        Patterns("name", "Only nodes of these names."),
        Search("name, address, services or reason"),
        Value(
            "sort",
            "name, state, address, reason, heartbeat, weight, connection_rate or byte_rate; descending with a - in front. "
            + "Numbers in texts count by their value."),
        OpenConnections,
        new("rates", "true: add the traffic of each node through all replicas.", ParameterType.Flag) { Refusals = [422] },
        Offset,
        Limit,
        Watch,
        From,
        LastEventId) with
    {
        Stream = new(
            "A message \"nodes\" (Nodes), then \"changes\" (NodeChanges), with the applied index as id; \"no_leader\" (Problem) ends it.",
            typeof(NodeChangesDocument)),
    };

    public static ApiEndpoint Node { get; } = Read<NodeDocument>(
        "/api/v1/nodes/{id}", "One node, with its ETag.", Consistency, OpenConnections, IfNoneMatch);

    public static ApiEndpoint Blacklist { get; } = Read<BlacklistDocument>(
        "/api/v1/blacklist",
        "Nodes that get no traffic until their ban ends.",
        Consistency);

    public static ApiEndpoint Blocks { get; } = Read<BlocksDocument>(
        "/api/v1/blocks", "Client ranges whose packets are dropped.", Consistency, Search("range or reason"), Offset, Limit);

    public static ApiEndpoint Addresses { get; } = Read<AddressesDocument>(
        "/api/v1/addresses", "Service addresses, and the replicas that hold them.", Consistency);

    public static ApiEndpoint Services { get; } = Read<ServicesDocument>(
        "/api/v1/services",
        "All services.",
        Consistency,
        Patterns("state", "Only services in these states: serving, on_backup, checking, no_nodes."),
        Search("name, addresses or port"),
        Offset,
        Limit);

    public static ApiEndpoint Service { get; } = Read<ServiceDocument>(
        "/api/v1/services/{name}",
        "One service, with its ETag.",
        Consistency,
        IfNoneMatch);

    public static ApiEndpoint Ring { get; } = Read<RingDocument>(
        "/api/v1/services/{name}/ring",
        "Each node's share of new connections.",
        Consistency);

    public static ApiEndpoint ServiceStates { get; } = Read<ServiceStatesDocument>(
        "/api/v1/service-states", "The state of every service in one word, the worst first.", Consistency);

    public static ApiEndpoint ServiceNodes { get; } = Read<ServiceNodesDocument>(
        "/api/v1/services/{name}/nodes",
        "The nodes of a service: their state in it, their open connections, and what each replica's last check has found.",
        Consistency,
        Patterns("state", "Only nodes in these states, such as routable or failing."),
        Search("name or address"),
        Offset,
        Limit);

    public static ApiEndpoint Events { get; } = Read<EventsDocument>(
        "/api/v1/events",
        "Events, newest last.",
        Consistency,
        new("after", "Only events of later log indices. 404 if the log has not reached it, as after a restore.", ParameterType.WholeNumber)
        {
            Refusals = [400, 404],
        },
        Patterns("kind", "Only events of these kinds, such as node_down."),
        Patterns("node", "Only events about these nodes."),
        Patterns("service", "Only events about these services."),
        Offset,
        Limit,
        Watch,
        From,
        LastEventId) with
    {
        Stream = new(
            "One message \"events\" for each log entry: the id is its index, the data an Events document. \"gone\" (Problem) ends a "
            + "stream that is too far behind, and \"no_leader\" (Problem) one whose replica has no leader."),
    };

    public static ApiEndpoint Config { get; } = Read<ConfigDocument>(
        "/api/v1/config",
        "The settings that all replicas share, the staged ones, and the replicas whose files contain them.",
        Consistency,
        IfNoneMatch);

    public static ApiEndpoint State { get; } = Read<StateDocument>(
        "/api/v1/state",
        "The whole replicated state, now or at an earlier log index that is still kept.",
        Consistency,
        Index("index", "The log index; default: the newest. 410 if it is no longer kept, 404 if it does not exist yet."));

    public static ApiEndpoint Differences { get; } = Read<DifferencesDocument>(
        "/api/v1/diff",
        "The differences between the states at two log indexes that are still kept.",
        Consistency,
        Index("from", "The first log index.") with { IsRequired = true },
        Index("to", "The second log index.") with { IsRequired = true });

    public static ApiEndpoint Connections { get; } = Read<ConnectionsDocument>(
        "/api/v1/connections",
        "Connections that this replica tracks. Always local.",
        Value("client", "The client's address, or a range that contains it."),
        NameOf("service", "Name of a service."),
        NameOf("node", "Name of a node."),
        Value("protocol", "tcp or udp."),
        Value("state", "State of the connection, such as established. open stands for all states of open ones."),
        Number("source_port", "The source port that the node sees.", least: 1, most: 65_535),
        Number("limit", "The largest number of results; default: 1000.", least: 1, most: 100_000));

    public static ApiEndpoint TopConnections { get; } = Read<TopConnectionsDocument>(
        "/api/v1/connections/top",
        "The clients, services and nodes with most open connections through all replicas, and those with most recent ones.",
        Value("client", "The client's address, or a range that contains it."),
        NameOf("service", "Name of a service."),
        NameOf("node", "Name of a node."),
        Value("protocol", "tcp or udp."),
        Value("state", "Count the connections in this state, such as syn_sent, instead of the open ones."),
        Number("limit", "The largest number of results of each kind; default: 10.", least: 1, most: 1000));

    public static ApiEndpoint ConnectionLog { get; } = Read<ConnectionLogDocument>(
        "/api/v1/connections/log",
        "The newest records of ended and refused connections, from all replicas. A group's token gets only those of its services.",
        Value("client", "The client's address, or a range that contains it."),
        new("service", "Name of a service, also of a removed one."),
        new("node", "Name of a node or of its source, also of a removed one. It can end with *."),
        Number("source_port", "The source port that the node saw.", least: 1, most: 65_535),
        Number("limit", "The largest number of results; default: 100.", least: 0, most: ConnectionLogDocument.RecordsMax),
        Value("after", "The cursor of an earlier response: only records that are new since then."));

    public static ApiEndpoint Explanation { get; } = Read<ExplanationDocument>(
        "/api/v1/explain",
        "Which node a packet would reach through this replica, and why. The kernel's programs are run on a test packet, which changes "
        + "nothing. Always local. With `index`: uses the forwarding table of that log index.",
        Value("src", "The source, IP:PORT.") with { IsRequired = true },
        Value("dst", "The destination, IP:PORT.") with { IsRequired = true },
        Value("protocol", "tcp (default) or udp."),
        Index("index", "Use the table of this log index, if it is still kept; default: the table in the kernel.")) with
    {
        OtherProblems = [503],
    };

    public static ApiEndpoint Trace { get; } = Follow(
        "/api/v1/trace",
        "Live packets, with the decision of this replica's programs. Limited in time and number. Only one trace runs at a time, "
        + "because it slows down each packet.",
        Value("address", "An address or a range that contains one of the packet's addresses, as received or as forwarded."),
        Number("port", "One of the packet's ports, as received or as forwarded.", least: 1, most: 65_535),
        Value("protocol", "tcp or udp."),
        NameOf("service", "Name of the packet's service."),
        NameOf("node", "Name of the packet's node."),
        Value(
            "reason",
            "The reasons or results to show, separated by commas. Default: all except those of packets that belong to no service, "
            + "which \"all\" includes."),
        Number("one_in", "Show about one in this many matching packets.", least: 1),
        Number("limit", "The largest number of results; default: 1000.", least: 1, most: 100_000),
        Value("time", "The duration, such as 2m; default: 10s, at most 10m.")) with
    {
        Stream = new(
            "Messages \"packet\" (Packet), and \"end\" (TraceEnd) when it is over.", typeof(PacketDocument), typeof(TraceEndDocument)),
        OtherProblems = [409, 503],
    };

    public static ApiEndpoint DrainNode { get; } = Write(
        "POST", "/api/v1/nodes/{id}/drain", "Send no new connections to the node; existing ones continue.");

    public static ApiEndpoint UndrainNode { get; } = Write("POST", "/api/v1/nodes/{id}/undrain", "Send new connections to the node again.");

    public static ApiEndpoint DrainNodes { get; } = WriteNodes(
        "/api/v1/drain", "Drain several nodes. The guards consider them together, and none changes if one is refused.");

    public static ApiEndpoint UndrainNodes { get; } = WriteNodes(
        "/api/v1/undrain", "End the drains of several nodes. None changes if one is refused.");

    private static ApiEndpoint WriteNodes(string path, string summary) =>
        WriteWithoutTag("POST", path, summary, typeof(DrainRequest)) with
        {
            Parameters = [IdempotencyKey, .. WriteTerms],
            OtherProblems = [404],
        };

    public static ApiEndpoint WeighNode { get; } = Write(
        "PUT",
        "/api/v1/nodes/{id}/weight",
        "Set the node's weight relative to other nodes. 0: no new connections; null: the weight that the node reports.",
        typeof(WeightRequest));

    public static ApiEndpoint DefineNode { get; } = Write(
        "PUT",
        "/api/v1/nodes/{id}",
        "Add a node that does not run gale-node, or change it. The replicas check its services.",
        typeof(NodeRequest));

    public static ApiEndpoint RemoveNode { get; } = Write("DELETE", "/api/v1/nodes/{id}", "Remove the node and end its connections.");

    public static ApiEndpoint BanNode { get; } =
        Write("POST", "/api/v1/blacklist", "Ban a node for a time.", typeof(BanRequest)) with { OtherProblems = [404] };

    public static ApiEndpoint UnbanNode { get; } = Write("DELETE", "/api/v1/blacklist/{id}", "Lift a ban.");

    public static ApiEndpoint AddService { get; } = Write("POST", "/api/v1/services", "Add a service.", typeof(ServiceRequest));

    public static ApiEndpoint ReplaceService { get; } = Write(
        "PUT", "/api/v1/services/{name}", "Change a service.", typeof(ServiceRequest));

    public static ApiEndpoint RemoveService { get; } = Write("DELETE", "/api/v1/services/{name}", "Remove a service.");

    public static ApiEndpoint BlockClients { get; } = Write("POST", "/api/v1/blocks", "Block a client range.", typeof(BlockRequest));

    public static ApiEndpoint UnblockClients { get; } = Write(
        "DELETE", "/api/v1/blocks/{**cidr}", "Unblock a client range, such as 203.0.113.0/24.");

    public static ApiEndpoint EndConnections { get; } = new(
        "DELETE",
        "/api/v1/connections",
        "End the connections of a client, a node or a service on all replicas; with several of these, those that match all. "
        + "The response names replicas that did not answer.")
    {
        Answers = [typeof(EndedConnectionsDocument)],
        Parameters =
        [
            Value("client", "The client's address, or a range that contains it."),
            NameOf("service", "Name of a service."),
            NameOf("node", "Name of a node."),
            Value("protocol", "tcp or udp."),
            Switch("surplus", "end only the connections that each node of the service has above its share. It allows no other filter."),
            Value("over", "With surplus: the time over which they end, up to 1h; by default 1m. The response comes afterwards."),
            WriteTerms.Single(term => term.Name == "dry_run"),
        ],
        OtherProblems = [400, 409],
    };

    public static ApiEndpoint MoveAddress { get; } = Write(
        "PUT",
        "/api/v1/addresses/{address}/holder",
        "Move a service address to another replica. Its holder hands it over as soon as that replica can take it.",
        typeof(HolderRequest));

    public static ApiEndpoint ExportConfig { get; } = new(
        "GET", "/api/v1/config/export", "What is in effect, as an lb.toml with the own sections of this replica. Groups are left out.")
    {
        MediaType = "application/toml",
        Parameters = [Consistency, NameOf("group", "The services and nodes of this group instead.")],
    };

    public static ApiEndpoint ApplyConfig { get; } = Write(
        "PUT",
        "/api/v1/config",
        "Make the services, nodes, pools and health settings those of a file, with one log entry.",
        typeof(string)) with
    {
        BodyMediaType = "application/toml",
        Parameters =
        [
            IfMatch, IfNoneMatch, IdempotencyKey, .. WriteTerms, .. ApplyTerms,
            Switch("unstage", "withdraw a staged file. force includes this."),
            Switch("prune", "also remove the services and nodes that commands have added."),
        ],
    };

    public static ApiEndpoint Groups { get; } = Read<GroupsDocument>("/api/v1/groups", "The owners of services and nodes.", Consistency);

    public static ApiEndpoint Group { get; } = Read<GroupDocument>(
        "/api/v1/groups/{name}", "One group, with its ETag.", Consistency, IfNoneMatch);

    public static ApiEndpoint ReplaceGroup { get; } = Write(
        "PUT", "/api/v1/groups/{name}", "Create a group or replace all its services and nodes, with one log entry.",
        typeof(GroupRequest)) with
    {
        Parameters = [IfMatch, IfNoneMatch, IdempotencyKey, Controller, .. WriteTerms, .. ApplyTerms],
    };

    private static ApiParameter Controller =>
        new(BindingRequest.Header, "The identity of the calling controller. It cannot change a group that is bound to another one.")
        {
            IsHeader = true,
        };

    private static ApiParameter[] ControllerTerms => [IfMatch, IfNoneMatch, IdempotencyKey, Controller, .. WriteTerms];

    private static ApiParameter[] ApplyTerms =>
    [
        Switch("require_checks", "withdraw a changed check, port or list that no node passes, and answer 409."),
        IgnoreGuards,
        Switch("skip_checks", "use a changed check, port or list even if no node passes it. force includes this."),
        Switch("end_connections", "end the connections of removed and moved nodes at once. force includes this."),
    ];

    private static ApiParameter IgnoreGuards =>
        Switch("ignore_guards", "allow fewer nodes than min_routable, and the loss of a service's last one. force includes this.");

    private static ApiParameter Switch(string name, string effect) =>
        new(name, $"true: {effect}", ParameterType.Flag) { Default = "false" };

    public static ApiEndpoint RemoveGroup { get; } = Write(
        "DELETE", "/api/v1/groups/{name}", "Remove a group with its services and nodes, and release its addresses.") with
    { Parameters = ControllerTerms };

    public static ApiEndpoint GroupAddresses { get; } = Read<AssignmentsDocument>(
        "/api/v1/groups/{name}/addresses", "The addresses of pools that a group has, with their ETag.", Consistency, IfNoneMatch);

    public static ApiEndpoint ClaimAddresses { get; } = Write(
        "PUT", "/api/v1/groups/{name}/addresses", "Replace all claims of a group to addresses of pools, with at most one log entry.",
        typeof(ClaimsRequest)) with
    { Parameters = ControllerTerms };

    public static ApiEndpoint GroupBinding { get; } = Read<BindingDocument>(
        "/api/v1/groups/{name}/binding", "The controller that a group is bound to. 404 before state version 8.", Consistency);

    public static ApiEndpoint BindGroup { get; } = Write(
        "PUT", "/api/v1/groups/{name}/binding", "Bind a group to a controller.", typeof(BindingRequest)) with
    { Parameters = ControllerTerms };

    public static ApiEndpoint GroupController { get; } = Read<ControllerDocument>(
        "/api/v1/groups/{name}/controller", "Whether the controller of a group follows its cluster.");

    public static ApiEndpoint ReportController { get; } = new(
        "PUT", "/api/v1/groups/{name}/controller", "Report whether an instance of the group's controller works, without a log entry.")
    {
        Answers = [typeof(ControllerDocument)],
        Body = typeof(ControllerRequest),
        Parameters = [Controller],
    };

    public static ApiEndpoint Pools { get; } = Read<PoolsDocument>("/api/v1/pools", "The pools of addresses and their use.", Consistency);

    public static ApiEndpoint Pool { get; } = Read<PoolDocument>(
        "/api/v1/pools/{name}", "One pool, with its assignments.", Consistency, Search("address, group or key"), Offset, Limit);

    public static ApiEndpoint StageConfig { get; } = Write(
        "PUT",
        "/api/v1/config/staged",
        "Stage a configuration file. The cluster uses it once every voter has the same settings in its file.",
        typeof(string)) with
    { BodyMediaType = "application/toml", Parameters = [IfMatch, IfNoneMatch, IdempotencyKey, .. WriteTerms, IgnoreGuards] };

    public static ApiEndpoint UnstageConfig { get; } = Write("DELETE", "/api/v1/config/staged", "Withdraw the staged configuration.");

    public static ApiEndpoint Backup { get; } = new("GET", "/api/v1/backup", "The state of the cluster at one log index, as a backup file.")
    {
        MediaType = "application/octet-stream",
        Parameters = [Consistency],
    };

    public static ApiEndpoint Restore { get; } = WriteWithoutTag(
        "POST",
        "/api/v1/restore",
        "Replace services, nodes, bans and blocks with those of a backup file. A cluster that is in use needs force.",
        typeof(string)) with
    {
        BodyMediaType = "application/octet-stream",
        Parameters =
        [
            .. WriteTerms,
            new(
                "keep_addresses", "true: services, static nodes, pools and floating sections keep the addresses of this replica's file.",
                ParameterType.Flag),
            Switch("all_tokens", "also restore the tokens of operators, readers and groups, even those that were revoked since."),
        ],
    };

    public static ApiEndpoint Recover { get; } = WriteWithoutTag(
        "POST",
        "/api/v1/cluster/recover",
        "Turn this replica, which has no quorum, into a new cluster. force confirms that the other members are gone.") with
    {
        Parameters =
        [
            .. ApiParameter.WriteTerms,
            new("ignore_running", "true: recover although other replicas seem to run. Two clusters may then use the same addresses.",
                ParameterType.Flag) { Default = "false" },
        ],
    };

    public static ApiEndpoint HoldStateVersion { get; } = WriteWithoutTag(
        "PUT", "/api/v1/cluster/hold", "Keep the state version, so that replicas can return to the former release.");

    public static ApiEndpoint ReleaseStateVersion { get; } = WriteWithoutTag(
        "DELETE", "/api/v1/cluster/hold", "Let the state version rise once all replicas support it.");

    public static ApiEndpoint Tokens { get; } = Read<TokensDocument>("/api/v1/tokens", "The tokens, without their secrets.", Consistency);

    public static ApiEndpoint CreateToken { get; } = WriteWithoutTag(
        "POST", "/api/v1/tokens", "Create a token. The replica needs a cluster key.", typeof(TokenRequest));

    public static ApiEndpoint RevokeToken { get; } = WriteWithoutTag(
        "DELETE", "/api/v1/tokens/{name}", "Revoke a token, and end its connections. One that nodes use needs force.");

    public static ApiEndpoint CreateJoinToken { get; } = WriteWithoutTag(
        "POST", "/api/v1/cluster/invitations", "Store a token with which one machine joins. Only a holder of the cluster key can make one.",
        typeof(JoinTokenRequest));

    public static ApiEndpoint Join { get; } = WriteWithoutTag(
        "POST", "/api/v1/cluster/join", "Spend the caller's token for joining, and return the cluster key. Needs TLS.",
        typeof(JoinRequest)) with
    {
        Answers = [typeof(JoinDocument)],
    };

    public static ApiEndpoint FinishSecurity { get; } = WriteWithoutTag(
        "POST", "/api/v1/security/finish", "Refuse calls without TLS, or with a former key. While there are some, this needs force.");

    public static ApiEndpoint ReopenSecurity { get; } = WriteWithoutTag(
        "POST", "/api/v1/security/reopen", "Let accept_plain and former_cluster_key have an effect again.");

    public static ApiEndpoint AdmitMember { get; } = WriteWithoutTag(
        "POST",
        "/api/v1/cluster/members",
        "Add a waiting replica.",
        typeof(MemberRequest));

    public static ApiEndpoint RemoveMember { get; } = WriteWithoutTag(
        "DELETE", "/api/v1/cluster/members/{id}", "Remove a member, named by its id or IP.");

    public static ApiEndpoint DrainMember { get; } = WriteWithoutTag(
        "POST", "/api/v1/cluster/members/{id}/drain", "Take a replica, named by its id or IP, out of service. It keeps its vote.");

    public static ApiEndpoint UndrainMember { get; } = WriteWithoutTag(
        "POST", "/api/v1/cluster/members/{id}/undrain", "Put a drained replica back into service.");

    public static ApiEndpoint TransferLeadership { get; } = WriteWithoutTag(
        "POST",
        "/api/v1/cluster/transfer-leadership",
        "Transfer leadership to another member.",
        typeof(TransferRequest)) with
    {
        IsBodyOptional = true,
        OtherProblems = [404],
    };
}
