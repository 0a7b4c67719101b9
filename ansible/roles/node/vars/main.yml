---
# Where certificates and the token go, and as which keys of [security].
node_secrets:
  - {key: ca, path: /etc/gale-node/ca.pem, file: "{{ gale_ca_file }}", text: "{{ gale_ca }}"}
  - key: certificate
    path: /etc/gale-node/certificate.pem
    file: "{{ gale_node_certificate_file if node_has_identity else gale_certificate_file }}"
    text: "{{ gale_node_certificate if node_has_identity else gale_certificate }}"
  - key: key
    path: /etc/gale-node/key.pem
    file: "{{ gale_node_key_file if node_has_identity else gale_key_file }}"
    text: "{{ gale_node_key if node_has_identity else gale_key }}"
  - {key: node_token_file, path: /etc/gale-node/node-token, file: "{{ gale_node_token_file }}", text: "{{ gale_node_token }}"}
node_has_identity: "{{ [gale_node_certificate_file, gale_node_certificate, gale_node_key_file, gale_node_key] is any }}"
node_secrets_given: "{{ node_secrets | selectattr('file') | list + node_secrets | rejectattr('file') | selectattr('text') | list }}"
node_joins: "{{ [gale_cluster_key_file, gale_cluster_key] is any }}"
node_join: {node_token_file: /etc/gale-node/cluster-token}
node_security: >-
  {{ node_secrets_given | items2dict(key_name='key', value_name='path') | combine(node_join if node_joins else {}, gale_node_security) }}

# gale-node reads certificates again when they change, the token at its start.
node_tokens: "{{ node_secrets_given | selectattr('key', 'search', 'token') | list }}"
node_certificates: "{{ node_secrets_given | rejectattr('key', 'search', 'token') | list }}"

node_interface: "{{ ansible_facts[gale_private_interface | replace('-', '_')] }}"
node_global: "{{ node_interface.ipv6 | default([]) | rejectattr('scope', 'equalto', 'link') | map(attribute='address') | first | default('') }}"
node_address: "{{ gale_private_address if gale_private_address is defined else node_interface.ipv4.address | default(node_global) }}"

# Without its own check, a node would leave each service whose check it cannot reach.
node_port_check: {tcp: "{{ gale_service_port }}"}
node_port_section: "\n[health_check]\ntcp = {{ gale_service_port }}\n\n"
node_has_port_check: "{{ node_port_section in (node_present.content | default('') | b64decode) }}"
node_health_check: "{{ gale_health_check if gale_health_check is not none else node_port_check if node_has_port_check else {} }}"

node_mode: "{{ gale_node_forwarding.mode | default('none') }}"
