---
- name: Install the package
  ansible.builtin.include_role:
    name: common
    tasks_from: install.yml
  vars:
    common_package: gale-kube

- name: Set up or remove each cluster
  ansible.builtin.include_tasks: "{{ kube_cluster.state | default('present') }}.yml"
  loop: "{{ gale_kube_clusters | list }}"
  loop_control:
    loop_var: kube_name
  vars:
    kube_cluster: "{{ gale_kube_clusters[kube_name] }}"
    kube_unit: gale-kube@{{ kube_name }}.service
    kube_path: /etc/gale-kube/{{ kube_name }}
  when: common_present.stdout | length > 0 or not ansible_check_mode
