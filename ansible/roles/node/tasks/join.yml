---
# Each node has a token of its own, which exists only on that node. It gets a new one if the cluster does not know it with the present key.

- name: Find the replicas that are ready
  ansible.builtin.include_role:
    name: lb
    tasks_from: ready.yml

- name: Read the name of its token
  ansible.builtin.command: cut -s -d. -f2 {{ node_join.node_token_file }}
  register: node_token_name
  changed_when: false
  failed_when: false

- name: Check that it has a token or can get one
  ansible.builtin.assert:
    that: lb_ready | length > 0 or node_token_name.stdout | length > 0
    fail_msg: No replica is ready to create a token for {{ inventory_hostname }}. Run lb.yml first.
    quiet: true

- name: Replace a missing or unknown token
  when: lb_ready | length > 0
  vars:
    node_galectl: galectl --api http://127.0.0.1:{{ lb_apis[lb_ready | first] }}
  block:
    - name: Read the key and the tokens of the cluster
      ansible.builtin.command: "{{ node_galectl }} {{ item }}"
      delegate_to: "{{ lb_ready | first }}"
      loop: [key show, tokens -o json]
      register: node_access
      changed_when: false

    - name: Create a token
      ansible.builtin.command: >-
        {{ node_galectl }} tokens create {{ inventory_hostname[:48] | regex_replace('[^a-zA-Z0-9-]', '-') }}-{{ now(fmt='%s') }} node
      delegate_to: "{{ lb_ready | first }}"
      register: node_token_made
      changed_when: true
      failed_when: false
      no_log: true
      when: >-
        node_token_name.stdout not in (node_access.results[1].stdout | from_json).tokens
        | selectattr('key', 'in', node_access.results[0].stdout_lines[0]) | map(attribute='name')

    - name: Say why it was refused
      ansible.builtin.fail:
        msg: "{{ node_token_made.stderr }}"
      when: node_token_made.rc | default(0) != 0

    - name: Install the new token
      ansible.builtin.copy:
        content: "{{ node_token_made.stdout }}\n"
        dest: "{{ node_join.node_token_file }}"
        owner: root
        group: gale-node
        mode: "0640"
      no_log: true
      notify: Restart gale-node
      when: node_token_made.rc is defined
