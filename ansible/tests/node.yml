---
- name: Test the file of a node
  hosts: localhost
  gather_facts: false
  vars_files:
    - ../roles/common/defaults/main.yml
    - ../roles/common/vars/main.yml
    - ../roles/node/defaults/main.yml
    - ../roles/node/vars/main.yml
  vars:
    gale_private_address: 10.0.0.11
    lb_replicas: []
    node_present: {}
    written: "{{ lookup('ansible.builtin.template', '../roles/node/templates/node.toml.j2') }}"
    no_check: "\n[health_check]\n\n"
    port_check: "\n[health_check]\ntcp = 8080\n\n"
  tasks:
    - name: Expect no check and no list in the file of a new node
      ansible.builtin.assert:
        that: no_check in written and 'services' not in written
        fail_msg: "{{ written }}"
        quiet: true

    - name: Expect the list of its services
      ansible.builtin.assert:
        that: expected in written
        fail_msg: "{{ written }}"
        quiet: true
      vars:
        gale_node_services: [web, dns]
        expected: services = ["web", "dns"]

    - name: Expect that a node keeps the check of its port
      ansible.builtin.assert:
        that: port_check in written
        fail_msg: "{{ written }}"
        quiet: true
      vars:
        node_present: {content: "{{ port_check | b64encode }}"}

    - name: Expect that the variable removes that check
      ansible.builtin.assert:
        that: no_check in written
        fail_msg: "{{ written }}"
        quiet: true
      vars:
        node_present: {content: "{{ port_check | b64encode }}"}
        gale_health_check: {}
