---
galaxy_info:
  role_name: common
  author: The GaleLB authors
  description: What the roles lb, node and kube have in common
  license: Apache-2.0
  min_ansible_version: "2.14"
  platforms:
    - name: Debian
      versions: [bookworm]
    - name: Ubuntu
      versions: [all]
dependencies: []
