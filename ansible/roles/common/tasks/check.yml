---
# Checks the files for a host before anything is changed. Set by the role: common_package, the name of its package,
# common_secrets, its list of certificates and tokens, and common_security, the keys of [security]. Errors can be shown, because no secret
# is read.

- name: Check that a package exists
  ansible.builtin.assert:
    that: query('ansible.builtin.fileglob', gale_packages ~ '/' ~ common_package ~ '_*_amd64.deb') | length > 0
    fail_msg: There is no {{ common_package }}_*_amd64.deb in {{ gale_packages }}; ./build.sh package makes it. Nothing was changed.
    quiet: true
  when: gale_install_from == 'packages' and not ansible_check_mode

- name: Check the paths of certificates and tokens
  ansible.builtin.assert:
    that: item is abs and item is file
    fail_msg: >-
      {{ item }}, which {{ inventory_hostname }} is to get, is {{ 'no file on this machine' if item is abs else 'not an absolute path' }}.
      {{ 'For a new cluster, bin/galectl key create makes it. ' if item == gale_cluster_key_file else '' }}Nothing was changed.
    quiet: true
  loop: "{{ common_secrets | map(attribute='file') | select }}"

- name: Check that all files for TLS are set
  ansible.builtin.assert:
    that: common_tls | length in [0, 3]
    fail_msg: >-
      The [security] of {{ inventory_hostname }} would have {{ common_tls | join(' and ') }} alone; TLS takes ca, certificate and key.
      Set gale_ca, gale_certificate and gale_key, or gale_ca_file and so on. Nothing was changed.
    quiet: true
  vars:
    common_tls: "{{ ['ca', 'certificate', 'key'] | select('in', common_security) }}"

- name: Check that the playbooks have an API token
  ansible.builtin.assert:
    that: gale_api_token | length > 0
    fail_msg: "{{ inventory_hostname }} is to have API tokens: set gale_api_token to one that may write, for the playbooks. Nothing was changed."
    quiet: true
  when: "'api_token_file' in common_security"

- name: Check that the host can be a replica and a node
  ansible.builtin.assert:
    that: common_shared_remedies | length == 0
    fail_msg: >-
      {{ inventory_hostname }} is in the groups lb and node: {{ common_shared_remedies | join('; ') }}. Nothing was changed.
    quiet: true
  when: inventory_hostname in common_shared_hosts
