---
# The commit that this repository is at, built there once. What follows is the same as with packages: the host then has them itself.

# Whoever owns the repository: its playbooks run already.
- name: Read the commit, and how its packages are numbered (eng/package/build.sh)  # noqa: command-instead-of-module
  ansible.builtin.command: git -c safe.directory=* -C {{ playbook_dir }}/../.. {{ item }}
  loop: ["log -1 --format=%H", "log -1 --date=format-local:%Y%m%d%H%M%S --format=git%cd.%h"]
  environment: {TZ: UTC}
  delegate_to: localhost
  become: false
  run_once: true
  changed_when: false
  check_mode: false
  register: dependencies_commit

- name: Check whether it was built before
  ansible.builtin.stat:
    path: /usr/local/src/gale-lb/.built-{{ dependencies_commit.results[0].stdout }}
  register: dependencies_built

- name: Build it
  when: not dependencies_built.stat.exists and not ansible_check_mode
  block:
    - name: Create the archive
      ansible.builtin.tempfile:
        suffix: .tar.gz
      delegate_to: localhost
      become: false
      changed_when: false
      register: dependencies_archive

    - name: Pack the commit  # noqa: command-instead-of-module
      ansible.builtin.command: >-
        git -c safe.directory=* -C {{ playbook_dir }}/../.. archive --format=tar.gz
        -o {{ dependencies_archive.path }} {{ dependencies_commit.results[0].stdout }}
      delegate_to: localhost
      become: false
      changed_when: false

    - name: Remove the sources of another commit
      ansible.builtin.file:
        path: /usr/local/src/gale-lb
        state: absent

    - name: Make a directory for the sources
      ansible.builtin.file:
        path: /usr/local/src/gale-lb
        state: directory
        mode: "0755"

    - name: Unpack the commit
      ansible.builtin.unarchive:
        src: "{{ dependencies_archive.path }}"
        dest: /usr/local/src/gale-lb

    - name: Build the packages
      ansible.builtin.shell:
        cmd: >-
          ./build.sh deps --build && ./build.sh package --suffix {{ dependencies_commit.results[1].stdout }}.host &&
          touch .built-{{ dependencies_commit.results[0].stdout }}
        chdir: /usr/local/src/gale-lb
        creates: /usr/local/src/gale-lb/.built-{{ dependencies_commit.results[0].stdout }}
      environment: "{{ gale_environment }}"

  always:
    - name: Remove the archive
      ansible.builtin.file:
        path: "{{ dependencies_archive.path }}"
        state: absent
      delegate_to: localhost
      become: false
      changed_when: false
      when: dependencies_archive.path is defined
