name: change

on:
  pull_request:
  push:
    branches: [main]

permissions:
  contents: read

jobs:
  ci:
    # On GitHub's own runner, the stages that need root are left out.
    runs-on: ${{ vars.CI_RUNNER || 'ubuntu-latest' }}
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # Stages build earlier releases from the history.
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
      - uses: mamba-org/setup-micromamba@v3
      - run: .ci/run ${BASE:+--base "$BASE"}
        env:
          BASE: ${{ github.event.pull_request.base.sha }}
