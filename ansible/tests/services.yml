---
- name: Test the services in lb.toml
  hosts: localhost
  gather_facts: false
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
        written: "{{ lookup('ansible.builtin.template', '../roles/lb/templates/services.toml.j2') }}"
