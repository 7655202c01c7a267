# Runs every test, including the scenarios that are too long for a pull request, and new seeds of the
# simulation.
name: nightly
on:
  schedule:
  - cron: "17 1 * * *"
  workflow_dispatch:
permissions:
  contents: read
concurrency:
  group: nightly
jobs:
  all:
    strategy:
      fail-fast: false
      matrix:
        shard: [1/4, 2/4, 3/4, 4/4]
    runs-on: ubuntu-24.04
    timeout-minutes: 180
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
        fetch-depth: 0 # The upgrade tests build the previous release from the history.
    - uses: ./.github/actions/setup
      with:
        build-cache: true
    # The scenarios with a kubelet take their programs from conda-forge.
    - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
      with:
        micromamba-binary-path: /usr/local/bin/micromamba
        init-shell: none
    - run: .ci/run --all --shard "$SHARD"
      env:
        SHARD: ${{ matrix.shard }}
  seeds:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    container:
      image: debian:trixie
    defaults:
      run: {shell: bash}
    steps:
    - run: apt-get update && apt-get install --yes --no-install-recommends ca-certificates git
    - uses: actions/checkout@d23441a48e516b6c34aea4fa41551a30e30af803 # v6.1.0
      with:
        persist-credentials: false
    - uses: ./.github/actions/setup
    # Each day has its own range, so no seed repeats.
    - run: |
        seeds=2000
        day=$(($(date +%s) / 86400))
        from=$((day * seeds))
        echo "seeds $from to $((from + seeds - 1))"
        cargo xtask sim --from "$from" --seeds "$seeds"
