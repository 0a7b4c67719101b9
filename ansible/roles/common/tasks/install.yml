---
# Installs the newest package named common_package. common_present.stdout is the version that was installed before.

- name: Find the newest package
  ansible.builtin.include_tasks: newest.yml

- name: Read the installed version
  ansible.builtin.command: dpkg-query -W -f ${Version} {{ common_package }}
  register: common_present
  changed_when: false
  failed_when: false
  check_mode: false

- name: Compare with the new files
  ansible.builtin.set_fact:
    common_upgrades: "{{ common_version | length > 0 and common_present.stdout != common_version }}"

- name: Create the directory for packages
  ansible.builtin.file:
    path: /var/cache/gale
    state: directory
    mode: "0755"

- name: Copy the package to the host
  ansible.builtin.copy:
    src: "{{ common_deb }}"
    dest: /var/cache/gale/
    mode: "0644"
    remote_src: "{{ gale_install_from == 'source' }}"
  when: common_upgrades

# An upgrade restarts the service. Under L4, a node stays in the rings meanwhile. The configuration of the host is kept.
- name: Install it
  ansible.builtin.apt:
    deb: /var/cache/gale/{{ common_deb | basename }}
    dpkg_options: force-confdef,force-confold
  when: common_upgrades and not ansible_check_mode
