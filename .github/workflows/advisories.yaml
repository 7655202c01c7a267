# Looks for known vulnerabilities in the dependencies. New ones are published without any commit.
name: advisories
on:
  schedule:
  - cron: "43 4 * * 1"
  workflow_dispatch:
  workflow_call:
permissions:
  contents: read
defaults:
  run: {shell: bash}
jobs:
  advisories:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    container: debian:bookworm
    steps:
    - run: apt-get update && apt-get install --yes --no-install-recommends ca-certificates git
    - uses: actions/checkout@d23441a48e516b6c34aea4fa41551a30e30af803 # v6.1.0
      with:
        persist-credentials: false
    - uses: ./.github/actions/setup
    - run: cargo xtask advisories
