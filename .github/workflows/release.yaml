# A tag creates a release: the agent package and the operator image for both architectures, the
# chart, and the manifest for kubectl.
name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
jobs:
  build:
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    # The oldest Debian that the agent supports. Binaries linked here also run on newer releases.
    container: debian:bookworm
    defaults:
      run: {shell: bash}
    steps:
    # Without git the checkout has no history, and the image needs it to record its commit.
    - run: apt-get update && apt-get install --yes --no-install-recommends ca-certificates git
    - uses: actions/checkout@v4
    - uses: ./.github/actions/setup
    - run: cargo xtask package --release
    - run: cargo xtask image --release
    - run: |
        cargo build --release --package kubectl-pvecm
        cp target/release/kubectl-pvecm "target/kubectl-pvecm-linux-$(dpkg --print-architecture)"
    - uses: actions/upload-artifact@v4
      with:
        name: ${{ matrix.runner }}
        path: |
          target/debian/*.deb
          target/image/*.tar
          target/image/*.json
          target/kubectl-pvecm-linux-*
        if-no-files-found: error
  publish:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
    - uses: actions/checkout@v4
    - uses: actions/download-artifact@v4
      with:
        path: release
        merge-multiple: true
    - run: helm package charts/pvecm-operator --destination release
    - env:
        GH_TOKEN: ${{ github.token }}
        TAG: ${{ github.ref_name }}
      run: |
        cp manifests/install.yaml release/
        find release -mindepth 2 -type f -exec mv --target-directory release {} +
        (cd release && find . -type f ! -name SHA256SUMS -printf '%P\0' | xargs -0 sha256sum > SHA256SUMS)
        find release -type f -exec gh release create "$TAG" --verify-tag --generate-notes {} +
