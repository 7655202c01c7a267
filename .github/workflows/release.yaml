# A tag creates a release: both Debian packages, the operator's image, the chart, the manifest for
# kubectl, and the plugin with its krew manifest.
name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
defaults:
  run: {shell: bash}
jobs:
  version:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
    - uses: actions/checkout@v4
    - name: Compare the tag with the versions of the workspace and the chart
      run: |
        version=${GITHUB_REF_NAME#v}
        grep -Fx "version = \"$version\"" Cargo.toml
        grep -Fx "version: $version" charts/pvecm-operator/Chart.yaml
        grep -Fx "appVersion: $version" charts/pvecm-operator/Chart.yaml
  packages:
    needs: version
    runs-on: ubuntu-24.04
    # The server's package compiles Kubernetes and etcd.
    timeout-minutes: 120
    # The oldest Debian that the packages support. Binaries linked here also run on newer releases.
    container: debian:bookworm
    steps:
    # Without git the checkout has no history, and the image needs it to record its commit.
    - run: apt-get update && apt-get install --yes --no-install-recommends ca-certificates git
    - uses: actions/checkout@v4
    - uses: ./.github/actions/setup
    - run: .github/release/check-advisories
    - run: cargo xtask package --release
    - run: cargo xtask image --release
    - run: |
        mkdir release
        cp target/debian/pvecm-{agent,server}_*.deb target/image/*.{tar,json} release
    - uses: actions/upload-artifact@v4
      with:
        name: packages
        path: release
  plugin:
    needs: version
    strategy:
      matrix:
        include:
        - {os: linux, arch: amd64, runner: ubuntu-24.04, target: x86_64-unknown-linux-musl}
        - {os: linux, arch: arm64, runner: ubuntu-24.04-arm, target: aarch64-unknown-linux-musl}
        - {os: darwin, arch: amd64, runner: macos-15, target: x86_64-apple-darwin}
        - {os: darwin, arch: arm64, runner: macos-15, target: aarch64-apple-darwin}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 45
    env:
      TARGET: ${{ matrix.target }}
    steps:
    - uses: actions/checkout@v4
    # A static glibc would load the user's name service modules, so Linux builds use musl.
    - if: matrix.os == 'linux'
      run: |
        sudo apt-get update && sudo apt-get install --yes --no-install-recommends musl-tools
        echo TARGET_CC=musl-gcc >> "$GITHUB_ENV"
    - run: |
        rustup toolchain install 1.95.0 --profile minimal --target "$TARGET"
        cargo +1.95.0 build --release --locked --package kubectl-pvecm --target "$TARGET"
        cargo +1.95.0 xtask notices "$TARGET" > THIRD-PARTY-NOTICES
    - run: .github/release/pack-plugin "target/$TARGET/release/kubectl-pvecm" THIRD-PARTY-NOTICES ${{ matrix.os }} ${{ matrix.arch }} release
    - uses: actions/upload-artifact@v4
      with:
        name: plugin-${{ matrix.os }}-${{ matrix.arch }}
        path: release
  publish:
    needs: [packages, plugin]
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      contents: write
      packages: write
    steps:
    - uses: actions/checkout@v4
    - uses: actions/download-artifact@v4
      with:
        path: release
        merge-multiple: true
    - name: Add the chart, the manifests and the checksums
      run: |
        helm package charts/pvecm-operator --destination release
        cp manifests/install.yaml release
        .github/release/krew-manifest "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" "$GITHUB_REF_NAME" release > release/pvecm.yaml
        (cd release && sha256sum -- *) > SHA256SUMS
        mv SHA256SUMS release
    # The repository variable REGISTRY is HOST/PATH. The job's own token works for GitHub's registry.
    - name: Push the image and the chart to a registry
      if: vars.REGISTRY != ''
      env:
        REGISTRY: ${{ vars.REGISTRY }}
        USERNAME: ${{ secrets.REGISTRY_USERNAME || github.actor }}
        PASSWORD: ${{ secrets.REGISTRY_PASSWORD || github.token }}
      run: |
        version=${GITHUB_REF_NAME#v}
        podman login "${REGISTRY%%/*}" --username "$USERNAME" --password-stdin <<< "$PASSWORD"
        podman manifest create operator
        for image in release/pvecm-operator_*.tar; do podman manifest add operator "oci-archive:$image"; done
        podman manifest push --all operator "docker://$REGISTRY/pvecm-operator:$version"
        # This copy of the chart refers to the image beside it.
        sed -i "s|^  repository: pvecm-operator$|  repository: $REGISTRY/pvecm-operator|" charts/pvecm-operator/values.yaml
        helm package charts/pvecm-operator
        helm registry login "${REGISTRY%%/*}" --username "$USERNAME" --password-stdin <<< "$PASSWORD"
        helm push "pvecm-operator-$version.tgz" "oci://$REGISTRY/charts"
    - env:
        GH_TOKEN: ${{ github.token }}
      run: gh release create "$GITHUB_REF_NAME" --verify-tag --generate-notes release/*
