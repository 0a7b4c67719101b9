---
# lb_changes: whether this host's gale-lb would be restarted. lb_reloads: whether a reload is enough instead. lb_stages: whether
# a restart has to be announced to the cluster.

- name: Find the newest package
  ansible.builtin.include_role:
    name: common
    tasks_from: newest.yml
  vars:
    common_package: gale-lb

- name: Read the installed version
  ansible.builtin.command: dpkg-query -W -f ${Version} gale-lb
  register: lb_present
  changed_when: false
  failed_when: false
  check_mode: false

- name: Compare the versions
  ansible.builtin.set_fact:
    lb_installed: "{{ lb_present.stdout | length > 0 }}"
    lb_upgrades: "{{ common_version | length > 0 and lb_present.stdout != common_version }}"

- name: Read the present configuration
  ansible.builtin.slurp:
    src: "{{ lb_config }}"
  register: lb_configured
  when: lb_installed
  failed_when: false

- name: Read the checksums of the present tokens
  ansible.builtin.stat:
    path: "{{ item }}"
    checksum_algorithm: sha256
  loop: "{{ lb_tokens | map(attribute='path') }}"
  register: lb_tokens_there

- name: Read the state version of the cluster
  ansible.builtin.uri:
    url: http://127.0.0.1:{{ lb_apis[inventory_hostname] }}/api/v1/state?consistency=local
    headers: "{{ gale_api_headers }}"
  no_log: "{{ gale_api_token | length > 0 }}"
  register: lb_state
  when: inventory_hostname in lb_ready
  failed_when: false
  check_mode: false

- name: Compare with the new files
  ansible.builtin.set_fact:
    lb_changes: >-
      {{ lb_upgrades or (lb_old != lb_new and not (lb_can_reload | bool and
      lb_old | regex_replace(lb_shared, '') | trim == lb_new | regex_replace(lb_shared, '') | trim)) }}
    lb_reloads: "{{ lb_old != lb_new }}"
    # Staging an unchanged file would undo what was applied since.
    lb_stages: >-
      {{ not lb_can_reload | bool or lb_public_changes | bool or lb_old | regex_findall(lb_shared) != lb_new | regex_findall(lb_shared) }}
  vars:
    lb_old: "{{ lb_configured.content | default('') | b64decode | trim }}"
    lb_new: "{{ lookup('ansible.builtin.template', 'lb.toml.j2') | trim }}"
    lb_can_reload: "{{ lb_state.json.state_version | default(0) >= 7 }}"
    # The lines of lb.toml.j2 that all replicas share.
    lb_shared: '(?ms)^\[node_health\].*?(?=^\[)|^\[\[(?:services|pools)\]\].*|^clients_port = [0-9]+\n'
    # That section can define the only service.
    lb_public: '(?ms)^\[public_interface\].*?(?=^\[)'
    lb_public_changes: "{{ lb_old | regex_findall(lb_public) != lb_new | regex_findall(lb_public) }}"

- name: Compare the tokens
  ansible.builtin.set_fact:
    lb_changes: true
  loop: "{{ lb_tokens }}"
  loop_control:
    index_var: lb_token
    label: "{{ item.path }}"
  when: >-
    (((lookup('ansible.builtin.file', item.file) if item.file else item.text) | trim ~ '\n') | hash('sha256'))
    != (lb_tokens_there.results[lb_token].stat.checksum | default(''))
  no_log: true
