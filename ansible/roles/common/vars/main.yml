---
# The hosts that forward packets and are nodes too. A witness forwards nothing, so it does not count.
common_both: "{{ groups['lb'] | default([]) | select('in', groups['node'] | default([])) | list }}"
common_shared_hosts: >-
  {{ common_both | zip(common_both | map('extract', hostvars) | map(attribute='gale_quorum.role', default='balancer'))
  | rejectattr(1, 'equalto', 'witness') | map('first') | list }}

# Settings that cannot work on such a host. The role lb does not see the defaults of the role node, nor the other way round.
common_shared_faults:
  - applies: "{{ not gale_data_plane.shared_machines | default(true) }}"
    remedy: remove shared_machines from gale_data_plane
  - applies: "{{ gale_data_plane.source_nat | default('') == 'off' }}"
    remedy: remove source_nat from gale_data_plane
  - applies: "{{ gale_public.failover | default('') == 'bgp' }}"
    remedy: set gale_public.failover to arp in place of bgp
  - applies: "{{ gale_node_forwarding.mode | default('') == 'l3' }}"
    remedy: use the forwarding l4 or l2 in place of l3
  - applies: >-
      {{ not (gale_services | default([]) or gale_public.addresses | default([]))
      and gale_private_interface in [gale_public_interface] | flatten
      and gale_clients_port | default(8080) | int == gale_service_port | default(8080) | int }}
    remedy: set gale_services with addresses or another port, so that the service is not its own node
common_shared_remedies: "{{ common_shared_faults | selectattr('applies') | map(attribute='remedy') | list }}"
