---
lb_nodes: "{{ groups['node'] | default([]) }}"

# Where certificates and tokens go, and as which keys of [security].
lb_secrets:
  - {key: cluster_key, path: /etc/gale-lb/cluster.key, file: "{{ gale_cluster_key_file }}", text: "{{ gale_cluster_key }}"}
  - key: former_cluster_key
    path: /etc/gale-lb/cluster-former.key
    file: "{{ gale_former_cluster_key_file }}"
    text: "{{ gale_former_cluster_key }}"
  - {key: ca, path: /etc/gale-lb/ca.pem, file: "{{ gale_ca_file }}", text: "{{ gale_ca }}"}
  - {key: certificate, path: /etc/gale-lb/certificate.pem, file: "{{ gale_certificate_file }}", text: "{{ gale_certificate }}"}
  - {key: key, path: /etc/gale-lb/key.pem, file: "{{ gale_key_file }}", text: "{{ gale_key }}"}
  - {key: api_token_file, path: /etc/gale-lb/api-tokens, file: "{{ gale_api_tokens_file }}", text: "{{ gale_api_tokens }}"}
  - {key: node_token_file, path: /etc/gale-lb/node-token, file: "{{ gale_node_token_file }}", text: "{{ gale_node_token }}"}
lb_secrets_given: "{{ lb_secrets | selectattr('file') | list + lb_secrets | rejectattr('file') | selectattr('text') | list }}"
lb_security: "{{ lb_secrets_given | items2dict(key_name='key', value_name='path') | combine(gale_security) }}"

# gale-lb reads certificates again when they change, tokens and cluster keys at its start.
lb_tokens: "{{ lb_secrets_given | selectattr('key', 'search', 'token|cluster_key') | list }}"
lb_certificates: "{{ lb_secrets_given | rejectattr('key', 'search', 'token|cluster_key') | list }}"
