name: Release

# A tag also creates a draft release. Other runs only build and test the packages.
on:
  push:
    tags: ["v*"]
  schedule:
    - cron: "41 4 * * 1"
  workflow_dispatch:

permissions:
  contents: read

defaults:
  run:
    # Naming the shell turns on pipefail.
    shell: bash

jobs:
  packages:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - uses: actions/setup-python@v6
        with:
          python-version: "3.15"
      - run: npm run package -- npm libraries wheels helm sbom --to release
      - run: .ci/smoke/npm release/parley-[0-9]*.tgz
      - uses: actions/upload-artifact@v6
        with:
          name: release-packages
          path: release

  debian:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: npm run package -- deb --to release
      - run: sudo .ci/smoke/debian release/*.deb
      - uses: actions/upload-artifact@v6
        with:
          name: release-debian-${{ matrix.runner }}
          path: release

  image:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { runner: ubuntu-24.04, architecture: amd64 }
          - { runner: ubuntu-24.04-arm, architecture: arm64 }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - run: docker build --tag parley .
      - run: .ci/smoke/image
      - name: Save the image
        id: save
        env:
          ARCHITECTURE: ${{ matrix.architecture }}
        run: |
          version=$(docker run --rm parley parley --version)
          file=release/parley-image-$version-$ARCHITECTURE
          mkdir release
          docker tag parley "parley:$version"
          docker save parley:latest "parley:$version" | gzip >"$file.tar.gz"
          echo "file=$file" >>"$GITHUB_OUTPUT"
      # Unlike the SBOM of the other packages, this one includes Debian's packages.
      # This third-party action could modify the saved image, so it is pinned to a commit.
      - uses: anchore/sbom-action@e22c389904149dbc22b58101806040fa8d37a610 # v0.24.0
        with:
          image: docker:parley:latest
          format: cyclonedx-json
          output-file: ${{ steps.save.outputs.file }}.cdx.json
          upload-artifact: false
          upload-release-assets: false
      - uses: actions/upload-artifact@v6
        with:
          name: release-image-${{ matrix.architecture }}
          path: release

  kind:
    needs: [packages, image]
    runs-on: ubuntu-24.04
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v7
        with:
          pattern: release-{packages,image-amd64}
          merge-multiple: true
          path: release
      - run: docker load --input release/parley-image-*.tar.gz
      - run: .ci/smoke/kind release/parley-chart-*.tgz

  macos:
    needs: packages
    runs-on: macos-26
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - uses: actions/download-artifact@v7
        with:
          name: release-packages
          path: ${{ runner.temp }}/release
      - run: .ci/smoke/npm "$RUNNER_TEMP"/release/parley-[0-9]*.tgz
      - run: npm test

  android:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      # React Native's Gradle plugin requires a Java 17 toolchain.
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 17
      - run: .ci/smoke/android

  ios:
    runs-on: macos-26
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: .ci/smoke/ios

  publish:
    needs: [packages, debian, image, kind, macos, android, ios]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    env:
      TAG: ${{ github.ref_type == 'tag' && github.ref_name || '' }}
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v7
        with:
          pattern: release-*
          merge-multiple: true
          path: release
      - run: .ci/checksums release "$TAG"
      - name: Create a draft release
        if: ${{ env.TAG != '' }}
        env:
          GH_TOKEN: ${{ github.token }}
        run: gh release create "$TAG" --draft --verify-tag --title "Parley ${TAG#v}" --notes 'See CHANGELOG.md.' release/*
