# promtool test rules tests/alerts/alerts.test.yml
#
# Samples are a minute apart, as with Prometheus' default scrape_interval. The extra second keeps two samples out of [1m].
rule_files: [../../configs/monitoring/alerts.yml]
evaluation_interval: 15s
tests:
  - name: no alert fires in a healthy cluster
    interval: 61s
    input_series:
      - { series: 'up{job="gale-lb",instance="a"}', values: 1x40 }
      - { series: 'galelb_ready{instance="a"}', values: 1x40 }
      - { series: 'process_start_time_seconds{job="gale-lb",instance="a"}', values: 5x40 }
      - { series: 'process_open_fds{job="gale-lb",instance="a"}', values: 100x40 }
      - { series: 'process_max_fds{job="gale-lb",instance="a"}', values: 1024x40 }
      - { series: 'galelb_build_info{instance="a",version="1",revision="x"}', values: 1x40 }
      - { series: 'galelb_raft_is_leader{instance="a"}', values: 1x40 }
      - { series: 'galelb_raft_is_leader{instance="b"}', values: 0x40 }
      - { series: 'galelb_raft_leader_contact{instance="a"}', values: 1x40 }
      - { series: 'galelb_raft_log_incomplete{instance="a"}', values: 0x40 }
      - { series: 'galelb_cluster_digests_agree{instance="a"}', values: 1x40 }
      - { series: 'galelb_raft_disk_failed{instance="a"}', values: 0x40 }
      - { series: 'galelb_services_unreached{instance="a"}', values: 0x40 }
      - { series: 'galelb_service_address_conflict{instance="a",address="203.0.113.10"}', values: 0x40 }
      - { series: 'galelb_raft_applied_index{instance="a"}', values: 500+1x40 }
      - { series: 'galelb_raft_applied_index{instance="b"}', values: 490+1x40 }
      - { series: 'galelb_data_plane_attached{instance="a"}', values: 1x40 }
      - { series: 'galelb_table_in_kernel{instance="a"}', values: 1x40 }
      - { series: 'galelb_data_plane_unresolved_nodes{instance="a"}', values: 0x40 }
      - { series: 'galelb_node_source_failing{instance="a",source="db"}', values: 0x40 }
      - { series: 'galelb_pool_addresses{instance="a",pool="public",family="ipv4"}', values: 40x40 }
      - { series: 'galelb_pool_addresses_free{instance="a",pool="public",family="ipv4"}', values: 4x40 }
      - { series: 'galelb_pool_addresses{instance="a",pool="removed",family="ipv4"}', values: 0x40 }
      - { series: 'galelb_pool_addresses_free{instance="a",pool="removed",family="ipv4"}', values: 0x40 }
      - { series: 'galelb_packets_total{instance="a",reason="drop_no_nodes"}', values: 7x40 }
      - { series: 'galelb_packets_total{instance="a",reason="forwarded_l4"}', values: 0+100x40 }
      - { series: 'galelb_flows{instance="a"}', values: 790000x40 }
      - { series: 'galelb_flow_table_slots{instance="a"}', values: 1000000x40 }
      - { series: 'galelb_source_ports_used{instance="a",node="web-1"}', values: 18900x40 }
      - { series: 'galelb_source_ports{instance="a",node="web-1"}', values: 23677x40 }
      - { series: 'galelb_redirect_errors_total{instance="a"}', values: 3x40 }
      - { series: 'galelb_connection_records_lost_total{instance="a",reason="output"}', values: 3x40 }
      - { series: 'galelb_nodes{instance="a",state="routable"}', values: 3x40 }
      - { series: 'galelb_nodes{instance="a",state="down"}', values: 9x40 }
      - { series: 'galelb_nodes_stopped{instance="a"}', values: 8x40 }
      - { series: 'galelb_nodes_suspect{instance="a"}', values: 0x40 }
      - { series: 'galelb_service_on_backup{instance="a",service="web"}', values: 0x40 }
      - { series: 'galelb_refused_callers_total{instance="a",port="api",reason="token"}', values: 2x40 }
      - { series: 'galelb_api_watchers_dropped_total{instance="a"}', values: 0x40 }
      - { series: 'galelb_health_findings{instance="a",severity="note",code="service_empty"}', values: 1x40 }
      - { series: 'galelb_certificate_expiration_timestamp_seconds{instance="a"}', values: 9000000x40 }
      - { series: 'galelb_certificate_accepted{instance="a"}', values: 1x40 }
      - { series: 'galelb_service_address_held{instance="a",address="203.0.113.10"}', values: 1x40 }
      - { series: 'galelb_service_address_held{instance="b",address="203.0.113.10"}', values: 0x40 }
    promql_expr_test:
      - { expr: ALERTS, eval_time: 30m, exp_samples: [] }

  - name: no alert fires for one bad sample, or because replicas are scraped at different times
    interval: 20s # a is scraped at the first of three steps, b at the last
    input_series:
      - { series: 'galelb_raft_applied_index{instance="a"}', values: "0 _ _ 3000 _ _ 6000 _ _ 9000 _ _ 12000 _ _ 15000 _ _ 18000 _ _ 21000 _ _" }
      - { series: 'galelb_raft_applied_index{instance="b"}', values: "_ _ 2000 _ _ 5000 _ _ 8000 _ _ 11000 _ _ 14000 _ _ 17000 _ _ 20000 _ _ 23000" }
      - { series: 'galelb_raft_is_leader{instance="a"}', values: "1 _ _ 1 _ _ 1 _ _ 0 _ _ 0 _ _ 0 _ _ 0 _ _ 0 _ _" }
      - { series: 'galelb_raft_is_leader{instance="b"}', values: "_ _ 0 _ _ 0 _ _ 0 _ _ 1 _ _ 1 _ _ 1 _ _ 1 _ _ 1" }
      - { series: 'galelb_service_address_held{instance="a",address="203.0.113.10"}', values: "1 _ _ 1 _ _ 1 _ _ 0 _ _ 0 _ _ 0 _ _ 0 _ _ 0 _ _" }
      - { series: 'galelb_service_address_held{instance="b",address="203.0.113.10"}', values: "_ _ 0 _ _ 0 _ _ 0 _ _ 1 _ _ 1 _ _ 1 _ _ 1 _ _ 1" }
      - { series: 'up{job="gale-lb",instance="a"}', values: "1 _ _ 1 _ _ 1 _ _ 0 _ _ 1 _ _ 1 _ _ 1 _ _ 1 _ _" }
      - { series: 'galelb_ready{instance="a"}', values: "1 _ _ 1 _ _ 1 _ _ 0 _ _ 1 _ _ 1 _ _ 1 _ _ 1 _ _" }
      - { series: 'galelb_raft_leader_contact{instance="a"}', values: "1 _ _ 1 _ _ 1 _ _ 0 _ _ 1 _ _ 1 _ _ 1 _ _ 1 _ _" }
      - { series: 'galelb_data_plane_attached{instance="a"}', values: "1 _ _ 1 _ _ 1 _ _ 0 _ _ 1 _ _ 1 _ _ 1 _ _ 1 _ _" }
      - { series: 'galelb_table_in_kernel{instance="a"}', values: "1 _ _ 1 _ _ 1 _ _ 0 _ _ 1 _ _ 1 _ _ 1 _ _ 1 _ _" }
      - { series: 'galelb_raft_disk_failed{instance="a"}', values: "0 _ _ 0 _ _ 0 _ _ 1 _ _ 0 _ _ 0 _ _ 0 _ _ 0 _ _" }
      - { series: 'galelb_health_findings{instance="a",severity="outage",code="node_silent",service="web",replica="a"}', values: "_x9 1 _ _ stale" }
      - { series: 'galelb_services_unreached{instance="a"}', values: "0 _ _ 0 _ _ 0 _ _ 1 _ _ 0 _ _ 0 _ _ 0 _ _ 0 _ _" }
      - { series: 'galelb_service_address_conflict{instance="a",address="203.0.113.10"}', values: "0 _ _ 0 _ _ 0 _ _ 1 _ _ 0 _ _ 0 _ _ 0 _ _ 0 _ _" }
      - { series: 'galelb_raft_log_incomplete{instance="a"}', values: "0 _ _ 0 _ _ 0 _ _ 1 _ _ 0 _ _ 0 _ _ 0 _ _ 0 _ _" }
      - { series: 'galelb_data_plane_unresolved_nodes{instance="a"}', values: "0 _ _ 0 _ _ 0 _ _ 1 _ _ 0 _ _ 0 _ _ 0 _ _ 0 _ _" }
      - { series: 'galelb_node_source_failing{instance="a",source="db"}', values: "0 _ _ 0 _ _ 0 _ _ 1 _ _ 0 _ _ 0 _ _ 0 _ _ 0 _ _" }
      - { series: 'galelb_nodes{instance="a",state="routable"}', values: "1 _ _ 1 _ _ 1 _ _ 0 _ _ 1 _ _ 1 _ _ 1 _ _ 1 _ _" }
      - { series: 'galelb_nodes{instance="a",state="down"}', values: "0 _ _ 0 _ _ 0 _ _ 1 _ _ 0 _ _ 0 _ _ 0 _ _ 0 _ _" }
      - { series: 'galelb_nodes_stopped{instance="a"}', values: 0x40 }
    promql_expr_test:
      - { expr: 'count_over_time(ALERTS{alertstate="firing"}[8m])', eval_time: 8m, exp_samples: [] }

  - name: each alert fires for its cause
    interval: 61s
    input_series:
      - { series: 'up{job="gale-lb",instance="a"}', values: 0x40 }
      - { series: 'galelb_ready{instance="a"}', values: 0x40 }
      - { series: 'process_start_time_seconds{job="gale-lb",instance="a"}', values: 0+1x40 }
      - { series: 'process_open_fds{job="gale-lb",instance="a"}', values: 1000x40 }
      - { series: 'process_max_fds{job="gale-lb",instance="a"}', values: 1024x40 }
      - { series: 'galelb_raft_is_leader{instance="a"}', values: 0x40 }
      - { series: 'galelb_raft_leader_contact{instance="a"}', values: 0x40 }
      - { series: 'galelb_raft_log_incomplete{instance="a"}', values: 1x40 }
      - { series: 'galelb_cluster_digests_agree{instance="a"}', values: 0x40 }
      - { series: 'galelb_raft_disk_failed{instance="a"}', values: 1x40 }
      - { series: 'galelb_services_unreached{instance="a"}', values: 2x40 }
      - { series: 'galelb_health_findings{instance="a",severity="outage",code="node_silent",service="web",replica="a"}', values: 1x40 }
      - { series: 'galelb_health_findings{instance="b",severity="outage",code="node_silent",service="web",replica="a"}', values: 1x40 }
      - { series: 'galelb_service_address_conflict{instance="a",address="203.0.113.10"}', values: 1x40 }
      - { series: 'galelb_raft_applied_index{instance="a"}', values: 500x40 }
      - { series: 'galelb_raft_applied_index{instance="b"}', values: 300x40 }
      - { series: 'galelb_data_plane_attached{instance="a"}', values: 0x40 }
      - { series: 'galelb_table_in_kernel{instance="a"}', values: 0x40 }
      - { series: 'galelb_data_plane_unresolved_nodes{instance="a"}', values: 1x40 }
      - { series: 'galelb_node_source_failing{instance="a",source="db"}', values: 1x40 }
      - { series: 'galelb_pool_addresses{instance="a",pool="public",family="ipv4"}', values: 40x40 }
      - { series: 'galelb_pool_addresses_free{instance="a",pool="public",family="ipv4"}', values: 3x40 }
      - { series: 'galelb_packets_total{instance="a",reason="drop_no_nodes"}', values: 0+1x40 }
      - { series: 'galelb_packets_total{instance="a",reason="drop_table_full"}', values: 0+1x40 }
      - { series: 'galelb_packets_total{instance="a",reason="drop_ports"}', values: 0+1x40 }
      - { series: 'galelb_packets_total{instance="a",reason="drop_handshakes"}', values: 0+1x40 }
      - { series: 'galelb_service_syn_cookies_sent_total{instance="a",service="web"}', values: 0+1x40 }
      - { series: 'galelb_service_syn_cookies_sent_total{instance="a",service="calm"}', values: 7x40 }
      - { series: 'galelb_flows{instance="a"}', values: 6600x40 }
      - { series: 'galelb_flow_table_slots{instance="a"}', values: 8192x40 }
      - { series: 'galelb_source_ports_used{instance="a",node="web-1"}', values: 19000x40 }
      - { series: 'galelb_source_ports{instance="a",node="web-1"}', values: 23677x40 }
      - { series: 'galelb_source_ports_used{instance="a",node="web-2"}', values: 19000x40 }
      - { series: 'galelb_source_ports{instance="a",node="web-2"}', values: 64512x40 }
      - { series: 'galelb_redirect_errors_total{instance="a"}', values: 0+1x40 }
      - { series: 'galelb_connection_records_lost_total{instance="a",reason="output"}', values: 0+1x40 }
      - { series: 'galelb_nodes{instance="a",state="routable"}', values: 1x40 }
      - { series: 'galelb_nodes{instance="a",state="down"}', values: 3x40 }
      - { series: 'galelb_nodes_stopped{instance="a"}', values: 0x40 }
      - { series: 'galelb_nodes_suspect{instance="a"}', values: 2x40 }
      - { series: 'galelb_service_on_backup{instance="a",service="web"}', values: 1x40 }
      - { series: 'galelb_refused_callers_total{instance="a",port="api",reason="token"}', values: 0+1x40 }
      - { series: 'galelb_api_watchers_dropped_total{instance="a"}', values: 0+1x40 }
      - { series: 'galelb_health_findings{instance="a",severity="risk",code="overloaded"}', values: 3x40 }
      - { series: 'galelb_certificate_expiration_timestamp_seconds{instance="a"}', values: 100000x40 }
      - { series: 'galelb_certificate_accepted{instance="a"}', values: 0x40 }
      - { series: 'galelb_service_address_held{instance="a",address="203.0.113.10"}', values: 0x40 }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="GaleLbAddressConflict"}', value: 1 }
          - { labels: '{alertname="GaleLbCertificateExpires"}', value: 1 }
          - { labels: '{alertname="GaleLbCertificateRejected"}', value: 1 }
          - { labels: '{alertname="GaleLbDiskFailed"}', value: 1 }
          - { labels: '{alertname="GaleLbDown"}', value: 1 }
          - { labels: '{alertname="GaleLbFewNodes"}', value: 1 }
          - { labels: '{alertname="GaleLbFileDescriptors"}', value: 1 }
          - { labels: '{alertname="GaleLbFinding"}', value: 1 }
          - { labels: '{alertname="GaleLbFloodDefended"}', value: 1 }
          - { labels: '{alertname="GaleLbFlowTableFills"}', value: 1 }
          - { labels: '{alertname="GaleLbFlowTableFull"}', value: 1 }
          - { labels: '{alertname="GaleLbLogIncomplete"}', value: 1 }
          - { labels: '{alertname="GaleLbNoLeader"}', value: 1 }
          - { labels: '{alertname="GaleLbNoLeaderContact"}', value: 1 }
          - { labels: '{alertname="GaleLbNoNodes"}', value: 1 }
          - { labels: '{alertname="GaleLbNoPorts"}', value: 1 }
          - { labels: '{alertname="GaleLbNodeSourceFailing"}', value: 1 }
          - { labels: '{alertname="GaleLbNotAttached"}', value: 1 }
          - { labels: '{alertname="GaleLbNotReady"}', value: 1 }
          - { labels: '{alertname="GaleLbPoolRunsOut"}', value: 1 }
          - { labels: '{alertname="GaleLbPortsRunOut"}', value: 1 }
          - { labels: '{alertname="GaleLbRecordsLost"}', value: 1 }
          - { labels: '{alertname="GaleLbRedirectErrors"}', value: 1 }
          - { labels: '{alertname="GaleLbRefusedCallers"}', value: 1 }
          - { labels: '{alertname="GaleLbReplicaLags"}', value: 1 }
          - { labels: '{alertname="GaleLbRestarts"}', value: 1 }
          - { labels: '{alertname="GaleLbServiceAddress"}', value: 1 }
          - { labels: '{alertname="GaleLbServiceOnBackup"}', value: 1 }
          - { labels: '{alertname="GaleLbServicesUnreached"}', value: 1 }
          - { labels: '{alertname="GaleLbSlowWatchers"}', value: 1 }
          - { labels: '{alertname="GaleLbRisk"}', value: 1 }
          - { labels: '{alertname="GaleLbAllDown"}', value: 1 }
          - { labels: '{alertname="GaleLbSuspectNodes"}', value: 1 }
          - { labels: '{alertname="GaleLbSynFlood"}', value: 1 }
          - { labels: '{alertname="GaleLbTableNotInKernel"}', value: 1 }
          - { labels: '{alertname="GaleLbTablesDiffer"}', value: 1 }
          - { labels: '{alertname="GaleLbUnresolvedNodes"}', value: 1 }

  - name: only an outage is critical, and a replica without a leader counts only while there is none
    interval: 61s
    input_series:
      - { series: 'galelb_raft_is_leader{instance="a"}', values: 1x10 0x10 }
      - { series: 'galelb_raft_leader_contact{instance="b"}', values: 0x20 }
      - { series: 'galelb_health_findings{instance="a",severity="risk",code="source_blocked"}', values: 1x20 }
      - { series: 'galelb_node_findings{instance="b",severity="outage",code="node_silent",node="n"}', values: 1x10 stale }
      - { series: 'galelb_health_findings{instance="b",severity="outage",code="address_unserved"}', values: 1x20 }
    promql_expr_test:
      - { expr: 'ALERTS{severity="critical"}', eval_time: 9m, exp_samples: [] }
      - expr: count by (code) (ALERTS{severity="critical",alertstate="firing"})
        eval_time: 19m
        exp_samples: [{ labels: '{code="address_unserved"}', value: 1 }]

  - name: alerts name their node, service or address
    interval: 61s
    input_series:
      - { series: 'galelb_node_findings{instance="a",severity="risk",code="node_failed",node="web-1"}', values: 1x5 }
      - { series: 'galelb_node_findings{instance="a",severity="outage",code="node_silent",service="web",node="web-2"}', values: 2x5 }
      - { series: 'galelb_health_findings{instance="a",severity="risk",code="node_failed"}', values: 1x5 }
      - { series: 'galelb_health_findings{instance="a",severity="outage",code="node_silent",service="web",replica="a"}', values: 1x5 }
      - { series: 'galelb_health_findings{instance="a",severity="outage",code="node_silent",service="web",replica="b"}', values: 1x5 }
      - { series: 'galelb_health_findings{instance="a",severity="outage",code="address_unserved",subject="192.0.2.9"}', values: 1x5 }
    alert_rule_test:
      - alertname: GaleLbRisk
        eval_time: 4m
        exp_alerts:
          - exp_labels: { severity: warning, code: node_failed, node: web-1 }
            exp_annotations:
              summary: "GaleLB needs attention: node_failed, node web-1"
              description: galectl health names the cause and the remedy.
      - alertname: GaleLbFinding
        eval_time: 4m
        exp_alerts:
          - exp_labels: { severity: critical, code: node_silent, service: web, node: web-2 }
            exp_annotations:
              summary: "Clients of web fail: node_silent, node web-2"
              description: galectl health names the cause and the remedy.
          - exp_labels: { severity: critical, code: address_unserved, subject: 192.0.2.9 }
            exp_annotations:
              summary: "Clients fail: address_unserved, 192.0.2.9"
              description: galectl health names the cause and the remedy.

  - name: nodes beyond the limit of series share an alert
    interval: 61s
    input_series:
      - { series: 'galelb_node_findings{instance="a",severity="risk",code="node_failed",node="web-1"}', values: 1x5 }
      - { series: 'galelb_node_findings{instance="a",severity="outage",code="node_silent",service="web",node="web-2"}', values: 2x5 }
      - { series: 'galelb_health_findings{instance="a",severity="risk",code="node_failed"}', values: 50x5 }
      - { series: 'galelb_health_findings{instance="a",severity="outage",code="node_silent",service="web",replica="a"}', values: 50x5 }
    alert_rule_test:
      - alertname: GaleLbRisk
        eval_time: 4m
        exp_alerts:
          - exp_labels: { severity: warning, code: node_failed, node: web-1 }
            exp_annotations:
              summary: "GaleLB needs attention: node_failed, node web-1"
              description: galectl health names the cause and the remedy.
          - exp_labels: { severity: warning, code: node_failed }
            exp_annotations:
              summary: "GaleLB needs attention: node_failed"
              description: galectl health names the cause and the remedy.
      - alertname: GaleLbFinding
        eval_time: 4m
        exp_alerts:
          - exp_labels: { severity: critical, code: node_silent, service: web, node: web-2 }
            exp_annotations:
              summary: "Clients of web fail: node_silent, node web-2"
              description: galectl health names the cause and the remedy.
          - exp_labels: { severity: critical, code: node_silent, service: web }
            exp_annotations:
              summary: "Clients of web fail: node_silent"
              description: galectl health names the cause and the remedy.

  - name: a replica of 0.3.0 raises alerts without a node
    interval: 61s
    input_series:
      - { series: 'galelb_health_findings{instance="a",severity="risk",code="node_failed"}', values: 1x5 }
      - { series: 'galelb_health_findings{instance="a",severity="outage",code="node_silent",service="web",replica="a"}', values: 1x5 }
    alert_rule_test:
      - alertname: GaleLbRisk
        eval_time: 4m
        exp_alerts:
          - exp_labels: { severity: warning, code: node_failed }
            exp_annotations:
              summary: "GaleLB needs attention: node_failed"
              description: galectl health names the cause and the remedy.
      - alertname: GaleLbFinding
        eval_time: 4m
        exp_alerts:
          - exp_labels: { severity: critical, code: node_silent, service: web }
            exp_annotations:
              summary: "Clients of web fail: node_silent"
              description: galectl health names the cause and the remedy.

  - name: a preferred replica fails its checks
    interval: 61s
    input_series:
      - { series: 'galelb_floating_preferred_failing{instance="a",floating="front",address="192.0.2.9",replica="10.0.0.1"}', values: 1x5 }
      - { series: 'galelb_floating_preferred_failing{instance="b",floating="front",address="192.0.2.9",replica="10.0.0.1"}', values: 1x5 }
      - { series: 'galelb_floating_preferred_failing{instance="a",floating="front",address="192.0.2.9",replica="10.0.0.2"}', values: 0x5 }
    alert_rule_test:
      - alertname: GaleLbPreferredReplicaFails
        eval_time: 4m
        exp_alerts:
          - exp_labels: { severity: warning, floating: front, address: 192.0.2.9, replica: 10.0.0.1 }
            exp_annotations:
              summary: "The preferred replica 10.0.0.1 fails the checks of front (192.0.2.9)"
              description: Repair its server. galectl addresses shows the holder, and what the check says.
