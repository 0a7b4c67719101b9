---
- name: Test hosts that are replicas and nodes
  hosts: localhost
  gather_facts: false
  vars_files:
    - ../roles/common/defaults/main.yml
    - ../roles/common/vars/main.yml
    - ../roles/lb/defaults/main.yml
    - ../roles/lb/vars/main.yml
    - ../roles/node/defaults/main.yml
    - ../roles/node/vars/main.yml
  vars:
    gale_private_interface: eth0
    gale_public_interface: eth1
    lb_replicas: []
    written: "{{ lookup('ansible.builtin.template', '../roles/lb/templates/lb.toml.j2') }}"
  tasks:
    - name: Add a replica, a node, and a witness that is a node too
      ansible.builtin.add_host:
        name: "{{ item.name }}"
        groups: "{{ item.groups }}"
        gale_quorum: "{{ item.quorum }}"
      loop:
        - {name: replica, groups: [lb], quorum: {}}
        - {name: server, groups: [node], quorum: {}}
        - {name: witness, groups: [lb, node], quorum: {role: witness}}

    - name: Expect a file without the key
      ansible.builtin.assert:
        that: "'[data_plane]\n\n' in written"
        fail_msg: "{{ written }}"
        quiet: true

    - name: Expect a list of public interfaces in the file
      ansible.builtin.assert:
        that: expected in written
        fail_msg: "{{ written }}"
        quiet: true
      vars:
        gale_public_interface: [eth1, eth1.20]
        expected: net_interface_public = ["eth1", "eth1.20"]

    - name: Expect that an added replica only joins
      ansible.builtin.assert:
        that: "'\njoin_only = true\n' in written"
        fail_msg: "{{ written }}"
        quiet: true
      vars:
        gale_join_only: true

    - name: Give a replica a source address
      ansible.builtin.add_host:
        name: replica
        gale_source_addresses: [10.0.0.51]

    - name: Expect it only in the entry of that replica
      ansible.builtin.assert:
        that: expected in written
        fail_msg: "{{ written }}"
        quiet: true
      vars:
        lb_replicas: [{name: replica, ip: 10.0.0.1}, {name: witness, ip: 10.0.0.2}]
        expected: |
          addresses = [
              { ip = "10.0.0.1", port = 9090, source_addresses = ["10.0.0.51"] },
              { ip = "10.0.0.2", port = 9090 },
          ]

    - name: Add a host to both groups
      ansible.builtin.add_host:
        name: shared
        groups: [lb, node]

    - name: Expect the key once, also if the inventory sets it
      ansible.builtin.assert:
        that: "'[data_plane]\nshared_machines = true\n\n' in written"
        fail_msg: "{{ written }}"
        quiet: true
      loop: [{}, {shared_machines: true}]
      vars:
        gale_data_plane: "{{ item }}"

    - name: Compare the settings that are refused
      ansible.builtin.assert:
        that: common_shared_remedies | join is search(item.expected)
        fail_msg: "The remedies are {{ common_shared_remedies }}"
        quiet: true
      loop:
        - {expected: ^$}
        - {expected: shared_machines, plane: {shared_machines: false}}
        - {expected: source_nat, plane: {source_nat: "off"}}
        - {expected: bgp, public: {failover: bgp}}
        - {expected: l3, forwarding: {mode: l3}}
        - {expected: its own node, interface: eth0}
        - {expected: its own node, interface: [eth1, eth0]}
        - {expected: ^$, interface: eth0.20}
        - {expected: ^$, interface: eth0, port: 80}
        - {expected: ^$, interface: eth0, public: {failover: arp, addresses: [10.0.0.50]}}
      vars:
        gale_data_plane: "{{ item.plane | default({}) }}"
        gale_public: "{{ item.public | default({}) }}"
        gale_node_forwarding: "{{ item.forwarding | default({}) }}"
        gale_public_interface: "{{ item.interface | default('eth1') }}"
        gale_clients_port: "{{ item.port | default(8080) }}"

    - name: Compare the key that gale-node gets
      ansible.builtin.assert:
        that: (node_secrets_given[0].file or node_secrets_given[0].text) == item.expected and lb_secrets_given[0].file == '/host'
        fail_msg: "gale-node gets {{ node_secrets_given }}"
        quiet: true
      loop:
        - {expected: /host, file: "", text: ""}
        - {expected: /node, file: /node, text: ""}
        - {expected: secret, file: "", text: secret}
      vars:
        gale_key_file: /host
        gale_node_key_file: "{{ item.file }}"
        gale_node_key: "{{ item.text }}"
