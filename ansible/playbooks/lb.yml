---
- name: Check all replicas before changing any of them
  hosts: lb
  any_errors_fatal: true
  tasks:
    - name: Check the host
      ansible.builtin.import_role:
        name: dependencies
        tasks_from: checks.yml
      vars:
        dependencies_interfaces: "{{ [gale_private_interface, gale_public_interface] | flatten }}"
        dependencies_unnumbered: "{{ ([gale_public_interface] | flatten)[1:] | difference([gale_private_interface]) }}"
        dependencies_bpf: "{{ (gale_quorum | default({})).role | default('balancer') != 'witness' }}"
        dependencies_native: "{{ (gale_data_plane | default({})).xdp_mode | default('auto') == 'native' }}"

    - name: Check the settings
      ansible.builtin.import_role:
        name: lb
        tasks_from: check.yml

- name: Install what gale-lb needs
  hosts: lb
  any_errors_fatal: true
  become: true
  tasks:
    - name: Install the dependencies
      ansible.builtin.import_role:
        name: dependencies
      vars:
        dependencies_packages: "{{ dependencies_packages_lb }}"

- name: Update the replicas one at a time
  hosts: lb
  serial: 1
  any_errors_fatal: true
  become: true
  gather_facts: false
  roles:
    - role: lb

- name: Check that all replicas are ready and have the same table
  hosts: lb
  any_errors_fatal: true
  gather_facts: false
  tasks:
    - name: Wait for the cluster
      ansible.builtin.import_role:
        name: lb
        tasks_from: together.yml
