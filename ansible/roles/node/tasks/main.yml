---
- name: List the replicas
  ansible.builtin.include_role:
    name: lb
    tasks_from: replicas.yml
  vars:
    lb_listing: "{{ node_config }}"

- name: Look for a token of a cluster key
  ansible.builtin.stat:
    path: "{{ node_join.node_token_file }}"
  register: node_token_there

- name: Check that it does not lose that token by mistake
  ansible.builtin.assert:
    that: node_joins or gale_node_drops_token | bool or not node_token_there.stat.exists
    fail_msg: >-
      {{ inventory_hostname }} has a token, but no gale_cluster_key_file, and was left as it is. To go without a key, set
      gale_node_drops_token.
    quiet: true

- name: Install the package
  ansible.builtin.include_role:
    name: common
    tasks_from: install.yml
  vars:
    common_package: gale-node

- name: Install certificates and the token
  ansible.builtin.include_tasks: secrets.yml

- name: Give it a token of the cluster key
  ansible.builtin.include_tasks: join.yml
  when: node_joins and not ansible_check_mode

- name: Create the directory for additions to the unit
  ansible.builtin.file:
    path: /etc/systemd/system/gale-node.service.d
    state: directory
    mode: "0755"
  when: node_mode != 'none'

- name: Grant the privileges for its forwarding mode
  ansible.builtin.copy:
    src: /usr/share/doc/gale-node/examples/{{ node_mode }}.conf
    dest: /etc/systemd/system/gale-node.service.d/forwarding.conf
    remote_src: true
    mode: "0644"
  when: node_mode != 'none' and not ansible_check_mode
  notify: Restart gale-node

- name: Remove privileges that it does not need
  ansible.builtin.file:
    path: /etc/systemd/system/gale-node.service.d/forwarding.conf
    state: absent
  when: node_mode == 'none'
  notify: Restart gale-node

- name: Read the present configuration
  ansible.builtin.slurp:
    src: "{{ node_config }}"
  register: node_present
  failed_when: node_present is failed and 'not found' not in node_present.msg

- name: Write the configuration
  ansible.builtin.template:
    src: node.toml.j2
    dest: "{{ node_config }}"
    owner: root
    group: root
    mode: "0644"
    validate: /usr/bin/gale-node --config %s --check-config
  notify: Restart gale-node

- name: Restart it now if the configuration changed
  ansible.builtin.meta: flush_handlers

- name: Run it now and after each boot
  ansible.builtin.systemd:
    name: gale-node.service
    state: started
    enabled: true
  when: common_present.stdout | length > 0 or not ansible_check_mode

- name: Find the replicas that are ready
  ansible.builtin.include_role:
    name: lb
    tasks_from: ready.yml

# A drained or blacklisted node does not stop the run.
- name: Wait until it is routable
  ansible.builtin.uri:
    url: http://127.0.0.1:{{ lb_apis[lb_ready | first] }}/api/v1/nodes/{{ node_name }}
    headers: "{{ gale_api_headers }}"
    status_code: [200, 404, 503, -1]
    return_content: true
  no_log: "{{ gale_api_token | length > 0 }}"
  delegate_to: "{{ lb_ready | first }}"
  become: false
  register: node_seen
  until: node_seen.json is defined and node_seen.json.state | default('') in ['routable', 'draining', 'blacklisted']
  retries: "{{ node_routable_seconds }}"
  delay: 1
  when: not ansible_check_mode and lb_ready | length > 0
