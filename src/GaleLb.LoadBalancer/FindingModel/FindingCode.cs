using GaleLb.Platform;
using static GaleLb.LoadBalancer.FindingModel.FindingScope;
using static GaleLb.LoadBalancer.FindingModel.Severity;

namespace GaleLb.LoadBalancer.FindingModel;

/// <summary>The stable codes of findings, and their kinds. The table of docs/reference/findings.md is generated from this one.</summary>
internal static class FindingCode
{
    private const string RepairDifference = "First run `galectl backup FILE` on every replica. Then restart the one that differs from the "
        + "others, and replace it if that does not help";

    private static readonly OrderedDictionary<string, FindingKind> Known = new(StringComparer.Ordinal);

    // Services, nodes and addresses.
    public static readonly string NoNodes = Define("no_nodes", Outage, Leader, "no node takes the connections of a service", seconds: 2);
    public static readonly string ServiceEmpty = Define(
        "service_empty", Note, Leader, "a service has no nodes, or only drained ones", "Unless you want that, add a node or end a drain",
        seconds: 2);
    public static readonly string ServiceOnBackup = Define(
        "service_on_backup", Risk, Leader, "backup nodes are in use", "Repair the other nodes, or end a drain or a ban", seconds: 2);
    public static readonly string ServiceOnFailedNodes = Define(
        "service_on_failed_nodes", Risk, Leader, "all nodes fail the check, and `if_all_fail` keeps them in use", seconds: 2);
    public static readonly string NodeFailed = Define(
        "node_failed", Risk, Leader, "a node has failed; a note if it was stopped, drained or banned", seconds: 2);
    public static readonly string NodeRefused = Define(
        "node_refused", Risk, Replica, "a node [is refused](../operations/nodes.md#refused-nodes), as for a name or address that is taken",
        "Correct the node's configuration, or stop its gale-node");
    public static readonly string KubeletSilent = Define(
        "kubelet_silent", Risk, Leader, "a node passes its checks, but [Kubernetes does not hear it](kubernetes.md#nodes)",
        "Check the kubelet and its connection to the API server", seconds: 5);
    public static readonly string NodeInOtherRole = Define(
        "node_in_other_role", Note, Leader, "a node answers a check with a refusal, as the standby of a database does");
    public static readonly string NodesSuspect = Define(
        "nodes_suspect", Outage, Leader, "too many nodes have failed at once, so they keep their clients",
        "Check their servers, and the network to them", seconds: 2);
    public static readonly string NodesAbsent = Define(
        "nodes_absent", Risk, Leader, "a service lists nodes that it does not have", "Add them, or correct the list", seconds: 15);
    public static readonly string NodesUnresolved = Define(
        "nodes_unresolved", Risk, Replica, "a replica finds no route or MAC address for healthy nodes", "Check the private network",
        seconds: 15);
    public static readonly string NodesUnreached = Define(
        "nodes_unreached", Outage, Replica, "a replica [reaches no node](../operations/failover.md#a-degraded-holder) of a service");
    public static readonly string L2Unreached = Define(
        "l2_unreached", Risk, Replica, "L2 cannot reach a node; an outage if it reaches none",
        "Put the node on the replicas' segment, or use L4 or L3", seconds: 3);
    public static readonly string AddressUnserved = Define(
        "address_unserved", Outage, Leader, "no replica holds or announces a service or floating address", seconds: 5);
    public static readonly string BgpSessionMissing = Define(
        "bgp_session_missing", Risk, Replica,
        "the [routing daemon](../operations/bgp.md) beside a replica has no BGP session; a note if it may only be out of sight",
        "Check that the daemon runs, and its sessions on both sides", seconds: 5);
    public static readonly string AddressConflict = Define(
        "address_conflict", Outage, Replica,
        "[another machine](../operations/failover.md#address-conflicts) answers for a service address");
    public static readonly string FloatingStandbyFails = Define(
        "floating_standby_fails", Note, Replica, "a replica without a [floating address](../operations/floating.md) fails its checks",
        "That is normal if only a primary passes; otherwise repair the server");
    public static readonly string FloatingHolderFails = Define(
        "floating_holder_fails", Risk, Replica,
        "a replica keeps a floating address although it fails its checks; an outage during `on_release`", "Repair the server",
        seconds: 5);
    public static readonly string FloatingUnchecked = Define(
        "floating_unchecked", Risk, Replica, "the checks of a floating address cannot run, or have not passed since a change", seconds: 5);
    public static readonly string FloatingProgramFailed = Define(
        "floating_program_failed", Risk, Replica, "the last `on_hold` or `on_release` has failed",
        $"See {ReplicaAdvice.Here.LogOfPrograms}");
    public static readonly string FloatingConfigured = Define(
        "floating_configured", Risk, Replica, "another program has put a floating address on a replica's interface",
        "Stop keepalived, or take the address out of the machine's network configuration");
    public static readonly string FlowTableSmall = Define(
        "flow_table_small", Risk, Replica, "a replica that has started only for floating addresses has services",
        "Put the services, or services = [], into its file, and restart it");

    // Checks and sources of nodes.
    public static readonly string ChangePending = Define(
        "change_pending", Risk, Leader, "no node passes a changed check, port or list", "Correct the change, or the nodes");
    public static readonly string CheckUnusable = Define(
        "check_unusable", Risk, Replica, "a replica cannot use a file of a check", "Repair that file");
    public static readonly string CheckUnreached = Define(
        "check_unreached", Risk, FindingScope.Cluster,
        "a node stays although it [cannot reach the check](checks.md#nodes-with-a-check-of-their-own) of a service",
        "Let the node reach that check on its own machine");
    public static readonly string CheckDisagreement = Define(
        "check_disagreement", Risk, Leader, "the checks of one replica differ from those of the majority");
    public static readonly string NodeOutdated = Define(
        "node_outdated", Risk, FindingScope.Cluster, "a `gale-node` is too old for a check");
    public static readonly string NodeSourceFailing = Define(
        "node_source_failing", Risk, Leader, "a [name or file](../operations/discovery.md#when-a-source-fails) cannot be used in full",
        "Correct the source");

    // Replicas.
    public static readonly string NoQuorum = Define(
        "no_quorum", Risk, Replica, "a replica reaches too few voters; `address_unserved` says whether clients fail");
    public static readonly string NoLeader = Define(
        "no_leader", Risk, Replica, "a replica hears no leader for another reason", "`galectl cluster` on the other replicas says more");
    public static readonly string ReplicaWaiting = Define(
        "replica_waiting", Risk, Replica, "a replica is in no working cluster yet", seconds: 3);
    public static readonly string ReplicaUnreachable = Define(
        "replica_unreachable", Risk, Replica, "a replica cannot call another one", seconds: 3);
    public static readonly string ReplicaPortBlocked = Define(
        "replica_port_blocked", Risk, Replica, "only one of two replicas can call the other");
    public static readonly string ReplicaBehind = Define(
        "replica_behind", Risk, Leader, "a voter answers, but does not catch up with the log",
        "Keep the other replicas running, and check its disk, its load, and the speed and MTU of its link", seconds: 10);
    public static readonly string ReplicaRefused = Define(
        "replica_refused", Risk, FindingScope.Cluster, "a replica is refused", "Correct its configuration, or stop it", seconds: 3);
    public static readonly string ReplicaNotMember = Define("replica_not_member", Note, Leader, "a replica waits to be added", seconds: 3);
    public static readonly string ReplicaDrained = Define("replica_drained", Note, Leader, "an operator has drained a replica");
    public static readonly string DrainOverridden = Define(
        "drain_overridden", Risk, Replica, "a drained replica serves as the last resort", "Repair the others before you stop it");
    public static readonly string UncleanStop = Define(
        "unclean_stop", Risk, Replica,
        "the last process [did not stop in order](../operations/troubleshooting.md#a-crash); a note after 10 minutes, for a day");
    public static readonly string ReplicaDuplicate = Define(
        "replica_duplicate", Risk, FindingScope.Cluster,
        "a [copy of a machine](../operations/virtual-machines.md#clones) ran beside it; a note after 10 minutes, for a day",
        "Switch the copy off, if it still runs");
    public static readonly string HistoryDiffers = Define(
        "history_differs", Risk, Replica, "a replica has other committed changes than the leader, or than another voter");
    public static readonly string ChangesLost = Define(
        "changes_lost", Risk, Replica, "a replica keeps [changes that the cluster lost](../operations/virtual-machines.md#lost-changes)");
    public static readonly string DiskLow = Define(
        "disk_low", Risk, Replica, "the disk of the data directory has less than 256 MiB and a quarter free, or less than 32 MiB",
        "Make room: a cluster with full disks accepts no changes");
    public static readonly string DiskFailed = Define(
        "disk_failed", Risk, Replica, "a replica cannot write its log, or its data directory is gone");
    public static readonly string LogIncomplete = Define(
        "log_incomplete", Risk, Replica, "a replica has a [damaged log](../operations/recovery.md#a-damaged-disk)",
        "Keep the other replicas running, and check the disk");
    public static readonly string TablesDiffer = Define(
        "tables_differ", Risk, Replica, "replicas have computed [different tables](../operations/recovery.md#replicas-that-differ)",
        RepairDifference);
    public static readonly string StatesDiffer = Define(
        "states_differ", Risk, Replica, "a replica has a [damaged state](../operations/recovery.md#replicas-that-differ)",
        RepairDifference);
    public static readonly string Overloaded = Define(
        "overloaded", Risk, Replica, "a replica stays [behind with one kind of work](../operations/sizing.md#overload)", seconds: 10);
    public static readonly string FindingsIncomplete = Define(
        "findings_incomplete", Risk, Replica, "a source of findings has failed", "Report the error in the replica's log");
    public static readonly string StateVersionWaits = Define(
        "state_version_waits", Note, Leader, "an [upgrade](../operations/upgrade.md) is not finished");

    // Forwarding.
    public static readonly string NotForwarding = Define(
        "not_forwarding", Outage, Replica, "the packet programs are not attached");
    public static readonly string ClientsRefused = Define(
        "clients_refused", Outage, Replica, "a replica refuses new connections, because of `dead_man` or its file");
    public static readonly string TableNotApplied = Define(
        "table_not_applied", Risk, Replica, "the kernel has an old table", "Restart gale-lb if this lasts", seconds: 3);
    public static readonly string ServiceLeftOut = Define(
        "service_left_out", Risk, Replica, "a replica does not serve a part of a service");
    public static readonly string InterfaceFault = Define(
        "interface_fault", Risk, Replica, "an interface is down, or has a harmful setting");
    public static readonly string InterfaceUnfit = Define(
        "interface_unfit", Risk, Replica, "an interface had a harmful offload or driver at the start", "Then restart gale-lb");
    public static readonly string ProgramAhead = Define(
        "program_ahead", Note, Replica, "[another TC program](../operations/network-interfaces.md#other-tc-programs) sees packets first",
        "If clients get no answer, let that program run last");
    public static readonly string DataPlaneFault = Define(
        "data_plane_fault", Risk, Replica, "the kernel refuses a step of the data plane",
        "If this lasts, remove the cause or restart gale-lb");
    public static readonly string DataPlaneRemark = Define(
        "data_plane_remark", Note, Replica, "the data plane is off, or reports something that may have ended");
    public static readonly string CapacityExhausted = Define(
        "capacity_exhausted", Outage, Replica,
        "source ports or the flow table are [used up](../operations/troubleshooting.md#many-clients-are-refused)");
    public static readonly string CapacityLow = Define("capacity_low", Risk, Replica, "source ports or the flow table are 80 % full");
    public static readonly string NodesFull = Define(
        "nodes_full", Outage, Replica,
        "all nodes of a service have their [`max_connections`](../operations/nodes.md#limit-of-connections); a risk if some have room");
    public static readonly string ClientsLimited = Define(
        "clients_limited", Note, Replica, "`client_limits` refuses connections; a risk if it refuses most of them");
    public static readonly string SynFlood = Define(
        "syn_flood", Note, Replica,
        "a service is [flooded with SYNs](../operations/sizing.md#floods-of-syns); a risk if clients must repeat theirs");
    public static readonly string IdleResetsPaused = Define(
        "idle_resets_paused", Note, Replica, "idle connections [get no reset](network.md#resets-of-idle-connections)");
    public static readonly string RecordsLost = Define(
        "records_lost", Risk, Replica, "the connection log loses records", "Check the reader of that log, or log fewer services");

    // Files and settings.
    public static readonly string FileInvalid = Define(
        "file_invalid", Risk, Replica, "the configuration file has errors, or its reload has failed", "Correct that, and reload again");
    public static readonly string FileNotApplied = Define(
        "file_not_applied", Risk, Replica, "the file has changes that need a reload or a restart");
    public static readonly string FileOutdated = Define(
        "file_outdated", Note, Replica, "the cluster has changed since it read the file; a risk if an earlier file has returned");
    public static readonly string SettingsDiffer = Define(
        "settings_differ", Risk, FindingScope.Cluster, "replicas have different settings", seconds: 15);
    public static readonly string AddressOfMachine = Define(
        "address_of_machine", Risk, FindingScope.Cluster, "a service has the address of a machine", "Give the service an unused address");
    public static readonly string AddressOutsideSubnets = Define(
        "address_outside_subnets", Note, Replica, "a service address is in no subnet of an interface", seconds: 15);
    public static readonly string PoolHasMachine = Define(
        "pool_has_machine", Note, FindingScope.Cluster, "a pool contains the address of a machine", "Take that address out of the pool");
    public static readonly string LocalNodeConflict = Define(
        "local_node_conflict", Risk, FindingScope.Cluster,
        "a node does not fit the [replica's machine](../operations/shared-machines.md) that it is on");
    public static readonly string LocalStandby = Define("local_standby", Note, Leader, "with L2, clients on a standby's machine reach it");
    public static readonly string NodePortIgnored = Define(
        "node_port_ignored", Note, Leader, "`target_port`, L2 or L3 overrides the port of a node",
        "Its server must listen at the service's port");
    public static readonly string LoadUnknown = Define("load_unknown", Note, Leader, "`least_load` has nodes that report no load");
    public static readonly string CheckWeak = Define(
        "check_weak", Note, Leader,
        "a node stays although it [refuses the default check](checks.md#the-default-check-of-udp) of UDP, or a check cannot notice a "
        + "refused PROXY header");

    // Access.
    public static readonly string CertificateFault = Define(
        "certificate_fault", Risk, Replica, "a certificate is rejected or expires soon, or the file of the cluster key has changed");
    public static readonly string FileExposed = Define(
        "file_exposed", Note, Replica, "other accounts can read or change a key, token or certificate");
    public static readonly string NoCertificates = Define(
        "no_certificates", Note, Replica, "the cluster has [no TLS](../operations/security.md)",
        "`galectl key create` makes a cluster_key");
    public static readonly string ClusterOpen = Define(
        "cluster_open", Note, Replica, "accounts or machines can change the cluster without a secret",
        "See docs/operations/security.md");
    public static readonly string AccessWillClose = Define(
        "access_will_close", Note, Replica, "clients use an access that the end of an [upgrade](../operations/upgrade.md) closes");
    public static readonly string SecurityChanging = Define(
        "security_changing", Risk, Replica, "a replica still takes calls without TLS, or with the former key",
        "When no replica gets any, run: `galectl security finish`");
    public static readonly string SecurityLeftover = Define(
        "security_leftover", Note, Replica, "`accept_plain` or `former_cluster_key` has no effect any more",
        "Remove accept_plain and former_cluster_key before its next start; for another change, run: `galectl security reopen`");
    public static readonly string NodeTokenRefused = Define(
        "node_token_refused", Risk, Replica, "a node has no token, an unknown or revoked one, or one of another key",
        "Put a valid token into the node's node_token_file, or stop its gale-node");
    public static readonly string TokenOfOtherKey = Define(
        "token_of_other_key", Risk, Replica, "tokens belong to a key that a replica lacks, as after a restore",
        "Give their callers new tokens, and revoke these");
    public static readonly string LocalTokenMissing = Define(
        "local_token_missing", Risk, Replica, "a replica cannot leave its token for `sudo galectl`",
        "Let gale-lb write that directory, and restart it");
    public static readonly string ListenerRemark = Define(
        "listener_remark", Note, Replica, "the REST API is on loopback only, or replicas are served at two ports");
    public static readonly string ListenerFailed = Define(
        "listener_failed", Risk, Replica, "a replica cannot listen at a new address", "Free that port");

    // Faults beyond the checks, from the packets of clients, probes, gale-node and the configuration. Their sources set the scope.
    public static readonly string NodeSilent = Beyond("node_silent", Outage, "the node does not answer clients (L4)");
    public static readonly string NoRouteToClient = Beyond(
        "no_route_to_client", Outage,
        "the replica lacks a [route to clients](../operations/network-interfaces.md#the-route-to-clients) (L4)");
    public static readonly string PublicSideSilent = Beyond(
        "public_side_silent", Outage, "the gateway does not answer on a public interface, as after a lost VLAN");
    public static readonly string LinkLossy = Beyond(
        "link_lossy", Outage,
        "the link to the gateway or the nodes [loses many frames, or all large ones](addresses.md#links-that-half-work)");
    public static readonly string AddressFiltered = Beyond(
        "address_filtered", Outage, "the gateway answers the holder's own address, but not a service address");
    public static readonly string RouterStale = Beyond("router_stale", Outage, "new clients still arrive at a former holder (L4)");
    public static readonly string ClientSilent = Beyond("client_silent", Outage, "clients complete no handshake");
    public static readonly string SourceBlocked = Beyond(
        "source_blocked", Outage, "the node answers the replica's own address, but not a source address");
    public static readonly string NodeUnreached = Beyond("node_unreached", Outage, "the node does not answer probes at the service's port");
    public static readonly string PortClosed = Beyond("port_closed", Outage, "the node refuses probes or clients");
    public static readonly string ServiceAddressSilent = Beyond(
        "service_address_silent", Outage, "the node does not answer for the service address (L2)");
    public static readonly string TunnelSilent = Beyond("tunnel_silent", Outage, "the node does not answer through the tunnel (L3)");
    public static readonly string MtuTooSmall = Beyond(
        "mtu_too_small", Outage, "[large packets](../operations/network-interfaces.md#path-mtu) do not reach the node");
    public static readonly string ServerFull = Beyond(
        "server_full", Outage, "a database has [too many connections](../operations/checks.md#full-databases-and-refused-logins)");
    public static readonly string LoginRefused = Beyond(
        "login_refused", Risk, "a database does not accept the check's user or password, or a file of the check is unusable");
    public static readonly string NodeUnprepared = Beyond(
        "node_unprepared", Outage,
        "the node [lacks the service address or tunnel](../operations/direct-server-return.md#2-prepare-each-node)");
    public static readonly string WrongAnswerAddress = Beyond(
        "wrong_answer_address", Outage,
        "a [UDP server](../operations/direct-server-return.md#udp-servers) answers from the node's own address");
    public static readonly string FamilyWithoutNode = Beyond(
        "family_without_node", Outage, "an L4 service address has no node or source address of its IP version", seconds: 15);
    public static readonly string SecondAddressFailing = Beyond(
        "second_address_failing", Risk, "the check fails at a node's second address; an outage if no node is left", seconds: 15);
    public static readonly string AddressOnOtherInterface = Beyond(
        "address_on_other_interface", Outage, "a service address is in another interface's network", seconds: 15);
    public static readonly string AddressWithoutService = Beyond(
        "address_without_service", Risk, "no service has an address that should move", seconds: 15);
    public static readonly string SourceAddressShared = Beyond(
        "source_address_shared", Risk, "two replicas have the same source address", seconds: 15);
    public static readonly string SourceAddressCannotMove = Beyond(
        "source_address_cannot_move", Risk, "the replicas are in [different networks](../operations/bgp.md#replicas-in-several-racks)",
        seconds: 15);
    public static readonly string AddressWithdrawn = Beyond(
        "address_withdrawn", Risk, "an address had no healthy node, and is [not announced](../operations/bgp.md#several-sites)");
    public static readonly string WithdrawalWithoutBgp = Beyond("withdrawal_without_bgp", Risk, "`withdraw_after` has no effect");
    public static readonly string ControllerSilent = Beyond(
        "controller_silent", Risk, "no `gale-kube` of a group follows its cluster", seconds: 10);

    public static IEnumerable<FindingKind> Kinds => Known.Values;

    /// <summary>A later release can report further codes.</summary>
    public static FindingKind KindOf(string code) =>
        Known.GetValueOrDefault(code) ?? new(code, Outage, Replica, "") { IsBeyondChecks = true };

    private static string Define(string code, Severity severity, FindingScope scope, string meaning, string remedy = "", int seconds = 0) =>
        Add(new(code, severity, scope, meaning) { Remedy = remedy, After = TimeSpan.FromSeconds(seconds) });

    private static string Beyond(string code, Severity severity, string meaning, int seconds = 0) =>
        Add(new(code, severity, Replica, meaning) { IsBeyondChecks = true, After = TimeSpan.FromSeconds(seconds) });

    private static string Add(FindingKind kind)
    {
        Known.Add(kind.Code, kind);
        return kind.Code;
    }
}
