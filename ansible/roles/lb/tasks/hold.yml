---
# The new release reads this file when it starts, and tells the other replicas. The former one ignores it.

- name: Find the data of the replica
  ansible.builtin.stat:
    path: "{{ gale_quorum.data_directory | default('/var/lib/gale-lb') }}/identity"
  register: lb_identity

- name: Pin the state version of the cluster
  ansible.builtin.copy:
    content: ""
    dest: "{{ lb_identity.stat.path | dirname }}/hold"
    owner: "{{ lb_identity.stat.uid }}"
    group: "{{ lb_identity.stat.gid }}"
    mode: "0600"
  when: lb_identity.stat.exists
