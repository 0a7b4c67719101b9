---
# Settings of the whole cluster. An inventory, its group_vars and -e override these defaults. The interfaces have
# no defaults, because machines differ: gale_private_interface, for replicas gale_public_interface, and gale_private_address where the private
# one has several addresses. gale_public_interface is a name or a list of names.

# "packages": what ./build.sh package left in gale_packages on this machine. "source": built on each host, from this repository
# at its commit; the hosts then need a network to fetch the .NET SDK and clang.
gale_install_from: packages
gale_packages: "{{ playbook_dir }}/../../.build/packages"

# Ports, all on the private interface.
gale_node_port: 7070
gale_api_port: 5555
gale_replica_port: 9090

# The key that `galectl key create FILE` has made: its absolute path on this machine, or its text. Set it for all hosts. Only replicas get
# it; node.yml creates a token for each node. docs/operations/security.md says how a running cluster gets a key, or another one.
gale_cluster_key_file: ""
gale_cluster_key: ""
gale_former_cluster_key_file: ""
gale_former_cluster_key: ""

# Certificates (PEM) and tokens, put beside the configuration, which then names them: each as a file on this machine (gale_ca_file and so
# on, absolute paths) or as the text itself (gale_ca and so on), which belongs into a vault. Certificate and key are a host's own: set them in
# host_vars, or by its name as in "{{ inventory_dir }}/pki/{{ inventory_hostname }}-key.pem". gale_node_token is the one token of all nodes;
# replicas may be given several, one a line.
gale_ca_file: ""
gale_ca: ""
gale_certificate_file: ""
gale_certificate: ""
gale_key_file: ""
gale_key: ""
gale_node_token_file: ""
gale_node_token: ""

# The token that the playbooks show where replicas have API tokens; it needs the role "order", and belongs into a vault.
gale_api_token: ""
gale_api_headers: "{{ {'Authorization': 'Bearer ' ~ gale_api_token} if gale_api_token | length > 0 else {} }}"

# Environment of what fetches packages on the hosts, such as {http_proxy: "http://proxy:3128", https_proxy: "http://proxy:3128"}.
gale_environment: {}

# Refresh apt's lists when they are older than a day. Off for hosts without a network.
gale_apt_update: true

# How far a host's clock may be from this machine's.
gale_clock_seconds_max: 60

# Also install what the tests of ./build.sh e2e --hosts use on hosts.
gale_e2e_tools: false
