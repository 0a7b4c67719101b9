---
- name: Check all nodes before changing any of them
  hosts: node
  any_errors_fatal: true
  tasks:
    - name: Check the host
      ansible.builtin.import_role:
        name: dependencies
        tasks_from: checks.yml
      vars:
        dependencies_interfaces: "{{ [gale_private_interface] }}"
        dependencies_bpf: "{{ (gale_node_forwarding | default({})).mode | default('') == 'l3' }}"

    - name: Check the settings
      ansible.builtin.import_role:
        name: node
        tasks_from: check.yml

- name: Install what gale-node needs
  hosts: node
  any_errors_fatal: true
  become: true
  tasks:
    - name: Install the dependencies
      ansible.builtin.import_role:
        name: dependencies
      vars:
        dependencies_packages: "{{ dependencies_packages_node }}"

- name: Update the nodes one at a time
  hosts: node
  serial: 1
  any_errors_fatal: true
  become: true
  gather_facts: false
  roles:
    - role: node
