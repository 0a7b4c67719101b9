---
# The nodes' settings; what they share with replicas is in roles/common/defaults. An inventory, its group_vars
# and -e override these defaults. docs/reference/configuration.md explains them.

# Where the balanced service listens on the node.
gale_service_port: 8080

# The names of the services that the node takes part in, as [web, dns]. By default it has no such list.
gale_node_services: []

# A node's share of new connections is its weight's share of all weights.
gale_node_weight: 100

# The node's address in the other IP version: an address, "none", or "auto" for one of the interface that has its first address.
gale_node_second_ip: auto

# Keys of [health_check], as { http: "http://127.0.0.1:8080/health", fall: 3 }. By default the node runs the checks of its services.
# A node whose file has only a TCP check of gale_service_port keeps that, until you set this variable; {} removes it.
gale_health_check:

# Keys of [load], as { exec: ["/usr/local/bin/load"] }. By default the node reports its number of connections.
gale_node_load: {}

# For l2 and l3 services, { mode: l2 } and { mode: l3 }: gale-node then gets the privileges that this takes.
gale_node_forwarding: {}

# A certificate for gale-node in place of the host's, as files or as text. On a host that is a replica too, gale-node would otherwise have
# the replica's key.
gale_node_certificate_file: ""
gale_node_certificate: ""
gale_node_key_file: ""
gale_node_key: ""

# Beside what the certificates and the token of roles/common/defaults come to, which it may override.
gale_node_security: {}

# Confirms that a node stops using its token of a cluster key, on the way back in docs/operations/security.md.
gale_node_drops_token: false

node_config: /etc/gale-node/node.toml
# Of an address in place of a name, the whole.
node_name: "{{ inventory_hostname if inventory_hostname is match('[0-9.]+$') else inventory_hostname.split('.')[0] }}"

# How long a node may take until it is routable again.
node_routable_seconds: 60
