name: Audit

# This is separate from CI, because a new advisory must not fail an unrelated change.
on:
  schedule:
    - cron: "17 5 * * *"
  pull_request:
    paths: ["**/package-lock.json"]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  audit:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    strategy:
      fail-fast: false
      matrix:
        folder: [., clients/mobile]
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: npm audit --package-lock-only --omit=dev --audit-level=moderate
        working-directory: ${{ matrix.folder }}
