---
# What the tests of ./build.sh e2e --hosts need beyond what playbooks/lb.yml and playbooks/node.yml do: the service that nodes balance,
# and, where the inventory has such hosts, a spare that can run gale-lb and a client that can keep packets.

- name: Give nodes a page to balance
  hosts: node
  become: true
  tasks:
    - name: Create the directories for its files
      ansible.builtin.file:
        path: /var/lib/gale-page/{{ item }}
        state: directory
        mode: "0755"
      loop: [servers, hosts]

    - name: Copy its files
      ansible.builtin.copy:
        src: "{{ playbook_dir }}/../../e2e/{{ item }}"
        dest: /var/lib/gale-page/{{ item }}
        mode: "0755"
      loop: [servers/http_node.py, hosts/page.sh]

    - name: Install it, with the name that the tests know the node by
      ansible.builtin.command: /var/lib/gale-page/hosts/page.sh {{ gale_service_port | default(8080) }} {{ e2e_name }}
      changed_when: true
      vars:
        e2e_name: "{{ inventory_hostname if inventory_hostname is match('[0-9.]+$') else inventory_hostname.split('.')[0] }}"

- name: Install what is needed on spares and clients
  hosts: spare:client
  become: true
  tasks:
    - name: Install the dependencies
      ansible.builtin.import_role:
        name: dependencies
      vars:
        dependencies_packages: "{{ dependencies_packages_lb if 'spare' in group_names else [] }}"
