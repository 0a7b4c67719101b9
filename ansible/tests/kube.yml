---
- name: Test the configuration of gale-kube
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Compare a cluster with a token and settings
      ansible.builtin.assert:
        that: >-
          written.splitlines()[3:] == ['group = "east"', 'kubeconfig = "/etc/gale-kube/prod.kubeconfig"', 'api = "http://127.0.0.1:5560"',
          'token_file = "/etc/gale-kube/prod.token"', 'pools = ["a", "b"]', 'without_class = true', 'node_check_port = 4240']
        fail_msg: "{{ written }}"
        quiet: true
      vars:
        gale_api_port: 5560
        kube_name: prod
        kube_path: /etc/gale-kube/prod
        kube_cluster: {token: secret, settings: {group: east, pools: [a, b], without_class: true, node_check_port: 4240}}
        written: "{{ lookup('ansible.builtin.template', '../roles/kube/templates/kube.toml.j2') }}"
