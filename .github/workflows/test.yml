name: test
on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
permissions:
  contents: read
concurrency:
  group: test-${{ github.ref }}
  cancel-in-progress: true
jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    strategy:
      fail-fast: false
      matrix:
        # The Debian jobs use Node 24.
        node: [20, 22]
    steps:
      - uses: actions/checkout@v4
        with:
          # The compatibility tests build released versions from the history.
          fetch-depth: 0
      - uses: actions/setup-node@v4
        with:
          node-version: ${{ matrix.node }}
          cache: npm
      - run: sudo apt-get update && sudo apt-get install -y redis-server
      - run: npm ci
      - run: npm test
  debian:
    uses: ./.github/workflows/steps.yml
    with:
      steps: '["check test", "extended", "heavy", "spec gauntlet"]'
