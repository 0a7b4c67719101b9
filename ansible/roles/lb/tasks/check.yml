---
- name: Check the settings
  ansible.builtin.include_role:
    name: common
    tasks_from: check.yml
  vars:
    common_package: gale-lb
    common_secrets: "{{ lb_secrets }}"
    common_security: "{{ lb_security }}"

- name: Check that floating addresses can move
  ansible.builtin.assert:
    that: gale_public.failover | default('none') == 'arp'
    fail_msg: gale_floating of {{ inventory_hostname }} needs gale_public.failover = arp. Nothing was changed.
    quiet: true
  when: gale_floating | length > 0

- name: Check the BGP settings
  ansible.builtin.assert:
    that: >-
      gale_public.failover | default('none') == 'bgp' and gale_bgp.as is defined and gale_bgp.routers | default([]) | length > 0 and
      gale_bgp.routers | selectattr('ip', 'defined') | selectattr('as', 'defined') | list | length == gale_bgp.routers | length
    fail_msg: >-
      gale_bgp of {{ inventory_hostname }} needs gale_public.failover = bgp, its own number (as), and routers with ip and as. Nothing was changed.
    quiet: true
  when: gale_bgp | length > 0
