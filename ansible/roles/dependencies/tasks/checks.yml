---
# Checks a host and changes nothing. Each error is one sentence that names the host.

- name: Read the time of this machine before
  ansible.builtin.set_fact:
    dependencies_before: "{{ lookup('pipe', 'date +%s') }}"

- name: Read clock and kernel
  ansible.builtin.command: "{{ item }}"
  loop: [date +%s, uname -r]
  register: dependencies_read
  changed_when: false
  check_mode: false

- name: Read the time of this machine after
  ansible.builtin.set_fact:
    dependencies_after: "{{ lookup('pipe', 'date +%s') }}"

- name: Look for the kernel's type information
  ansible.builtin.stat:
    path: /sys/kernel/btf/vmlinux
  register: dependencies_btf

- name: Check the operating system
  ansible.builtin.assert:
    that: >-
      ansible_facts.architecture == 'x86_64' and
      ((ansible_facts.distribution == 'Debian' and ansible_facts.distribution_version is version('12', '>=')) or
      (ansible_facts.distribution == 'Ubuntu' and ansible_facts.distribution_version is version('24.04', '>=')))
    fail_msg: >-
      {{ inventory_hostname }} runs {{ ansible_facts.distribution }} {{ ansible_facts.distribution_version }} on {{ ansible_facts.architecture }};
      Debian 12 or newer or Ubuntu 24.04 or newer on x86_64 is needed. Nothing was changed.
    quiet: true

- name: Check the kernel version
  ansible.builtin.assert:
    that: (dependencies_read.results[1].stdout | regex_search('^[0-9]+[.][0-9]+')) is version('5.10', '>=')
    fail_msg: >-
      {{ inventory_hostname }} runs kernel {{ dependencies_read.results[1].stdout }}; 5.10 or newer is needed. Nothing was changed.
    quiet: true
  when: dependencies_bpf | bool

- name: Check for BTF
  ansible.builtin.assert:
    that: dependencies_btf.stat.exists
    fail_msg: >-
      The kernel of {{ inventory_hostname }} has no BTF (/sys/kernel/btf/vmlinux is missing); one built with CONFIG_DEBUG_INFO_BTF is needed.
      Nothing was changed.
    quiet: true
  when: dependencies_bpf | bool

- name: Check that the interfaces exist
  ansible.builtin.assert:
    that: item in ansible_facts.interfaces
    fail_msg: >-
      {{ inventory_hostname }} has no interface {{ item }}; it has {{ ansible_facts.interfaces | sort | join(', ') }}.
      Set gale_private_interface and gale_public_interface in the inventory. Nothing was changed.
    quiet: true
  loop: "{{ dependencies_interfaces }}"

# A link-local address does not count, because others cannot connect to it by its address alone.
- name: Check that the interfaces have addresses
  ansible.builtin.assert:
    that: >-
      dependencies_facts.ipv4 is defined or
      dependencies_facts.ipv6 | default([]) | rejectattr('scope', 'equalto', 'link') | list | length > 0
    fail_msg: >-
      The interface {{ item }} of {{ inventory_hostname }} has no address{{ ' but a link-local one' if dependencies_facts.ipv6 is defined else '' }};
      it needs one before GaleLB starts. Nothing was changed.
    quiet: true
  loop: "{{ dependencies_interfaces | reject('in', dependencies_unnumbered) | list }}"
  vars:
    dependencies_facts: "{{ ansible_facts[item | replace('-', '_')] }}"

- name: Check the clock
  ansible.builtin.assert:
    that: (dependencies_off | int | abs) <= (gale_clock_seconds_max | int)
    fail_msg: >-
      The clock of {{ inventory_hostname }} is {{ dependencies_off | int | abs }} s {{ 'ahead of' if dependencies_off | int > 0 else 'behind' }} this machine's;
      at most {{ gale_clock_seconds_max }} s are accepted. Nothing was changed.
    quiet: true
  vars:
    # It was read between the two times here, which on a busy machine may be far apart: only what is outside of both is wrong for sure.
    dependencies_clock: "{{ dependencies_read.results[0].stdout | int }}"
    dependencies_off: >-
      {{ [(dependencies_clock | int) - (dependencies_after | int), 0] | max + [(dependencies_clock | int) - (dependencies_before | int), 0] | min }}

# The drivers matter only with xdp_mode = "native". Otherwise gale-lb uses TC if a driver does not support XDP.
- name: Read the interfaces' drivers
  ansible.builtin.shell: >-
    if driver=$(readlink -e /sys/class/net/{{ item }}/device/driver); then basename "$driver";
    else sed -n 's/^DEVTYPE=//p' /sys/class/net/{{ item }}/uevent; fi
  loop: "{{ dependencies_interfaces }}"
  register: dependencies_drivers
  changed_when: false
  check_mode: false
  when: dependencies_native

# Towards nodes gale-lb uses the card below a VLAN.
- name: Check that the drivers support native XDP
  ansible.builtin.assert:
    that: item.stdout not in dependencies_generic_drivers or (item.stdout == 'vlan' and item.item not in [gale_public_interface] | flatten)
    fail_msg: >-
      The interface {{ item.item }} of {{ inventory_hostname }} takes no native XDP program: its driver is {{ item.stdout }}.
      Use another card, or leave gale_data_plane.xdp_mode at auto. Nothing was changed.
    quiet: true
  loop: "{{ dependencies_drivers.results }}"
  loop_control:
    label: "{{ item.item }}"
  when: dependencies_native
