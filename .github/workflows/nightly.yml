name: Nightly

on:
  schedule:
    # GitHub delays or drops scheduled runs most often at the start of an hour.
    - cron: "23 2 * * *"
  workflow_dispatch:
    inputs:
      seed:
        description: The seed of a run to repeat. By default, each part chooses a new one.
      release:
        description: Run the long loops at full length, as a release requires.
        type: boolean

permissions:
  contents: read

jobs:
  nightly:
    runs-on: ubuntu-24.04
    timeout-minutes: 250
    strategy:
      fail-fast: false
      matrix:
        part: [1, 2, 3, 4, 5, 6, 7, 8]
    steps:
      - uses: actions/checkout@v6
        with:
          # The compatibility checks and upgrade tests read released commits.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: ${{ runner.temp }}/bin/micromamba
          init-shell: none
      - uses: actions/setup-python@v6
        with:
          python-version: "3.15"
      - uses: actions/setup-go@v6
        with:
          go-version-file: clients/go/go.mod
          cache: false
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 25
      - name: Install GCC and Maven
        run: |
          cd "$RUNNER_TEMP"
          bin/micromamba create -y -q -c conda-forge -p "$PWD/gcc" gcc=16
          mvn -q -B dependency:unpack -Dartifact=org.apache.maven:apache-maven:3.10.3:tar.gz:bin -DoutputDirectory="$PWD"
          ln -s "$PWD/gcc/bin/gcc" "$PWD"/apache-maven-*/bin/mvn bin/
      # Some tests create network namespaces and mounts, which needs root. sudo resets PATH.
      - name: Run the tests
        # Shorter than the job's limit, so that the results are still uploaded.
        timeout-minutes: 240
        env:
          PART: ${{ matrix.part }}/${{ strategy.job-total }}
          SEED: ${{ inputs.seed }}
          RELEASE: ${{ inputs.release && '1' || '' }}
        run: |
          # Tests that switch to an unprivileged account must be able to read the checkout.
          sudo chmod o+x "$HOME"
          sudo git config --system --add safe.directory '*'
          sudo env "PATH=$RUNNER_TEMP/bin:$PATH" .ci/nightly --part "$PART" --state nightly.json ${SEED:+--seed "$SEED"} ${RELEASE:+--release}
      - name: Collect the regenerated tables
        if: ${{ !cancelled() }}
        run: git diff >regenerated.patch
      - uses: actions/upload-artifact@v6
        if: ${{ !cancelled() }}
        with:
          name: nightly-${{ matrix.part }}-attempt-${{ github.run_attempt }}
          path: |
            nightly.json
            regenerated.patch
