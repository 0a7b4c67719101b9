---
- name: Install the kubeconfig of {{ kube_name }}
  ansible.builtin.copy: &secret
    content: |
      {{ (lookup('ansible.builtin.file', kube_cluster[kube_key ~ '_file']) if kube_key ~ '_file' in kube_cluster
      else kube_cluster[kube_key]) | trim }}
    dest: "{{ kube_path }}.{{ kube_key }}"
    owner: root
    group: gale-kube
    mode: "0640"
  vars:
    kube_key: kubeconfig
  register: kube_kubeconfig
  no_log: true

# No restart is needed: the token is read for each request.
- name: Install the token of {{ kube_name }}
  ansible.builtin.copy: *secret
  vars:
    kube_key: token
  when: "'token' in kube_cluster or 'token_file' in kube_cluster"
  no_log: true

- name: Write the configuration of {{ kube_name }}
  ansible.builtin.template:
    src: kube.toml.j2
    dest: "{{ kube_path }}.toml"
    owner: root
    group: root
    mode: "0644"
    validate: /usr/bin/gale-kube --config %s --check-config
  register: kube_configuration

- name: Check the files before the service reads them, for {{ kube_name }}
  ansible.builtin.command: runuser -u gale-kube -- gale-kube --config {{ kube_path }}.toml --check
  changed_when: false

- name: Run it now and after each boot, for {{ kube_name }}
  ansible.builtin.systemd:
    name: "{{ kube_unit }}"
    state: "{{ 'restarted' if kube_kubeconfig.changed or kube_configuration.changed else 'started' }}"
    enabled: true

# A failure shows the last lines of the journal, which name the cause.
- name: Wait until it watches {{ kube_name }}
  ansible.builtin.command: systemctl status --full --no-pager {{ kube_unit }}  # noqa: command-instead-of-module
  register: kube_status
  changed_when: false
  until: "kube_status.stdout is search('Status: .*: watching')"
  retries: "{{ kube_watching_seconds }}"
  delay: 1
  when: kube_watching_seconds | int > 0 and not ansible_check_mode
