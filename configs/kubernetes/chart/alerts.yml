# Prometheus alert rules for GaleLB. docs/operations/monitoring.md explains them.
#
#   prometheus.yml:
#     rule_files: [/usr/share/gale-lb/monitoring/alerts.yml]
#     scrape_configs:
#       - job_name: gale-lb
#         static_configs: [{ targets: ["10.0.0.1:5555", "10.0.0.2:5555", "10.0.0.3:5555"] }]
#
# The rules work with scrape and evaluation intervals of up to one minute, Prometheus' default. "for: 90s" ignores a single bad
# sample. With an interval of 15 s, "for: 30s" does that too.
#
# With several clusters, add a label for the cluster to the targets and to the aggregations here: sum by (cluster) (...), on (cluster).
groups:
  - name: gale-lb-findings
    rules:
      # galelb_node_findings names at most 20 nodes. In the next two rules, the findings that it does not cover raise an alert without
      # a node.
      - alert: GaleLbFinding
        # A replica that is cut off from a working cluster does not count.
        expr: |
          max by (code, service, subject, node) (
            (galelb_node_findings{severity="outage"}
              or (galelb_health_findings{severity="outage"} unless ignoring (replica)
                sum without (replica) (galelb_health_findings) == sum without (node) (galelb_node_findings)))
            unless on (instance) (galelb_raft_leader_contact == 0 and on () galelb_raft_is_leader == 1)) > 0
        for: 90s
        labels: { severity: critical }
        annotations:
          summary: >-
            Clients{{ with $labels.service }} of {{ . }}{{ end }} fail: {{ $labels.code }}
            {{- with $labels.node }}, node {{ . }}{{ end }}{{ with $labels.subject }}, {{ . }}{{ end }}
          description: "galectl health names the cause and the remedy."
      - alert: GaleLbRisk
        expr: |
          max by (code, service, subject, node) (
            galelb_node_findings{severity="risk"}
            or (galelb_health_findings{severity="risk"} unless ignoring (replica)
              sum without (replica) (galelb_health_findings) == sum without (node) (galelb_node_findings))) > 0
        for: 90s
        labels: { severity: warning }
        annotations:
          summary: >-
            GaleLB needs attention: {{ $labels.code }}{{ with $labels.service }}, service {{ . }}{{ end }}
            {{- with $labels.node }}, node {{ . }}{{ end }}{{ with $labels.subject }}, {{ . }}{{ end }}
          description: "galectl health names the cause and the remedy."
      - alert: GaleLbPreferredReplicaFails
        # If only a primary passes the checks of a section, leave that section out: {floating!="db"}.
        expr: max by (floating, address, replica) (galelb_floating_preferred_failing) == 1
        for: 90s
        labels: { severity: warning }
        annotations:
          summary: "The preferred replica {{ $labels.replica }} fails the checks of {{ $labels.floating }} ({{ $labels.address }})"
          description: "Repair its server. galectl addresses shows the holder, and what the check says."
      - alert: GaleLbAllDown
        expr: max(up{job="gale-lb"}) == 0
        for: 90s
        labels: { severity: critical }
        annotations:
          summary: "No replica serves metrics, so none can report an outage"
          description: "Check their machines, and gale-lb there."

  - name: gale-lb-replicas
    rules:
      - alert: GaleLbDown
        expr: up{job="gale-lb"} == 0
        for: 90s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} serves no metrics"
          description: "Check its machine and gale-lb there. The kernel of a running machine continues to forward."
      - alert: GaleLbNotReady
        expr: galelb_ready == 0
        for: 90s
        labels: { severity: warning }
        annotations:
          summary: "Send no clients to {{ $labels.instance }}"
          description: "GET /readyz on it says why."
      - alert: GaleLbRestarts
        expr: changes(process_start_time_seconds{job="gale-lb"}[15m]) > 2
        labels: { severity: warning }
        annotations:
          summary: "gale-lb on {{ $labels.instance }} restarts repeatedly"
          description: "Its log says why."
      - alert: GaleLbFileDescriptors
        expr: process_open_fds{job="gale-lb"} / process_max_fds{job="gale-lb"} > 0.8
        labels: { severity: warning }
        annotations:
          summary: "gale-lb on {{ $labels.instance }} has nearly used up its file descriptors"
          description: "Soon it cannot accept connections to its ports."
      - alert: GaleLbVersionsDiffer
        expr: count(count by (version, revision) (galelb_build_info)) > 1
        for: 1d
        labels: { severity: warning }
        annotations:
          summary: "Replicas run different versions"
          description: "Finish the upgrade."

  - name: gale-lb-cluster
    rules:
      - alert: GaleLbNoLeader
        expr: sum(galelb_raft_is_leader) != 1
        for: 90s
        labels: { severity: warning }
        annotations:
          summary: "The cluster has no quorum"
          description: "Start the replicas that are missing. galectl health says whether clients fail."
      - alert: GaleLbNoLeaderContact
        expr: galelb_raft_leader_contact == 0
        for: 90s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} hears no leader"
          description: "Check the private network."
      - alert: GaleLbLogIncomplete
        expr: galelb_raft_log_incomplete == 1
        for: 90s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has no vote after damage to its disk"
          description: "It votes again when the others have restored its log."
      - alert: GaleLbDiskFailed
        expr: galelb_raft_disk_failed == 1
        for: 90s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot write its log"
          description: "Free space on the disk of its data directory. galectl status says why the writes fail."
      - alert: GaleLbTablesDiffer
        expr: galelb_cluster_digests_agree == 0
        labels: { severity: warning }
        annotations:
          summary: "Replicas have different forwarding tables"
          description: "Run galectl backup on every replica. galectl health then shows which one to restart."
      - alert: GaleLbReplicaLags
        # Replicas are scraped at different times. The newest index is therefore one that every replica had time to reach.
        expr: max(galelb_raft_applied_index offset 90s) - min(galelb_raft_applied_index) > 100
        for: 90s
        labels: { severity: warning }
        annotations:
          summary: "A replica is more than {{ $value }} log entries behind"
          description: "galectl cluster shows which one. Check its disk and network."

  - name: gale-lb-forwarding
    rules:
      - alert: GaleLbServiceAddress
        expr: sum by (address) (galelb_service_address_held) != 1
        for: 90s
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} replicas use the service address {{ $labels.address }}"
          description: "One should. Without a quorum nobody does, or with without_quorum = \"keep\" perhaps several. See galectl addresses."
      - alert: GaleLbAddressConflict
        expr: max by (address) (galelb_service_address_conflict) == 1
        for: 90s
        labels: { severity: warning }
        annotations:
          summary: "Another machine answers for {{ $labels.address }}"
          description: "galectl status on its holder names that machine's MAC address. Does keepalived still run there?"
      - alert: GaleLbServicesUnreached
        expr: galelb_services_unreached > 0
        for: 90s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} reaches no node of {{ $value }} services"
          description: "galectl status names them. Check routes and firewalls between this replica and the nodes."
      - alert: GaleLbNotAttached
        expr: galelb_data_plane_attached == 0
        for: 90s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} forwards nothing"
          description: "Its packet programs are not attached. galectl status says why."
      - alert: GaleLbTableNotInKernel
        expr: galelb_table_in_kernel == 0
        for: 90s
        labels: { severity: warning }
        annotations:
          summary: "The kernel of {{ $labels.instance }} does not use the current table"
          description: "galectl status says why."
      - alert: GaleLbUnresolvedNodes
        expr: galelb_data_plane_unresolved_nodes > 0
        for: 90s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} finds no MAC address for {{ $value }} nodes"
          description: "galectl status names them. Check the private network."
      - alert: GaleLbNodeSourceFailing
        expr: max by (source) (galelb_node_source_failing) == 1
        for: 90s
        labels: { severity: warning }
        annotations:
          summary: "The nodes of {{ $labels.source }} may be out of date"
          description: "Its name in DNS or its file cannot be used. galectl status on the leader says why."
      - alert: GaleLbPoolRunsOut
        expr: min by (pool, family) (galelb_pool_addresses_free / galelb_pool_addresses) < 0.1
        for: 90s
        labels: { severity: warning }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the {{ $labels.family }} addresses of pool {{ $labels.pool }} are free"
          description: "galectl pools {{ $labels.pool }} shows who has them. Add addresses to [[pools]] in lb.toml."
      - alert: GaleLbNoNodes
        expr: rate(galelb_packets_total{reason="drop_no_nodes"}[5m]) > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} refuses clients, because a service has no routable node"
          description: "galectl services shows which one."
      - alert: GaleLbFlowTableFull
        expr: rate(galelb_packets_total{reason="drop_table_full"}[5m]) > 0
        labels: { severity: critical }
        annotations:
          summary: "The flow table of {{ $labels.instance }} is full"
          description: "Raise established_flows in lb.toml. Connections survive the restart."
      - alert: GaleLbNoPorts
        expr: rate(galelb_packets_total{reason="drop_ports"}[5m]) > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has no free source port towards a node"
          description: >-
            galectl status names the node, and galectl conntrack --top its clients. For more ports, set source_addresses in lb.toml or
            narrow net.ipv4.ip_local_port_range, and restart gale-lb.
      - alert: GaleLbSynFlood
        expr: rate(galelb_packets_total{reason="drop_handshakes"}[5m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} drops SYNs, because unfinished handshakes have its ports or slots"
          description: >-
            Clients connect when they repeat their SYN. galectl health names the service and the remedy, and
            galectl conntrack --top --state syn_received the senders.
      - alert: GaleLbFloodDefended
        expr: sum by (service) (rate(galelb_service_syn_cookies_sent_total[5m])) > 0
        labels: { severity: info }
        annotations:
          summary: "{{ $labels.service }} is flooded with SYNs, and its clients are served"
          description: "The replicas answer with SYN cookies, so a new connection needs one more round trip."
      - alert: GaleLbFlowTableFills
        expr: galelb_flows / galelb_flow_table_slots > 0.8
        for: 90s
        labels: { severity: warning }
        annotations:
          summary: "The flow table of {{ $labels.instance }} is {{ $value | humanizePercentage }} full"
          description: "galectl conntrack --top names the clients with most connections. If they are needed, raise established_flows."
      - alert: GaleLbPortsRunOut
        expr: galelb_source_ports_used / galelb_source_ports > 0.8
        for: 90s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its source ports towards {{ $labels.node }}"
          description: "galectl conntrack --top names the clients with most connections. If they are needed, add source_addresses."
      - alert: GaleLbRedirectErrors
        expr: rate(galelb_redirect_errors_total[5m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "The private interface of {{ $labels.instance }} does not send all frames"
          description: 'Its queues are full, or its driver cannot transmit in XDP. xdp_mode = "tc" avoids this.'
      - alert: GaleLbRecordsLost
        expr: rate(galelb_connection_records_lost_total[5m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "The connection log of {{ $labels.instance }} loses records"
          description: "galectl status says how many, and why."

  - name: gale-lb-nodes
    rules:
      - alert: GaleLbFewNodes
        # Half of the nodes that have not stopped in order. Set what your load needs.
        expr: >-
          max(galelb_nodes{state="routable"})
          < 0.5 * (max(sum without (state) (galelb_nodes)) - max(galelb_nodes_stopped))
        for: 90s
        labels: { severity: warning }
        annotations:
          summary: "Only {{ $value }} nodes take traffic"
          description: "galectl nodes shows the others and why they are out."
      - alert: GaleLbServiceOnBackup
        expr: max by (service) (galelb_service_on_backup) == 1
        for: 90s
        labels: { severity: warning }
        annotations:
          summary: "Backup nodes serve {{ $labels.service }}"
          description: "galectl nodes shows why the others are out."
      - alert: GaleLbSuspectNodes
        expr: max(galelb_nodes_suspect) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} nodes fell silent at once and keep their traffic"
          description: "Check the network between replicas and nodes first."

  - name: gale-lb-access
    rules:
      - alert: GaleLbRefusedCallers
        expr: rate(galelb_refused_callers_total[5m]) > 0
        labels: { severity: info }
        annotations:
          summary: "{{ $labels.instance }} rejects callers on its {{ $labels.port }} port: {{ $labels.reason }}"
          description: "Its log names them."
      - alert: GaleLbSlowWatchers
        expr: rate(galelb_api_watchers_dropped_total[5m]) > 0
        labels: { severity: info }
        annotations:
          summary: "A client that watches the API of {{ $labels.instance }} reads too slowly"
          description: "Its log names the client."
      - alert: GaleLbCertificateExpires
        expr: galelb_certificate_expiration_timestamp_seconds - time() < 14 * 86400
        labels: { severity: warning }
        annotations:
          summary: "The certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          description: "Replace the file. No restart is needed."
      - alert: GaleLbCertificateRejected
        expr: galelb_certificate_accepted == 0
        labels: { severity: warning }
        annotations:
          summary: "Others reject the certificate of {{ $labels.instance }}"
          description: "galectl status says why."
