name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

# A new push cancels the pull request's current run. Runs on main are never canceled once they have started.
concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  ci:
    runs-on: ubuntu-24.04
    timeout-minutes: 35
    steps:
      - uses: actions/checkout@v6
        with:
          # The compatibility checks and upgrade tests read released commits.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 24
      # Some tests create network namespaces and mounts, which needs root. sudo resets PATH.
      - name: Run checks and tests
        env:
          # A push has no base, because the run of the previous push may have been canceled while it was queued.
          CI_BASE: ${{ github.event.pull_request.base.sha }}
        run: |
          # Tests that switch to an unprivileged account must be able to read the checkout.
          sudo chmod o+x "$HOME"
          sudo git config --system --add safe.directory '*'
          sudo env "PATH=$PATH" "CI_BASE=$CI_BASE" .ci/run
