---
- name: Read the index of the cluster's settings
  ansible.builtin.uri: &config
    url: http://127.0.0.1:{{ lb_apis[inventory_hostname] }}/api/v1/config
    headers: "{{ gale_api_headers }}"
  no_log: "{{ gale_api_token | length > 0 }}"
  register: lb_before_reload
  failed_when: false

# A file that the cluster has not applied must not stay: the next run would see no change.
- name: Write the configuration and reload it
  block:
    - name: Write the configuration for a reload
      ansible.builtin.template:
        src: lb.toml.j2
        dest: "{{ lb_config }}"
        owner: root
        group: root
        mode: "0644"
        validate: /usr/bin/gale-lb --config %s --check-config

    # As systemctl reload does, but with the reason of a failure.
    - name: Reload it
      ansible.builtin.command: /usr/bin/gale-lb --config {{ lb_config }} --reload --require-checks
      changed_when: true
  rescue:
    - name: Save the reason
      ansible.builtin.set_fact:
        lb_reload_failure: "{{ ansible_failed_result.stderr | default(ansible_failed_result.msg) }}"

    - name: Put the former configuration back
      ansible.builtin.copy:
        content: "{{ lb_configured.content | b64decode }}"
        dest: "{{ lb_config }}"
        owner: root
        group: root
        mode: "0644"

    - name: Read whether the cluster has taken the file
      ansible.builtin.uri: *config
      no_log: "{{ gale_api_token | length > 0 }}"
      register: lb_after_reload
      failed_when: false

    # After a failed check, the cluster withdraws only the check, port or list of nodes. An unknown index counts as a change.
    - name: Undo the other changes of the file
      ansible.builtin.command: /usr/bin/gale-lb --config {{ lb_config }} --reload
      register: lb_undone
      when: lb_after_reload.json['index'] | default(-1) != lb_before_reload.json['index'] | default(-2)
      changed_when: true
      failed_when: false

    - name: Stop
      ansible.builtin.fail:
        msg: >-
          {{ inventory_hostname }} could not reload the next configuration, and has its former file again: {{ lb_reload_failure }}
          {{ 'The other changes are undone too.' if lb_undone.rc | default(1) == 0 else lb_undone.stderr | default('') }}
