---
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

    # The cluster has withdrawn only the check, port or list of nodes.
    - name: Undo the other changes of the file
      ansible.builtin.command: /usr/bin/gale-lb --config {{ lb_config }} --reload
      register: lb_undone
      when: lb_reload_failure is search('the new (check or port|list of nodes)')
      changed_when: true
      failed_when: false

    - name: Stop
      ansible.builtin.fail:
        msg: >-
          {{ inventory_hostname }} could not reload the next configuration, and has its former file again: {{ lb_reload_failure }}
          {{ 'The other changes are undone too.' if lb_undone.rc | default(1) == 0 else lb_undone.stderr | default('') }}
