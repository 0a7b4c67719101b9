---
# The group stays in GaleLB with its addresses, and its services keep working.
- name: Stop the instance {{ kube_name }}
  ansible.builtin.systemd:
    name: "{{ kube_unit }}"
    state: stopped
    enabled: false

- name: Remove the files of {{ kube_name }}
  ansible.builtin.file:
    path: "{{ kube_path }}.{{ item }}"
    state: absent
  loop: [toml, kubeconfig, token]
