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

- name: Ask whether the replica answers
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
      {{ lb_upgrades or lb_gains_services | bool or (lb_old != lb_new and not (lb_can_reload | bool and
      lb_old | regex_replace(lb_shared, '') | trim == lb_new | regex_replace(lb_shared, '') | trim)) }}
    lb_reloads: "{{ lb_old != lb_new }}"
    # Staging an unchanged file would undo what was applied since.
    lb_stages: >-
      {{ not lb_can_reload | bool or lb_public_changes | bool or lb_old | regex_findall(lb_shared) != lb_new | regex_findall(lb_shared) }}
  vars:
    lb_old: "{{ lb_configured.content | default('') | b64decode | trim }}"
    lb_new: "{{ lookup('ansible.builtin.template', 'lb.toml.j2') | trim }}"
    lb_can_reload: "{{ lb_state.status | default(0) == 200 }}"
    # The lines of lb.toml.j2 that all replicas share.
    lb_shared: '(?ms)^\[node_health\].*?(?=^\[)|^\[\[(?:services|floating|pools)\]\].*|^clients_port = [0-9]+\n'
    # A replica with only floating addresses has small flow tables until it restarts.
    lb_service: '(?m)^(\[\[services\]\]|clients_port =)'
    lb_gains_services: "{{ '[[floating]]' in lb_old and lb_old is not search(lb_service) and lb_new is search(lb_service) }}"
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

# All copies of a key have the same first certificate, also after galectl key upgrade. Its first line has the random serial number.
- name: Read the certificate of the present cluster key
  ansible.builtin.shell: >-
    galectl key show /etc/gale-lb/cluster.key >&2 && sed -n '/BEGIN CERTIFICATE/{n;p;q}' /etc/gale-lb/cluster.key
  register: lb_key_there
  changed_when: false
  failed_when: false
  check_mode: false
  when: inventory_hostname in lb_ready and 'cluster_key' in lb_security

- name: Check that a new cluster key shuts out nobody
  ansible.builtin.assert:
    that: (lb_keeps_key | bool if lb_had_key | bool else gale_security.accept_plain | default(false) | bool)
    fail_msg: >-
      {{ inventory_hostname }} runs {{ 'with another' if lb_had_key | bool else 'without a' }} cluster key, and was left as it is.
      To change that, set {{ 'gale_former_cluster_key_file' if lb_had_key | bool else 'gale_security: {accept_plain: true}' }} too;
      see docs/operations/security.md.
    quiet: true
  vars:
    lb_had_key: "{{ lb_configured.content | default('') | b64decode is search('(?m)^cluster_key') }}"
    lb_new_keys: >-
      {{ query('ansible.builtin.file', *([gale_cluster_key_file, gale_former_cluster_key_file] | select)) | join }}
      {{ gale_cluster_key ~ gale_former_cluster_key }}
    # A file that cannot be read may be replaced.
    lb_keeps_key: "{{ lb_key_there.stdout_lines[0] | default('') in lb_new_keys }}"
  when: inventory_hostname in lb_ready and 'cluster_key' in lb_security

- name: Read whether a change of security is under way
  ansible.builtin.command: galectl --api http://127.0.0.1:{{ lb_apis[inventory_hostname] }} health
  register: lb_health
  changed_when: false
  failed_when: false
  check_mode: false
  when: inventory_hostname in lb_ready and lb_configured.content | default('') | b64decode is search('(?m)^cluster_key')

- name: Check that nothing is taken away that callers still need
  ansible.builtin.assert:
    that: ((lb_stays_open or 'security_changing' not in lb_health.stdout) if 'cluster_key' in lb_security else lb_may_leave)
    fail_msg: >-
      {{ inventory_hostname }} was left as it is:
      {{ 'run galectl security finish before you remove accept_plain or the former key' if 'cluster_key' in lb_security else
      'it has a cluster key, but gale_cluster_key_file is not set' }}. See docs/operations/security.md.
    quiet: true
  vars:
    lb_stays_open: "{{ 'former_cluster_key' in lb_security or lb_security.accept_plain | default(false) | bool }}"
    # With both keys in the present file, the finding could be about the former key alone.
    lb_opened_by: "{{ lb_configured.content | b64decode | regex_findall('(?m)^ *(accept_plain(?= *= *true)|former_cluster_key)') }}"
    lb_may_leave: "{{ lb_stays_open and 'security_changing' in lb_health.stdout and lb_opened_by == ['accept_plain'] }}"
  when: lb_health.stdout is defined
