---
galaxy_info:
  role_name: kube
  author: The GaleLB authors
  description: Installs, configures and restarts gale-kube
  license: Apache-2.0
  min_ansible_version: "2.14"
  platforms:
    - name: Debian
      versions: [bookworm]
    - name: Ubuntu
      versions: [all]
# Only for its defaults.
dependencies:
  - role: common
