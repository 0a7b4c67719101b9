---
- name: Test the services in lb.toml
  hosts: localhost
  gather_facts: false
  vars:
    gale_floating: []
  tasks:
    - name: Compare a service with nested tables
      ansible.builtin.assert:
        that: >-
          'addresses = ["203.0.113.1", "203.0.113.2"]\n'
          ~ 'check = { "fall" = 2, "steps" = [ { "send" = "PING" }, { "expect" = "+PONG" } ] }' in written
        fail_msg: "{{ written }}"
        quiet: true
      vars:
        gale_services:
          - addresses: [203.0.113.1, 203.0.113.2]
            check: {fall: 2, steps: [{send: PING}, {expect: +PONG}]}
        gale_pools: []
        written: "{{ lookup('ansible.builtin.template', '../roles/lb/templates/services.toml.j2') }}"

    - name: Compare a pool
      ansible.builtin.assert:
        that: >-
          '[[pools]]\nname = "public"\naddresses = ["203.0.113.10-203.0.113.50"]' in written
        fail_msg: "{{ written }}"
        quiet: true
      vars:
        gale_services: []
        gale_pools:
          - name: public
            addresses: [203.0.113.10-203.0.113.50]
        written: "{{ lookup('ansible.builtin.template', '../roles/lb/templates/services.toml.j2') }}"
