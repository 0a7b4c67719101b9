---
# The replicas' settings; what they share with nodes is in roles/common/defaults. An inventory, its group_vars
# and -e override these defaults. Keys and values go into lb.toml as they are; docs/reference/configuration.md explains them.

# The services: a list of tables as under [[services]], such as [{name: web, addresses: [192.168.1.50], port: 80}].
gale_services: []
# While that list is empty, there is one service "default" on this port.
gale_clients_port: 8080

# A list of tables as under [[floating]], such as [{name: front, addresses: [192.168.1.60], unit: nginx}]. It needs {failover: arp} in
# gale_public. With floating addresses, but no nodes, pools or service addresses, there is no service "default".
gale_floating: []

# With failover, set gale_source_addresses in the inventory for each host: a list of unused addresses, such as [192.168.1.52].
# It becomes source_addresses in the host's entry of the quorum, so that open connections survive the loss of the host.

# The same for the whole cluster. After a change, the playbook reloads the replicas.
gale_node_health:
  checks_before_routing: 3
  checks_timeout: 5s
  black_list_after_fails: 5
  black_list_expiry: 5m

# Further keys of [public_interface], such as {failover: arp}.
gale_public: {}

# With {failover: bgp}: BIRD 2 is installed and announces the service addresses to these routers. ranges are networks that contain all of
# them, except those with withdraw_after. A router with networks gets only the routes within these.
# Left empty, the routing daemon is yours to configure.
# {as: 65001, routers: [{ip: 203.0.113.1, as: 65000}], ranges: [198.51.100.0/24]}
gale_bgp: {}
# The router id: the host's IPv4 address or, for a host without one, a number that is derived from its name.
gale_router_id: >-
  {{ ansible_facts[[gale_public_interface] | flatten | first | replace('-', '_')].ipv4.address
  | default(ansible_facts[gale_private_interface | replace('-', '_')].ipv4.address)
  | default('10.' ~ (inventory_hostname | hash('sha256'))[:6] | batch(2) | map('join') | map('int', base=16) | join('.')) }}

# Set it in the inventory for each host that you add to a running cluster. Such a replica never creates a cluster of its own.
gale_join_only: false

gale_quorum:
  enforce_single_configuration: false

# Keys of [connection_log], such as {format: json}.
gale_connection_log: {}

# shared_machines = true is added if a host is in both groups, lb and node.
gale_data_plane: {}

# Beside what the certificates and tokens above and in roles/common/defaults come to, which it may override.
gale_security: {}

# Addresses that groups can claim, as gale-kube does: a list of tables as under [[pools]].
gale_pools: []

# The REST API's tokens, one a line as docs/operations/security.md has them: a file on this machine, or the text itself.
gale_api_tokens_file: ""
gale_api_tokens: ""

# Whether an upgrade pins the state version of the cluster, so that replicas can return to the former release. The pin lasts until
# `galectl cluster release`, whatever this variable says later.
gale_hold_state_version: false

lb_config: /etc/gale-lb/lb.toml

# How long a restarted replica may take until it is ready and the others agree with it.
lb_ready_seconds: 60
