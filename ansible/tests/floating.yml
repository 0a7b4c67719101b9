---
- name: Test the floating addresses in lb.toml
  hosts: localhost
  gather_facts: false
  vars_files:
    - ../roles/common/defaults/main.yml
    - ../roles/common/vars/main.yml
    - ../roles/lb/defaults/main.yml
    - ../roles/lb/vars/main.yml
  vars:
    gale_private_interface: eth0
    gale_public_interface: eth0
    lb_replicas: []
    written: "{{ lookup('ansible.builtin.template', '../roles/lb/templates/lb.toml.j2') }}"
  tasks:
    - name: Test a file with one floating address
      vars:
        gale_floating:
          - {name: vpn, addresses: [10.0.0.50], failback: false, on_hold: [/usr/bin/logger, a b], check: {fall: 2}}
      block:
        - name: Compare the section
          ansible.builtin.assert:
            that: >-
              '[[floating]]\nname = "vpn"\naddresses = ["10.0.0.50"]\nfailback = false\n'
              ~ 'on_hold = ["/usr/bin/logger", "a b"]\ncheck = { "fall" = 2 }' in written
            fail_msg: "{{ written }}"
            quiet: true

        - name: Expect no service without nodes
          ansible.builtin.assert:
            that: "'clients_port' not in written and 'services' not in written"
            fail_msg: "{{ written }}"
            quiet: true

        - name: Expect that a cluster with nodes keeps its default service
          ansible.builtin.assert:
            that: "'clients_port = 8080' in written"
            fail_msg: "{{ written }}"
            quiet: true
          vars:
            lb_nodes: [server]
