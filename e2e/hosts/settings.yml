---
# What the tests of ./build.sh e2e --hosts expect of a cluster, on hosts made here and on your own: given to each playbook with -e, so
# that it wins over what an inventory says. All else is the inventory's: interfaces, ports, user, key.

# It judges sooner than yours should, and refuses replicas that differ, which a test provokes.
gale_quorum: {enforce_single_configuration: true}
gale_node_health: {checks_before_routing: 3, checks_timeout: 2s, black_list_after_fails: 5, black_list_expiry: 5m}
gale_data_plane: {}

# One service, and no secret but the inventory's cluster key.
gale_services: []
gale_floating: []
gale_node_forwarding: {}
gale_security: {}
gale_node_security: {}
gale_ca_file: ""
gale_ca: ""
gale_certificate_file: ""
gale_certificate: ""
gale_key_file: ""
gale_key: ""
gale_node_certificate_file: ""
gale_node_certificate: ""
gale_node_key_file: ""
gale_node_key: ""
gale_node_token_file: ""
gale_node_token: ""
gale_api_tokens_file: ""
gale_api_tokens: ""
gale_api_token: ""

# What is tested is the packages just made; what the tests use is to be on the hosts.
gale_install_from: packages
gale_e2e_tools: true
