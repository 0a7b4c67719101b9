---
# The same for replicas: roles/lb/defaults/main.yml.
# gale_public: {failover: arp}
# gale_services:
#   - {name: web, addresses: [192.168.1.50], port: 80}
# gale_quorum: {enforce_single_configuration: true}
