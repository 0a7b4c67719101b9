---
- name: Check the Kubernetes clusters before changing any replica
  hosts: lb
  any_errors_fatal: true
  tasks:
    - name: Check the settings
      ansible.builtin.import_role:
        name: kube
        tasks_from: check.yml

- name: Install what gale-kube needs
  hosts: lb
  any_errors_fatal: true
  become: true
  gather_facts: false
  tasks:
    - name: Install the dependencies
      ansible.builtin.import_role:
        name: dependencies
      vars:
        dependencies_packages: "{{ dependencies_packages_kube }}"

- name: Update gale-kube on one replica at a time
  hosts: lb
  serial: 1
  any_errors_fatal: true
  become: true
  gather_facts: false
  roles:
    - role: kube
