# A tag creates a release with the files that `cargo xtask release` writes. It needs no settings.
# A manual run does everything but publish, and keeps the files as the artifact `release`.
name: release
on:
  push:
    tags: ["v*"]
  workflow_dispatch:
permissions:
  contents: read
defaults:
  run: {shell: bash}
jobs:
  advisories:
    uses: ./.github/workflows/advisories.yaml
  test:
    uses: ./.github/workflows/ci.yaml
  # The platforms that the job `build` has no compiler for. The release lacks an archive that fails here.
  plugin:
    continue-on-error: true
    strategy:
      fail-fast: false
      matrix:
        include:
        - {runner: ubuntu-24.04-arm, target: aarch64-unknown-linux-musl}
        - {runner: macos-15, target: x86_64-apple-darwin}
        - {runner: macos-15, target: aarch64-apple-darwin}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 45
    env:
      TARGET: ${{ matrix.target }}
    steps:
    - uses: actions/checkout@d23441a48e516b6c34aea4fa41551a30e30af803 # v6.1.0
      with:
        persist-credentials: false
    # Outside a container, xtask is not root and cannot install it.
    - if: runner.os == 'Linux'
      run: sudo apt-get update && sudo apt-get install --yes --no-install-recommends musl-tools
    - run: |
        rustup toolchain install 1.95.0 --profile minimal
        cargo +1.95.0 xtask plugin "$TARGET"
    - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
      with:
        name: plugin-${{ matrix.target }}
        path: target/plugin
        if-no-files-found: error
  build:
    needs: [advisories, test, plugin]
    runs-on: ubuntu-24.04
    # The server's package compiles Kubernetes and etcd.
    timeout-minutes: 180
    # The oldest Debian that the packages support. Binaries linked here also run on newer releases.
    container: debian:bookworm
    steps:
    # Without git the checkout has no history, and the image needs it to record its commit.
    - run: apt-get update && apt-get install --yes --no-install-recommends ca-certificates git
    - uses: actions/checkout@d23441a48e516b6c34aea4fa41551a30e30af803 # v6.1.0
      with:
        persist-credentials: false
    - uses: ./.github/actions/setup
    - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
      with:
        pattern: plugin-*
        path: target/plugin
        merge-multiple: true
    - run: cargo xtask release --repository "$GITHUB_REPOSITORY" ${TAG:+--tag "$TAG"} --plugins target/plugin
      env:
        TAG: ${{ github.event_name == 'push' && github.ref_name || '' }}
    - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
      with:
        name: release
        path: target/dist
        if-no-files-found: error
  # The only job that may write. It runs no code of the repository or its dependencies.
  publish:
    needs: build
    if: github.event_name == 'push'
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      attestations: write
      contents: write
      id-token: write
      packages: write
    env:
      GH_TOKEN: ${{ github.token }}
    steps:
    - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
      with:
        name: release
    - run: sha256sum --check SHA256SUMS
    # Signs with the workflow's identity, so the repository needs no key.
    - uses: actions/attest-build-provenance@977bb373ede98d70efdf65b84cb5f73e068dcc2a # v3.0.0
      with:
        subject-checksums: SHA256SUMS
    - name: Create the release as a draft, unless an earlier attempt has done that
      run: |
        gh release view "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" > /dev/null ||
          gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --draft --verify-tag --generate-notes
        gh release upload "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --clobber ./*
    - name: Push the image to the name in install.yaml, and the chart beside it
      run: |
        image=$(sed -n 's/^ *image: //p' install.yaml)
        registry=${image%%/*}
        skopeo login "$registry" --username "$GITHUB_ACTOR" --password-stdin <<< "$GH_TOKEN"
        skopeo copy --preserve-digests "oci-archive:$(echo pvecm-operator_*.tar)" "docker://$image"
        helm registry login "$registry" --username "$GITHUB_ACTOR" --password-stdin <<< "$GH_TOKEN"
        helm push pvecm-operator-*.tgz "oci://${image%/*}/charts"
    - run: gh release edit "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --draft=false
