---
- name: List the replicas
  ansible.builtin.import_tasks: replicas.yml

- name: Find the replicas that are ready
  ansible.builtin.import_tasks: ready.yml

- name: Compare the present files with the new ones
  ansible.builtin.include_tasks: changes.yml

# A replica that serves is taken down only while all others serve. While a cluster is being founded none does yet.
- name: Check that no other replica is down
  ansible.builtin.assert:
    that: lb_others | difference(lb_ready) | length == 0
    fail_msg: >-
      {{ lb_others | difference(lb_ready) | join(', ') }} {{ 'is' if lb_others | difference(lb_ready) | length == 1 else 'are' }} not ready:
      {{ inventory_hostname }} was left as it is, so that no second replica is down. Mend
      {{ 'it' if lb_others | difference(lb_ready) | length == 1 else 'them' }} first, with --limit if this run is to do it.
    quiet: true
  vars:
    lb_others: "{{ lb_replicas | map(attribute='name') | difference([inventory_hostname]) }}"
  when: lb_changes and inventory_hostname in lb_ready and not ansible_check_mode

- name: Keep the way back to the installed release
  ansible.builtin.include_tasks: hold.yml
  when: gale_hold_state_version | bool and lb_installed and lb_upgrades

- name: Install the packages
  ansible.builtin.include_tasks: packages.yml

- name: Install certificates and tokens
  ansible.builtin.include_tasks: secrets.yml

- name: Reload the configuration if only services or health settings change
  ansible.builtin.include_tasks: reload.yml
  when: lb_reloads and not lb_changes and not ansible_check_mode

# With a restart, settings that all replicas share change once every one of them has the new file: until then both are accepted.
- name: Stage the new configuration in the cluster
  ansible.builtin.include_tasks: stage.yml
  when: lb_installed and lb_changes and lb_stages and inventory_hostname in lb_ready and not ansible_check_mode

- name: Write the configuration
  ansible.builtin.template:
    src: lb.toml.j2
    dest: "{{ lb_config }}"
    owner: root
    group: root
    mode: "0644"
    validate: /usr/bin/gale-lb --config %s --check-config
  notify: Restart gale-lb

- name: Restart it now if the configuration changed
  ansible.builtin.meta: flush_handlers

- name: Run it now and after each boot
  ansible.builtin.systemd:
    name: gale-lb.service
    state: started
    enabled: true
  when: lb_installed or not ansible_check_mode

- name: Announce its service addresses
  ansible.builtin.include_tasks: bird.yml
  when: gale_bgp | length > 0

- name: Wait until it serves
  ansible.builtin.include_tasks: serves.yml
  when: not ansible_check_mode
