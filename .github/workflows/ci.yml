name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

# A new push cancels the pull request's current run. Each push to main gets its own run, which tests its changes.
concurrency:
  group: ${{ github.workflow }}-${{ github.event.pull_request.number || github.sha }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  gate:
    runs-on: ubuntu-24.04
    # Changed test files have no time budget, and may include soak files.
    timeout-minutes: 250
    strategy:
      matrix:
        part: [check, test, full]
    steps:
      - uses: actions/checkout@v6
        with:
          # The compatibility checks and upgrade tests read released commits.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
          cache: npm
      - uses: mamba-org/setup-micromamba@v3
        if: ${{ matrix.part == 'full' }}
        with:
          micromamba-binary-path: ${{ runner.temp }}/bin/micromamba
          init-shell: none
      - uses: actions/setup-python@v6
        if: ${{ matrix.part == 'full' }}
        with:
          python-version: "3.15"
      - uses: actions/setup-go@v6
        if: ${{ matrix.part == 'full' }}
        with:
          go-version-file: clients/go/go.mod
          cache: false
      - uses: actions/setup-java@v5
        if: ${{ matrix.part == 'full' }}
        with:
          distribution: temurin
          java-version: 25
      - name: Install GCC and Maven
        if: ${{ matrix.part == 'full' }}
        run: |
          cd "$RUNNER_TEMP"
          bin/micromamba create -y -q -c conda-forge -p "$PWD/gcc" gcc=16
          mvn -q -B dependency:unpack -Dartifact=org.apache.maven:apache-maven:3.10.3:tar.gz:bin -DoutputDirectory="$PWD"
          ln -s "$PWD/gcc/bin/gcc" "$PWD"/apache-maven-*/bin/mvn bin/
      # Installs without sudo, because root has its own npm cache.
      - run: node tools/setup.mjs --dev
      # Some tests create network namespaces and mounts, which needs root. sudo resets PATH.
      - name: Run checks and tests
        # Shorter than the job's limit, so that the log is still uploaded.
        timeout-minutes: 240
        # Naming the shell turns on pipefail.
        shell: bash
        env:
          PART: ${{ matrix.part }}
          # The previous commit of a forced or first push is not in the history.
          CI_BASE: ${{ github.event.pull_request.base.sha || (!github.event.forced && !github.event.created && github.event.before) || '' }}
        run: |
          # Tests that switch to an unprivileged account must be able to read the checkout.
          sudo chmod o+x "$HOME"
          sudo git config --system --add safe.directory '*'
          sudo env "PATH=$RUNNER_TEMP/bin:$PATH" "CI_BASE=$CI_BASE" .ci/run "$PART" 2>&1 | tee "$RUNNER_TEMP/ci.log"
      - uses: actions/upload-artifact@v6
        if: ${{ failure() }}
        with:
          name: ci-log-${{ matrix.part }}-attempt-${{ github.run_attempt }}
          path: ${{ runner.temp }}/ci.log

  # One result for branch protection, which would count a skipped job as passed.
  ci:
    needs: gate
    if: ${{ always() }}
    runs-on: ubuntu-24.04
    steps:
      - env:
          RESULT: ${{ needs.gate.result }}
        run: test "$RESULT" = success
