---
# Given by the playbook: the interfaces that must exist, and the packages to install.
dependencies_interfaces: []
dependencies_packages: []
# Those of the interfaces that need no address.
dependencies_unnumbered: []

# Whether the host loads packet programs, and so needs a recent kernel with BTF.
dependencies_bpf: true

# Whether the settings insist on XDP programs in the drivers, and drivers and kinds of interfaces that are known to take none.
dependencies_native: false
dependencies_generic_drivers: [e1000, e1000e, r8169, tg3, 8139cp, 8139too, bridge, vlan, macvlan, ipvlan, wlan, wwan]

dependencies_packages_lb: [libbpf1, libelf1, zlib1g, "{{ dependencies_libssl }}", libstdc++6, procps, ethtool, iproute2]
dependencies_packages_node: [libbpf1, libelf1, zlib1g, "{{ dependencies_libssl }}", libstdc++6]
dependencies_packages_kube: ["{{ dependencies_libssl }}", libstdc++6]

# Debian 13 and Ubuntu 24.04 renamed it.
dependencies_libssl: >-
  {{ 'libssl3t64' if (ansible_facts.distribution == 'Debian' and ansible_facts.distribution_major_version is version('13', '>='))
  or (ansible_facts.distribution == 'Ubuntu') else 'libssl3' }}

# What the tests of ./build.sh e2e --hosts use on every host, with gale_e2e_tools: to ask, to cut a host off, to look at packets and maps.
dependencies_packages_e2e:
  - curl
  - nftables
  - tcpdump
  - "{{ 'linux-tools-' ~ ansible_facts.kernel if ansible_facts.distribution == 'Ubuntu' else 'bpftool' }}"
