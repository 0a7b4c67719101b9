---
- name: Test the configuration of BIRD
  hosts: all
  gather_facts: false
  vars_files: [../roles/lb/defaults/main.yml]
  tasks:
    - name: Set the addresses of the host
      ansible.builtin.set_fact:
        eth_1: "{{ addresses.eth_1 }}"
        eth0: "{{ addresses.eth0 }}"
        cacheable: true

    - name: Compare what each router gets
      ansible.builtin.assert:
        that: bird_conf | regex_findall('export ([^;]*);') == ['all', 'where net ~ [10.0.254.0/24+, 10.0.255.0/24+]']
        quiet: true
      vars:
        gale_bgp:
          as: 65001
          routers: [{ip: 203.0.113.1, as: 65000}, {ip: 10.0.1.1, as: 65000, networks: [10.0.254.0/24, 10.0.255.0/24]}]
        bird_conf: "{{ lookup('ansible.builtin.template', '../roles/lb/templates/bird.conf.j2') }}"

    - name: Compare the router id
      ansible.builtin.assert:
        that: bird_id == router_id
        fail_msg: "{{ inventory_hostname }} gets the router id {{ bird_id }}; expected {{ router_id }}"
        quiet: true
      vars:
        gale_bgp: {as: 65001, routers: [{ip: 203.0.113.1, as: 65000}]}
        bird_conf: "{{ lookup('ansible.builtin.template', '../roles/lb/templates/bird.conf.j2') }}"
        bird_id: "{{ bird_conf | regex_search('^router id (.*);$', '\\1', multiline=true) | first }}"

    - name: Expect BFD on each uplink, and the router id of the first
      ansible.builtin.assert:
        that: [expected in bird_conf, "'router id ' ~ router_id in bird_conf"]
        fail_msg: "{{ bird_conf }}"
        quiet: true
      vars:
        gale_public_interface: [eth-1, eth2]
        gale_bgp: {as: 65001, routers: [{ip: 203.0.113.1, as: 65000}]}
        bird_conf: "{{ lookup('ansible.builtin.template', '../roles/lb/templates/bird.conf.j2') }}"
        expected: interface "eth-1", "eth2" {
