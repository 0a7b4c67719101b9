using System.Globalization;
using System.Text;
using GaleLb.Consensus;
using GaleLb.DataPlane;
using GaleLb.DataPlane.Connections;
using GaleLb.DataPlane.Probes;
using GaleLb.Decisions.Pools;
using GaleLb.LoadBalancer.Access;
using GaleLb.LoadBalancer.Documents;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Findings;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.LoadBalancer.Paths;
using GaleLb.LoadBalancer.Records;
using GaleLb.LoadBalancer.Rest.Resources;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.LoadBalancer.Rest.Watching;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.LoadBalancer.Traffic;
using GaleLb.State;
using GaleLb.State.Addresses;
using GaleLb.State.Blocks;
using GaleLb.State.Events;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Rest.Prometheus;

/// <summary>Writes metrics in the Prometheus text format 0.0.4.</summary>
internal static class Metrics
{
    public const string ContentType = "text/plain; version=0.0.4; charset=utf-8";

    private const int BlockSeriesMax = 100;

    public static string Write(ReplicaParts parts, bool isReady, WatchHub watches, RestOptions options, StatusSources sources)
    {
        ReplicaStatus status = parts.Replica.Status;
        ClusterState state = parts.Store.State;
        TableView table = parts.Tables.View;
        DataPlaneStatus forwarding = parts.DataPlane.Status;
        StringBuilder text = new();
        Gauge(text, "galelb_ready", "1 while clients may be sent to this replica, as /readyz says.", isReady ? 1UL : 0);
        Gauge(text, "galelb_raft_term", "The current term.", status.Term.Value);
        Gauge(text, "galelb_raft_is_leader", "1 on the replica that leads.", status.Role == RaftRole.Leader ? 1UL : 0);
        Gauge(text, "galelb_raft_leader_contact", "1 while a leader is in contact.", parts.Contact.IsPresent ? 1UL : 0);
        Gauge(
            text, "galelb_raft_log_incomplete", "1 while entries that this replica acknowledged are, or may be, lost to its disk.",
            status.Loss == LogLoss.None ? 0UL : 1);
        Gauge(
            text, "galelb_raft_disk_failed", "1 while the data directory takes no writes, as when its disk is full.",
            status.DiskFailure is null ? 0UL : 1);
        Gauge(text, "galelb_raft_commit_index", "The last committed log index known here.", status.CommitIndex.Value);
        Gauge(text, "galelb_raft_applied_index", "The last applied log index.", status.AppliedIndex.Value);
        Gauge(text, "galelb_raft_members", "Members of the configuration.", (ulong)status.Membership.Members.Length);
        Gauge(
            text, "galelb_cluster_digests_agree", "0 while another replica has a different forwarding table at the same index.",
            parts.Digests.Alarm is null ? 1UL : 0);
        Nodes(text, state.Tally);
        NodeMetrics.WriteStates(text, state);
        NodeMetrics.WriteServices(text, sources.Services.Survey(state).Services);
        OnBackup(text, state);
        FindingsView findings = sources.Findings.View;
        Findings(text, findings);
        AlertMetrics.WriteNodes(text, findings.Visible);
        AlertMetrics.WritePreferred(text, findings.Visible, state.Floating);
        Sources(text, [.. sources.NodeSources.Problems]);
        Pools(text, [.. PoolUse.All(state.Pools, sources.Machines.UsersIn(state))]);
        Gauge(text, "galelb_table_applied_index", "The log index of the newest forwarding table.", table.Index.Value);
        Gauge(
            text, "galelb_table_in_kernel", "1 while the kernel forwards by the newest table.",
            table is { InKernel: true, Error: null } ? 1UL : 0);
        // A witness has no packet programs, and nobody should be warned of that.
        if (!parts.Identity.IsWitness)
            Gauge(text, "galelb_data_plane_attached", "1 while the packet programs are attached.", forwarding.Attached ? 1UL : 0);
        Interfaces(text, forwarding);
        Gauge(
            text, "galelb_data_plane_unresolved_nodes", "Nodes without a resolved next hop here.",
            (ulong)forwarding.NextHops.Count(n => !n.Resolved));
        Gauge(
            text, "galelb_services_unreached", "Services of which this replica reaches no node.",
            (ulong)sources.Fitness.View.Unreached.Length);
        Gauge(text, "galelb_api_watchers", "Open streams of ?watch=true.", (ulong)watches.Open);
        Counter(
            text, "galelb_api_watchers_dropped_total", "Streams that were ended because their reader was too slow.",
            (ulong)watches.Dropped);
        Refused(text, options.Refusals);
        if (options.Certificate() is { } certificate)
        {
            Gauge(
                text, "galelb_certificate_expiration_timestamp_seconds",
                "When this replica's certificate, or the first one that it depends on, expires; Unix time.",
                (ulong)certificate.Expiry.ToUnixTimeSeconds());
            Gauge(
                text, "galelb_certificate_accepted", "0 while others reject this replica's certificate.", certificate.IsAccepted ? 1UL : 0);
        }
        Traffic(text, parts.DataPlane.ReadCounters());
        HandshakeSteps(text, sources.Paths.Handshakes);
        Capacity(text, parts.Capacity.Current);
        Records(text, parts.Records);
        Blocks(text, state, parts.DataPlane);
        if (parts.Options.MovesAddresses)
            Addresses(text, state.Addresses.Values.Where(a => a.IsSource || !parts.Options.RoutesAddresses), parts.DataPlane);
        Delays(text, [.. Work.All, .. options.Threads.All]);
        ProcessMetrics.Write(text);
        return text.ToString();
    }

    private static void Delays(StringBuilder text, WorkThread[] threads)
    {
        const string Delay = "galelb_work_delay_seconds", Late = "galelb_work_late_seconds_total";
        Header(text, Delay, "gauge", "The longest delay of a kind of work within the last two seconds.");
        foreach (WorkThread thread in threads)
            Sample(text, Delay, $"work=\"{thread.Name}\"", thread.Delay.Longest.TotalSeconds);
        Header(text, Late, "counter", "Time during which the thread of a kind of work was more than 20 ms behind.");
        foreach (WorkThread thread in threads)
            Sample(text, Late, $"work=\"{thread.Name}\"", thread.Delay.Late.TotalSeconds);
    }

    private static void Records(StringBuilder text, ConnectionLog log)
    {
        const string lost = "galelb_connection_records_lost_total";
        (LostRecords kernel, OutputCounts output) = (log.Lost, log.Output);
        Counter(text, "galelb_connection_records_total", "Records of connections that gale-lb has read from the kernel.", log.Recent.End);
        Gauge(text, "galelb_connection_records_waiting", "Records that the output has not taken yet.", output.Waiting);
        Header(text, lost, "counter", "Records that are missing in the connection log.");
        Sample(text, lost, "reason=\"output\"", output.Lost);
        Sample(text, lost, "reason=\"buffer_full\"", kernel.BufferFull);
        Sample(text, lost, "reason=\"flood\"", kernel.Flood);
    }

    /// <summary>The sum over all replicas is 1 for an address that works.</summary>
    private static void Addresses(StringBuilder text, IEnumerable<AddressAssignment> moving, IDataPlane dataPlane)
    {
        if (!moving.Any())
            return;
        HashSet<System.Net.IPAddress> held = [.. dataPlane.HeldAddresses];
        Header(text, "galelb_service_address_held", "gauge", "1 while this replica uses a service address that moves between replicas.");
        foreach (AddressAssignment assigned in moving)
            Sample(text, "galelb_service_address_held", $"address=\"{assigned.Address}\"", held.Contains(assigned.Address) ? 1UL : 0);
        HashSet<System.Net.IPAddress> shared = [.. dataPlane.AddressConflicts.Select(c => c.Address)];
        Header(text, "galelb_service_address_conflict", "gauge", "1 while another machine answers for an address of this replica.");
        foreach (AddressAssignment assigned in moving)
            Sample(text, "galelb_service_address_conflict", $"address=\"{assigned.Address}\"", shared.Contains(assigned.Address) ? 1UL : 0);
    }

    private static void Nodes(StringBuilder text, NodeTally tally)
    {
        Header(text, "galelb_nodes", "gauge", "Nodes by state.");
        (string State, int Count)[] counts =
        [
            ("routable", tally.Routable), ("probing", tally.Probing), ("draining", tally.Draining),
            ("blacklisted", tally.Blacklisted), ("down", tally.Down),
        ];
        foreach ((string state, int count) in counts)
            Sample(text, "galelb_nodes", $"state=\"{state}\"", (ulong)count);
        Gauge(text, "galelb_nodes_suspect", "Nodes kept in the ring by a guard although they should leave it.", (ulong)tally.Suspect);
        Gauge(text, "galelb_nodes_failing", "Routable nodes that fail the check of one of their services.", (ulong)tally.Failing);
        Gauge(text, "galelb_nodes_stopped", "Nodes with gale-node that are down after an orderly stop.", (ulong)tally.Stopped);
    }

    private static void Findings(StringBuilder text, FindingsView view)
    {
        const string Name = "galelb_health_findings";
        if (!view.Visible.IsEmpty)
            Header(text, Name, "gauge", "All findings of all replicas that this one reaches. The severity is outage, risk or note.");
        foreach (((Severity severity, FindingKey key), int count) in view.Visible.CountBy(f => (f.Severity, f.Key with { Node = "" })))
        {
            string labels = $"severity=\"{StateDocuments.Word(severity)}\",code=\"{Escape(key.Code)}\",service=\"{Escape(key.Service)}\"";
            Sample(text, Name, $"{labels},subject=\"{Escape(key.Subject)}\",replica=\"{Escape(key.Replica)}\"", count);
        }
        if (!view.BeyondChecks.Any())
            return;
        Header(text, "galelb_findings", "gauge", "Reasons why clients fail although checks pass, of all replicas that this one reaches.");
        foreach ((FindingKey key, int count) in view.BeyondChecks.CountBy(finding => finding.Key with { Subject = "" }))
        {
            string labels = $"code=\"{Escape(key.Code)}\",service=\"{Escape(key.Service)}\",node=\"{Escape(key.Node)}\"";
            Sample(text, "galelb_findings", $"{labels},replica=\"{Escape(key.Replica)}\"", count);
        }
    }

    private static void HandshakeSteps(StringBuilder text, IReadOnlyList<(ClientPath Path, Handshakes Counts)> paths)
    {
        const string Name = "galelb_handshakes_total";
        if (paths.Count > 0)
            Header(text, Name, "counter", "Connections begun, answered (L4) and completed (TCP). It restarts after an idle minute.");
        foreach ((ClientPath path, Handshakes counts) in paths)
        {
            string labels = $"service=\"{Escape(path.Service)}\",address=\"{path.Address}\",node=\"{Escape(path.Node)}\"";
            Sample(text, Name, $"{labels},step=\"begun\"", counts.Begun);
            Sample(text, Name, $"{labels},step=\"answered\"", counts.Answered);
            Sample(text, Name, $"{labels},step=\"completed\"", counts.Completed);
        }
    }

    private static void OnBackup(StringBuilder text, ClusterState state)
    {
        ServiceRecord[] services = [.. state.Services.Values.Where(s => !s.Definition.BackupNodes.IsEmpty)];
        if (services.Length == 0)
            return;
        Header(text, "galelb_service_on_backup", "gauge", "1 while backup nodes of a service get connections.");
        foreach (ServiceRecord service in services)
            Sample(text, "galelb_service_on_backup", $"service=\"{Escape(service.Name)}\"", service.IsOnBackup ? 1UL : 0);
    }

    private static void Pools(StringBuilder text, PoolUse[] pools)
    {
        if (pools.Length == 0)
            return;
        Write("galelb_pool_addresses", "Addresses of a pool.", family => (double)family.Size);
        Write("galelb_pool_addresses_assigned", "Addresses of a pool that are assigned to groups.", family => family.Assigned);
        Write("galelb_pool_addresses_free", "Addresses of a pool that no group, service or machine has.", family => (double)family.Free);

        void Write(string name, string help, Func<FamilyUse, double> value)
        {
            Header(text, name, "gauge", help);
            foreach (PoolUse use in pools)
            {
                foreach (FamilyUse family in use.Families)
                    Sample(text, name, $"pool=\"{Escape(use.Pool.Name)}\",family=\"{PoolApi.Family(family.V6)}\"", value(family));
            }
        }
    }

    private static void Sources(StringBuilder text, (string Name, string? Problem)[] sources)
    {
        if (sources.Length == 0)
            return;
        Header(text, "galelb_node_source_failing", "gauge", "1 while the leader cannot use a name in DNS or a file, or a part of it.");
        foreach ((string name, string? problem) in sources)
            Sample(text, "galelb_node_source_failing", $"source=\"{Escape(name)}\"", problem is null ? 0UL : 1);
    }

    // Write all counters, also those at zero: rate() would miss the first refusal of a new series.
    private static void Refused(StringBuilder text, Refusals refusals)
    {
        Header(text, "galelb_refused_callers_total", "counter", "Calls and connections refused because of who made them.");
        foreach (ListenerKind port in Enum.GetValues<ListenerKind>())
        {
            foreach (RefusalReason reason in Enum.GetValues<RefusalReason>())
            {
                Sample(
                    text, "galelb_refused_callers_total",
                    $"port=\"{Refusals.Name(port)}\",reason=\"{reason.ToString().ToLowerInvariant()}\"",
                    refusals.Count(port, reason));
            }
        }
    }

    private static void Traffic(StringBuilder text, Counters counters)
    {
        Header(text, "galelb_packets_total", "counter", "Packets by what became of them.");
        foreach (ReasonCounter reason in counters.Reasons)
            Sample(text, "galelb_packets_total", $"reason=\"{reason.Reason}\"", reason.Packets);
        Header(text, "galelb_packet_bytes_total", "counter", "Bytes of packets by what became of them.");
        foreach (ReasonCounter reason in counters.Reasons)
            Sample(text, "galelb_packet_bytes_total", $"reason=\"{reason.Reason}\"", reason.Bytes);
        Counter(
            text, "galelb_redirect_errors_total", "Forwarded frames that the interface towards the nodes did not transmit.",
            counters.RedirectErrors);
        PerNode(text, counters, "galelb_node_connections_total", "New flows sent to a node.", t => t.Connections);
        PerNode(text, counters, "galelb_node_received_bytes_total", "Bytes sent to a node.", t => t.BytesToNode);
        PerNode(text, counters, "galelb_node_sent_bytes_total", "Bytes that came back from a node.", t => t.BytesFromNode);
        Header(text, "galelb_node_open_connections", "gauge", "Open connections to a node that has max_connections.");
        foreach (NodeCounter node in counters.Nodes.Where(node => node.Open is not null))
            Sample(text, "galelb_node_open_connections", $"node=\"{Escape(node.Name)}\"", node.Open!.Value);
        PerService(text, counters, "galelb_service_connections_total", "New flows of a service.", s => s.Traffic.Connections);
        PerService(text, counters, "galelb_service_refused_total", "New flows of a service that were refused.", s => s.Traffic.Refused);
        PerService(
            text, counters, "galelb_service_syn_cookies_sent_total", "SYNs that were answered with a cookie during a flood (L4).",
            s => s.CookiesSent);
        PerService(
            text, counters, "galelb_service_syn_cookies_accepted_total", "Connections that clients opened with such a cookie.",
            s => s.CookiesAccepted);
        Gauge(text, "galelb_flows", "Open connections in the flow table, as of the last whole sweep.", (ulong)counters.Sweeper.Flows);
        Gauge(text, "galelb_flows_half_open", "Half-open flows as of the last whole sweep.", (ulong)counters.Sweeper.HalfOpen);
        Counter(text, "galelb_flows_expired_total", "Flows whose timeout had passed.", (ulong)counters.Sweeper.Expired);
    }

    private static void Interfaces(StringBuilder text, DataPlaneStatus forwarding)
    {
        Header(text, "galelb_interface_up", "gauge", "1 while a public or the private interface has a link.");
        foreach (InterfaceStatus side in forwarding.Interfaces)
        {
            string labels = $"interface=\"{Escape(side.Name)}\",side=\"{side.Role.ToString().ToLowerInvariant()}\"";
            Sample(text, "galelb_interface_up", labels, side.HasLink ? 1 : 0);
        }
    }

    private static void Capacity(StringBuilder text, Capacity capacity)
    {
        Gauge(text, "galelb_flow_table_slots", "Open connections for which the flow table is sized: established_flows.", capacity.FlowsMax);
        PortUse[] fullest = [.. capacity.Ports.DistinctBy(use => use.Node.Name, StringComparer.Ordinal)];
        Header(text, "galelb_source_ports", "gauge", "Source ports towards one port of a node that has flows.");
        foreach (PortUse use in fullest)
            Sample(text, "galelb_source_ports", $"node=\"{Escape(use.Node.Name)}\"", use.Ports);
        Header(text, "galelb_source_ports_used", "gauge", "Source ports that open connections to the busiest port of a node use.");
        foreach (PortUse use in fullest)
            Sample(text, "galelb_source_ports_used", $"node=\"{Escape(use.Node.Name)}\"", use.Used);
    }

    /// <summary>
    /// Writes counters only for the first ranges, to limit the number of series. galelb_packets_total has the sum of all.
    /// </summary>
    private static void Blocks(StringBuilder text, ClusterState state, IDataPlane dataPlane)
    {
        Gauge(text, "galelb_blocks", "Blocked client ranges.", (ulong)state.Blocks.Count);
        (ClientPrefix Prefix, BlockCounter Dropped)[] blocks =
            [.. state.Blocks.Keys.Take(BlockSeriesMax).Select(prefix => (prefix, dataPlane.ReadBlock(prefix)))];
        Header(text, "galelb_block_packets_total", "counter", $"Packets dropped of a blocked range; of the first {BlockSeriesMax} ranges.");
        foreach ((ClientPrefix prefix, BlockCounter dropped) in blocks)
            Sample(text, "galelb_block_packets_total", $"cidr=\"{prefix}\"", dropped.Packets);
        Header(text, "galelb_block_bytes_total", "counter", $"Bytes dropped of a blocked range; of the first {BlockSeriesMax} ranges.");
        foreach ((ClientPrefix prefix, BlockCounter dropped) in blocks)
            Sample(text, "galelb_block_bytes_total", $"cidr=\"{prefix}\"", dropped.Bytes);
    }

    private static void PerNode(StringBuilder text, Counters counters, string name, string help, Func<TrafficCounter, ulong> value)
    {
        Header(text, name, "counter", help);
        foreach (NodeCounter node in counters.Nodes)
            Sample(text, name, $"node=\"{Escape(node.Name)}\"", value(node.Traffic));
    }

    private static void PerService(StringBuilder text, Counters counters, string name, string help, Func<ServiceCounter, ulong> value)
    {
        Header(text, name, "counter", help);
        foreach (IGrouping<string, ServiceCounter> service in counters.Services.GroupBy(s => s.Name, StringComparer.Ordinal))
            Sample(text, name, $"service=\"{Escape(service.Key)}\"", service.Aggregate(0UL, (sum, row) => sum + value(row)));
    }

    public static void Gauge<T>(StringBuilder text, string name, string help, T value)
        where T : IFormattable
    {
        Header(text, name, "gauge", help);
        Sample(text, name, null, value);
    }

    public static void Counter<T>(StringBuilder text, string name, string help, T value)
        where T : IFormattable
    {
        Header(text, name, "counter", help);
        Sample(text, name, null, value);
    }

    public static void Header(StringBuilder text, string name, string type, string help) =>
        text.Append("# HELP ").Append(name).Append(' ').Append(help).Append("\n# TYPE ").Append(name).Append(' ').Append(type).Append('\n');

    public static void Sample<T>(StringBuilder text, string name, string? labels, T value)
        where T : IFormattable
    {
        text.Append(name);
        if (labels is not null)
            text.Append('{').Append(labels).Append('}');
        text.Append(' ').Append(value.ToString(null, CultureInfo.InvariantCulture)).Append('\n');
    }

    public static string Escape(string label) =>
        label.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("\"", "\\\"", StringComparison.Ordinal)
            .Replace("\n", "\\n", StringComparison.Ordinal);
}
