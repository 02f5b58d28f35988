# Publishes what `npm run release` has tagged. npm trusts this workflow (its "trusted publisher" setting), so there is no token to keep.
name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
jobs:
  test:
    uses: ./.github/workflows/test.yml
  nightly:
    uses: ./.github/workflows/nightly.yml
  publish:
    needs: [test, nightly]
    permissions:
      contents: read
      id-token: write
    runs-on: ubuntu-latest
    env:
      # npm refuses a prerelease without a dist-tag, and it must not become `latest`.
      DIST_TAG: ${{ contains(github.ref_name, '-') && 'next' || 'latest' }}
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 24
      - run: npm ci
      - run: npm run build
      - run: node scripts/publish-manifest.mjs "$GITHUB_REF_NAME"
      - run: npm publish --provenance --access public --ignore-scripts --tag "$DIST_TAG"
      - run: npm publish ./packages/review --provenance --access public --ignore-scripts --tag "$DIST_TAG"
