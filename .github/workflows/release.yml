name: Release
on:
  push:
    tags: ["v*"]
permissions:
  contents: write
  packages: write
jobs:
  release:
    runs-on: ubuntu-24.04
    container:
      image: debian:12 # as the libraries for ARM64
      options: --privileged --init # the tests load BPF programs, and make network namespaces
    timeout-minutes: 120
    env:
      GALE_REGISTRY: ${{ vars.GALE_REGISTRY }}
    steps:
      - run: |
          apt-get update
          apt-get install -y --no-install-recommends ca-certificates git gh skopeo rpm python3 binutils-aarch64-linux-gnu
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with:
          persist-credentials: false
      - run: ./build.sh deps --build
      - run: ./build.sh release
      - name: Test the programs that were just built
        run: |
          .ci/run native
          GALE_FULL=1 ./build.sh demo --once
      - run: eng/package/publish.sh .build/dist "$GITHUB_REF_NAME"
        env:
          GH_TOKEN: ${{ github.token }}
