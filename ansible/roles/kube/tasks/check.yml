---
- name: Check that there are clusters
  ansible.builtin.assert:
    that: gale_kube_clusters is mapping and gale_kube_clusters | length > 0
    fail_msg: Set gale_kube_clusters for {{ inventory_hostname }}; roles/kube/defaults/main.yml has an example. Nothing was changed.
    quiet: true

# The loops are over names, because Ansible prints the item of a failure.
- name: Check the clusters
  ansible.builtin.assert:
    that:
      - item is match('[A-Za-z0-9_-]{1,63}$') and kube_cluster is mapping
      - kube_cluster | list | difference(['kubeconfig', 'kubeconfig_file', 'token', 'token_file', 'settings', 'state']) | length == 0
      - kube_cluster.state | default('present') in ['present', 'absent']
      - >-
        kube_cluster.state | default('present') == 'absent' or
        (('kubeconfig' in kube_cluster or 'kubeconfig_file' in kube_cluster) and kube_cluster.settings.pools is defined)
    fail_msg: >-
      The cluster {{ item }} in gale_kube_clusters needs a name of letters, digits, '_' and '-', kubeconfig or kubeconfig_file, and
      settings with pools. Its only other keys are token, token_file and state. Nothing was changed.
    quiet: true
  loop: "{{ gale_kube_clusters | list }}"
  vars:
    kube_cluster: "{{ gale_kube_clusters[item] }}"

- name: Check that there is a package
  ansible.builtin.include_role:
    name: common
    tasks_from: check.yml
  vars:
    common_package: gale-kube
    common_secrets: []
    common_security: {}

- name: Check the paths of kubeconfigs and tokens
  ansible.builtin.assert:
    that: item is abs and item is file
    fail_msg: >-
      {{ item }} in gale_kube_clusters is {{ 'no file on this machine' if item is abs else 'not an absolute path' }}. Nothing was changed.
    quiet: true
  loop: >-
    {{ gale_kube_clusters.values() | map('dict2items') | flatten | selectattr('key', 'search', '_file$') | map(attribute='value') | list }}
