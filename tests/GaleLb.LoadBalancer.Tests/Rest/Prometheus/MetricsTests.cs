using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Text.RegularExpressions;
using GaleLb.DataPlane;
using GaleLb.DataPlane.Tracing;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Findings;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.Security;
using GaleLb.State;
using GaleLb.State.Addresses;
using GaleLb.State.Blocks;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Pools;

namespace GaleLb.LoadBalancer.Tests.Rest.Prometheus;

/// <summary>Tests GET /metrics with the format that Prometheus expects.</summary>
public sealed partial class MetricsTests : IAsyncLifetime
{
    private static readonly string Release = GaleLb.Platform.ProgramInfo.Of(typeof(GaleLb.LoadBalancer.Local.ReplicaIdentity)).Release;

    /// <summary>
    /// Names, types and labels that dashboards and alerts may depend on. Metrics may be added here, but never changed or removed.
    /// </summary>
    internal static readonly string[] Promised =
    [
        "galelb_ready gauge", "galelb_raft_term gauge", "galelb_raft_is_leader gauge", "galelb_raft_leader_contact gauge",
        "galelb_raft_log_incomplete gauge", "galelb_raft_commit_index gauge", "galelb_raft_applied_index gauge",
        "galelb_raft_members gauge", "galelb_cluster_digests_agree gauge", "galelb_nodes gauge state", "galelb_nodes_suspect gauge",
        "galelb_table_applied_index gauge", "galelb_table_in_kernel gauge", "galelb_data_plane_attached gauge",
        "galelb_interface_up gauge interface,side", "galelb_connection_records_total counter", "galelb_connection_records_waiting gauge",
        "galelb_connection_records_lost_total counter reason",
        "galelb_data_plane_unresolved_nodes gauge", "galelb_api_watchers gauge", "galelb_api_watchers_dropped_total counter",
        "galelb_work_delay_seconds gauge work", "galelb_work_late_seconds_total counter work",
        "galelb_refused_callers_total counter port,reason", "galelb_packets_total counter reason",
        "galelb_packet_bytes_total counter reason", "galelb_redirect_errors_total counter", "galelb_node_connections_total counter node",
        "galelb_node_open_connections gauge node", "galelb_node_received_bytes_total counter node",
        "galelb_node_sent_bytes_total counter node", "galelb_service_connections_total counter service",
        "galelb_service_on_backup gauge service", "galelb_service_refused_total counter service", "galelb_flows gauge",
        "galelb_flows_half_open gauge", "galelb_flows_expired_total counter", "galelb_blocks gauge",
        "galelb_block_packets_total counter cidr", "galelb_block_bytes_total counter cidr",
        "galelb_service_syn_cookies_sent_total counter service", "galelb_service_syn_cookies_accepted_total counter service",
        "galelb_service_address_held gauge address", "galelb_service_address_conflict gauge address",
        "galelb_node_source_failing gauge source", "galelb_pool_addresses gauge pool,family",
        "galelb_pool_addresses_assigned gauge pool,family", "galelb_pool_addresses_free gauge pool,family",
        "galelb_nodes_failing gauge", "galelb_nodes_stopped gauge", "galelb_flow_table_slots gauge", "galelb_source_ports gauge node",
        "galelb_source_ports_used gauge node", "galelb_raft_disk_failed gauge", "galelb_services_unreached gauge",
        "galelb_node_state gauge node,state", "galelb_node_states_omitted gauge", "galelb_service_nodes gauge service",
        "galelb_service_routable_nodes gauge service",
        "galelb_health_findings gauge severity,code,service,subject,replica",
        "galelb_node_findings gauge severity,code,service,subject,node", "galelb_floating_preferred_failing gauge floating,address,replica",
        "galelb_findings gauge code,service,node,replica", "galelb_handshakes_total counter service,address,node,step",
        "galelb_certificate_expiration_timestamp_seconds gauge", "galelb_certificate_accepted gauge",
        "galelb_build_info gauge version,revision", "process_cpu_seconds_total counter", "process_resident_memory_bytes gauge",
        "process_virtual_memory_bytes gauge", "process_open_fds gauge", "process_max_fds gauge", "process_start_time_seconds gauge",
        "dotnet_gc_collections_total counter gc_heap_generation", "dotnet_gc_pause_time_seconds_total counter",
        "dotnet_gc_heap_total_allocated_bytes_total counter", "dotnet_gc_last_collection_memory_committed_size_bytes gauge",
        "dotnet_gc_last_collection_heap_size_bytes gauge gc_heap_generation",
    ];

    private static readonly string Reference = Path.Combine(Architecture.Tests.Repository.Root, "docs", "reference", "metrics.md");

    private ApiHarness _api = null!;

    public async Task InitializeAsync()
    {
        _api = (await ApiHarness.StartAsync()).WithRoutable(2);
        _api.Replica.Apply(new BlockClients(new ClientPrefix(IPAddress.Parse("203.0.113.0"), 24), null, "")).IsOk.Should().BeTrue();
        _api.Replica.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        const string Vip = """{"name":"vip","port":443,"addresses":["192.0.2.1"],"nodes":["*"],"backup_nodes":["page"]}""";
        (await _api.SendAsync("POST", "services", Vip)).Being(200);
        (await _api.SendAsync("PUT", "nodes/db-1", """{"address":"10.98.2.21","max_connections":500}""")).Being(200);
        _api.Replica.Apply(
            new AssignAddress(IPAddress.Parse("192.0.2.1"), LogIndex.Zero, SoleReplica.Id, AssignmentReason.First, new Term(1))).IsOk
                .Should().BeTrue();
        _api.Replica.Apply(new StageSettings(_api.State.Baseline with
        {
            Sources = [new("db", "/nonexistent", [], 0, 100, [])],
            Floating = [new("front", [IPAddress.Parse("198.51.100.9")]) { Prefer = [IPAddress.Parse("10.98.2.1")] }],
            Pools = [new("public", [AddressRange.Parse("192.0.2.0/24"), AddressRange.Parse("2001:db8::/32")])],
        }));
        _api.Replica.Apply(new SwitchSettings(_api.State.Staged!.Index)).IsOk.Should().BeTrue();
        await _api.Sources.RunOnceAsync(CancellationToken.None);
        await _api.Sources.RoundOf("db");
        _api.Open(("default", "node-1", 5));
        _api.Findings = _api.Findings with
        {
            Visible = [.. Enumerable.Range(1, 2).Select(
                n => new VisibleFinding(new("source_blocked", "vip", "db-1", $"::{n}", "a"), "", Severity.Outage, IsBeyondChecks: true))],
        };
        _api.Capacity.Measure(_api.DataPlane.ReadCounters() with { Sweeper = new SweeperCounters { Flows = 5 } });
        _api.Certificate = new CertificateHealth(DateTimeOffset.UnixEpoch, IsAccepted: true, []);
    }

    public async Task DisposeAsync() => await _api.DisposeAsync();

    [Fact]
    public async Task Metrics_HaveTheNamesTypesAndLabelsThatUsersKnow()
    {
        Family[] families = Parse(await _api.GetMetricsAsync());

        families.Select(family => $"{family.Name} {family.Type} {family.Samples[0].LabelNames}".TrimEnd())
            .Should().BeEquivalentTo(Promised);
    }

    [Fact]
    public async Task Metrics_KeepPrometheusConventions()
    {
        foreach (Family family in Parse(await _api.GetMetricsAsync()))
        {
            family.Name.EndsWith("_total", StringComparison.Ordinal).Should().Be(family.Type == "counter", family.Name);
            family.Samples.Should().OnlyHaveUniqueItems(sample => sample.Labels, family.Name)
                .And.OnlyContain(
                    sample => sample.Name == family.Name && sample.LabelNames == family.Samples[0].LabelNames
                    && double.IsFinite(sample.Value));
        }
    }

    [Fact]
    public async Task Metrics_DescribeThisProcess()
    {
        GC.Collect();
        Dictionary<string, double> values = Parse(await _api.GetMetricsAsync()).SelectMany(family => family.Samples)
            .ToDictionary(sample => sample.Name + sample.Labels, sample => sample.Value);

        using Process process = Process.GetCurrentProcess();
        DateTimeOffset.FromUnixTimeMilliseconds((long)(values["process_start_time_seconds"] * 1000)).Should()
            .BeCloseTo(new DateTimeOffset(process.StartTime), TimeSpan.FromSeconds(1));
        values["process_cpu_seconds_total"].Should().BePositive().And.BeLessThanOrEqualTo(process.TotalProcessorTime.TotalSeconds);
        values["process_resident_memory_bytes"].Should().BeGreaterThan(10_000_000).And.BeLessThan(values["process_virtual_memory_bytes"]);
        values["process_open_fds"].Should().BeGreaterThan(3).And.BeLessThan(values["process_max_fds"]);
        values["dotnet_gc_collections_total{gc_heap_generation=\"gen2\"}"].Should().BePositive();
        values["dotnet_gc_heap_total_allocated_bytes_total"].Should().BePositive();
        values.Should().ContainSingle(
            value => value.Key.StartsWith($"galelb_build_info{{version=\"{Release}\",revision=\"") && value.Value == 1);
    }

    [Fact]
    public async Task Reference_AsCommitted_HasAllMetrics()
    {
        string written = await File.ReadAllTextAsync(Reference);
        IEnumerable<string> rows = Parse(await _api.GetMetricsAsync()).OrderBy(family => family.Name, StringComparer.Ordinal).Select(
            family => $"| `{family.Name}` | {family.Type} | {family.Samples[0].LabelNames.Replace(",", ", ")} | {family.Help} |\n");
        string expected = $"{written[..written.IndexOf("-->", StringComparison.Ordinal)]}-->\n\n"
            + $"| metric | type | labels | meaning |\n|---|---|---|---|\n{string.Concat(rows)}";
        if (!string.IsNullOrEmpty(Environment.GetEnvironmentVariable("GALELB_WRITE_DOCS")))
            await File.WriteAllTextAsync(Reference, written = expected);

        written.Should().Be(expected, "GALELB_WRITE_DOCS=1 ./build.sh test LoadBalancer --filter MetricsTests writes it");
    }

    [Fact]
    public void Reference_AsCommitted_HasAllReasonsOfPackets() =>
        File.ReadLines(Reference).TakeWhile(line => line != "## All metrics")
            .Where(line => line.StartsWith("| `", StringComparison.Ordinal)).Select(line => line.Split('`')[1])
            .Should().BeEquivalentTo(PacketFilter.AllReasons, "docs/reference/metrics.md has a row for each");

    [Fact]
    public async Task Metrics_OfAHealthyLeader_RaiseNoAlert() => (await _api.GetMetricsAsync()).Split('\n').Should().Contain(
        ["galelb_raft_is_leader 1", "galelb_cluster_digests_agree 1", "galelb_table_in_kernel 1", "galelb_certificate_accepted 1"]);

    [Fact]
    public async Task Metrics_OfAWitness_DoNotMissThePacketPrograms()
    {
        await using ApiHarness witness = await ApiHarness.StartAsync(new ReplicaSetup(IsWitness: true));

        (await witness.GetMetricsAsync()).Should().NotContain("galelb_data_plane_attached");
    }

    /// <summary>Parses the text format, version 0.0.4, strictly: HELP, TYPE, then all samples of that metric.</summary>
    private static Family[] Parse(string text)
    {
        text.Should().EndWith("\n");
        List<Family> families = [];
        foreach (string line in text.TrimEnd('\n').Replace("\n# TYPE", " # TYPE", StringComparison.Ordinal).Split('\n'))
        {
            if (HeaderLine().Match(line) is { Success: true } header)
            {
                families.Add(new Family(header.Groups["name"].Value, header.Groups["type"].Value, header.Groups["help"].Value));
            }
            else if (SampleLine().Match(line) is { Success: true } sample)
            {
                families[^1].Samples.Add(new Sample(
                    sample.Groups["name"].Value, sample.Groups["labels"].Value,
                    double.Parse(sample.Groups["value"].Value, CultureInfo.InvariantCulture)));
            }
            else
            {
                line.Should().Be("a line of the format");
            }
        }
        families.Should().OnlyHaveUniqueItems(family => family.Name);
        return [.. families];
    }

    [GeneratedRegex(
        @"^# HELP (?<name>[a-z_]+) (?<help>.+) # TYPE \k<name> (?<type>counter|gauge)$", RegexOptions.ExplicitCapture, Timeout.Infinite)]
    private static partial Regex HeaderLine();

    [GeneratedRegex(
        """^(?<name>[a-z_]+)(?<labels>(\{([a-z_]+="([^"\\]|\\.)*",?)+\})?) (?<value>\S+)$""", RegexOptions.ExplicitCapture,
        Timeout.Infinite)]
    private static partial Regex SampleLine();

    [GeneratedRegex("""[a-z_]+(?==")""", RegexOptions.None, Timeout.Infinite)]
    private static partial Regex LabelName();

    private sealed record Family(string Name, string Type, string Help)
    {
        public List<Sample> Samples { get; } = [];
    }

    private sealed record Sample(string Name, string Labels, double Value)
    {
        public string LabelNames => string.Join(',', LabelName().Matches(Labels).Select(match => match.Value));
    }
}
