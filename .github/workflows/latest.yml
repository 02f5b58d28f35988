# Users install the latest clients and OpenTelemetry packages, whose defaults can change. The other workflows
# test the pinned versions.
name: latest
on:
  schedule:
    - cron: "17 5 * * 1"
  workflow_dispatch:
permissions:
  contents: read
concurrency:
  group: latest-${{ github.ref }}
  cancel-in-progress: true
jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          # The compatibility tests build released versions from the history.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version: 26
      - run: sudo apt-get update && sudo apt-get install -y redis-server
      - name: Pin the latest versions in every workspace
        run: |
          telemetry=$(jq -r '.devDependencies | keys[] | select(startswith("@opentelemetry/"))' package.json)
          for package in ioredis redis iovalkey @valkey/valkey-glide bullmq node-cron @upstash/redis $telemetry; do
            version=$(npm view "$package" version)
            echo "- $package $version" >> "$GITHUB_STEP_SUMMARY"
            sed -i -E "s|(\"$package\": )\"[0-9][^\"]*\"|\1\"$version\"|" package.json {packages,examples}/*/package.json
            # The tests install Upstash's client themselves.
            sed -i -E "s|('$package': )'[0-9][^']*'|\1'$version'|" packages/holdfast/test/suites/upstash.ts
          done
      # The libraries that Holdfast is compared with may not accept a new major version as their peer yet.
      - run: npm install --force
      - run: npm test
      # The standard tests mostly use ioredis and node-redis.
      - run: npx vitest run adapters/reconnect
      # These fail if an undocumented member changes in a way that causes no error. Many are not in `npm test`.
      - run: >-
          npx vitest run adapters/client-fields adapters/client-cache adapters/multi-database
          adapters/contract adapters/shifted-replies adapters/upstash integrations/node-cron
        if: ${{ !cancelled() }}
