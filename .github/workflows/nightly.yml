name: Nightly
on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  nightly:
    runs-on: ubuntu-24.04
    timeout-minutes: 330
    strategy:
      fail-fast: false
      matrix:
        part: [1, 2, 3, 4]
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with:
          fetch-depth: 0 # upgrades begin with released commits
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@f457c30a868e4760d3a6fcea5f25dc655b8edf39 # v3
        with:
          init-shell: none
      - name: Let root get Kubernetes and compilers from conda-forge
        run: sudo install ~/micromamba-bin/micromamba /usr/local/bin/
      - run: sudo --preserve-env=CI ./build.sh deps
      - name: Install what boots kernels and hosts, and what checks packages
        run: |
          sudo apt-get install -y --no-install-recommends qemu-system-x86 virtiofsd busybox-static cpio kmod \
            wireguard-tools debian-archive-keyring debootstrap lintian mandoc locales qemu-system-arm binutils-aarch64-linux-gnu
      - run: sudo --preserve-env=CI,GALE_KERNELS_MIRROR ./build.sh nightly --part ${{ matrix.part }}/4
        env:
          GALE_KERNELS_MIRROR: ${{ vars.GALE_KERNELS_MIRROR }} # Ubuntu's apt knows no mirror of Debian
      - name: Keep the logs
        if: always()
        uses: actions/upload-artifact@b7c566a772e6b6bfb58ed0dc250532a479d7789f # v6.0.0
        with:
          name: nightly-${{ matrix.part }}
          path: .build/nightly
          include-hidden-files: true
          retention-days: 30
