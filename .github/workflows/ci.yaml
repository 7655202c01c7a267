# CI runs a single command, which is the same on every CI system. Each job does a share of its work.
name: ci
on:
  pull_request:
  push:
    branches: [main]
  workflow_call:
permissions:
  contents: read
concurrency:
  group: ci-${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true
jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        shard: [1/3, 2/3, 3/3]
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      image: debian:trixie
      # The lab's hosts are systemd containers on overlay mounts, which cannot be stacked on the
      # job's own overlay.
      options: >-
        --privileged --cgroupns=host --volume /sys/fs/cgroup:/sys/fs/cgroup:rw --volume /var/lib/pvecm-lab
    defaults:
      run: {shell: bash}
    steps:
    # Without git the checkout is not a repository, and the checks cannot list its files.
    - run: apt-get update && apt-get install --yes --no-install-recommends ca-certificates git
    - uses: actions/checkout@d23441a48e516b6c34aea4fa41551a30e30af803 # v6.1.0
      with:
        persist-credentials: false
    - uses: ./.github/actions/setup
      with:
        build-cache: true
    - run: .ci/run --shard "$SHARD"
      env:
        SHARD: ${{ matrix.shard }}
