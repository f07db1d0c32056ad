# Builds, signs and publishes the packages and bundles of a version tag. See "Publish a release" in CONTRIBUTING.md.
name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
defaults:
  run:
    shell: bash
jobs:
  # A separate job, so that the build never sees the private key.
  publisher:
    runs-on: ubuntu-latest
    environment: release
    outputs:
      repository: ${{ steps.describe.outputs.repository }}
    steps:
      - id: describe
        env:
          SIGNING_KEY: ${{ secrets.SIGNING_KEY }}
        run: |
          openssl pkey -in <(printf '%s\n' "$SIGNING_KEY") -pubout -out release.pub
          # Each release has its own repository, so that it never changes the bundle of a running cluster.
          echo "repository=oci://ghcr.io/${GITHUB_REPOSITORY,,}/bundle-${GITHUB_REF_NAME,,}" >>"$GITHUB_OUTPUT"
      - uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        with:
          name: key
          path: release.pub
          if-no-files-found: error

  packages:
    needs: publisher
    runs-on: ubuntu-latest
    container: debian:12
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git make openssl
      - uses: actions/checkout@11d5960a326750d5838078e36cf38b85af677262 # v4.4.0
        with:
          persist-credentials: false
      - uses: actions/setup-go@40f1582b2485089dde7abd97c1529aa768e1baff # v5.6.0
        with:
          cache: false
          go-version-file: go.mod # This Go only downloads the toolchain that go-toolchain names.
      - uses: actions/download-artifact@d3f86a106a0bac45b974a628896c90dbdf5c8093 # v4.3.0
        with:
          name: key
          path: bin
      - run: GOTOOLCHAIN=$(cat components/release/go-toolchain) make deps dist VERSION="$GITHUB_REF_NAME" BUNDLE_KEY=bin/release.pub
        env:
          BUNDLE_REPOSITORY: ${{ needs.publisher.outputs.repository }}
      - uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        with:
          name: dist
          path: dist
          if-no-files-found: error

  # The tests start systemd containers as root, and outlast the time limit of a hosted runner.
  soak:
    runs-on: [self-hosted, linux, x64]
    timeout-minutes: 1200
    steps:
      - uses: actions/checkout@11d5960a326750d5838078e36cf38b85af677262 # v4.4.0
        with:
          fetch-depth: 0 # The tests build earlier releases.
          persist-credentials: false
      - uses: actions/setup-go@40f1582b2485089dde7abd97c1529aa768e1baff # v5.6.0
        with:
          cache: false
          go-version-file: go.mod
      - run: make outdated
      - run: make test extended
      - run: make real-clouds
      - run: make soak CLUSTERCTL_EXHAUSTIVE=1

  bundles:
    needs: [packages, soak]
    strategy:
      matrix:
        include:
          - {arch: amd64, runner: ubuntu-24.04}
          - {arch: arm64, runner: ubuntu-24.04-arm}
    runs-on: ${{ matrix.runner }}
    container: debian:12
    env:
      ARCH: ${{ matrix.arch }}
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates gcc git ipset iptables jq libc6-dev libseccomp-dev nftables pkg-config
      - uses: actions/checkout@11d5960a326750d5838078e36cf38b85af677262 # v4.4.0
        with:
          path: source
          persist-credentials: false
      - uses: actions/setup-go@40f1582b2485089dde7abd97c1529aa768e1baff # v5.6.0
        with:
          cache: false
          go-version-file: source/go.mod
      - uses: actions/download-artifact@d3f86a106a0bac45b974a628896c90dbdf5c8093 # v4.3.0
        with:
          name: dist
      - name: Build the bundles with the released binary
        run: |
          GOTOOLCHAIN=$(cat source/components/release/go-toolchain)
          export GOTOOLCHAIN CLUSTERCTL_CACHE=$PWD/$ARCH
          tar -xzf "clusterctl-$GITHUB_REF_NAME-linux-$ARCH.tar.gz" -C /usr/local
          clusterctl version -o json | jq -r '.kubernetes[]' >versions
          while read -r version; do
            clusterctl bundle build --kubernetes "$version" --with aws,storage,ingress,loadbalancer,autoscaler </dev/null
          done <versions
          tar -cf "bundles-$ARCH.tar" "$ARCH/bundles"
      - uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        with:
          name: bundles-${{ matrix.arch }}
          path: bundles-*.tar
          if-no-files-found: error

  # A separate job, so that no component's build runs beside the private key.
  push:
    needs: bundles
    runs-on: ubuntu-latest
    environment: release
    permissions:
      packages: write
    steps:
      - uses: actions/download-artifact@d3f86a106a0bac45b974a628896c90dbdf5c8093 # v4.3.0
        with:
          name: dist
      - uses: actions/download-artifact@d3f86a106a0bac45b974a628896c90dbdf5c8093 # v4.3.0
        with:
          pattern: bundles-*
          path: built
          merge-multiple: true
      - name: Sign and push the bundles
        env:
          SIGNING_KEY: ${{ secrets.SIGNING_KEY }}
          TOKEN: ${{ github.token }}
        run: |
          umask 077
          export DOCKER_CONFIG=$RUNNER_TEMP
          jq -n '{auths: {"ghcr.io": {auth: "\(env.GITHUB_ACTOR):\(env.TOKEN)" | @base64}}}' >"$DOCKER_CONFIG/config.json"
          printf '%s\n' "$SIGNING_KEY" >"$RUNNER_TEMP/key.pem"
          tar -xzf "clusterctl-$GITHUB_REF_NAME-linux-amd64.tar.gz" bin/clusterctl
          repository=$(bin/clusterctl version -o json | jq -er .bundles)
          for arch in amd64 arm64; do
            tar -xf "built/bundles-$arch.tar" -C built
            for version in $(bin/clusterctl version -o json | jq -r '.kubernetes[]'); do
              CLUSTERCTL_CACHE=$PWD/built/$arch bin/clusterctl bundle push "$repository" --arch "$arch" --kubernetes "$version" --key "$RUNNER_TEMP/key.pem"
            done
          done

  publish:
    needs: push
    runs-on: ubuntu-latest
    environment: release
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@d3f86a106a0bac45b974a628896c90dbdf5c8093 # v4.3.0
        with:
          name: dist
          path: dist
      - name: Sign the checksums
        env:
          SIGNING_KEY: ${{ secrets.SIGNING_KEY }}
        run: |
          openssl pkey -in <(printf '%s\n' "$SIGNING_KEY") -pubout -out dist/release.pub
          openssl dgst -sha256 -sign <(printf '%s\n' "$SIGNING_KEY") -out dist/SHA256SUMS.sig dist/SHA256SUMS
          openssl dgst -sha256 -verify dist/release.pub -signature dist/SHA256SUMS.sig dist/SHA256SUMS
      - name: Pull a bundle without a login, as users do
        run: | # If this fails, make the package public and run the job again.
          tar -xzf "dist/clusterctl-$GITHUB_REF_NAME-linux-amd64.tar.gz" bin/clusterctl
          bin/clusterctl bundle pull "$(bin/clusterctl version -o json | jq -er .bundles)" --key dist/release.pub
      - name: Create the release
        env:
          GH_TOKEN: ${{ github.token }}
        run: gh release create "$GITHUB_REF_NAME" dist/* --repo "$GITHUB_REPOSITORY" --verify-tag --generate-notes
