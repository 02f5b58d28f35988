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
  pack:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 24
      - run: npm ci
      - run: npm run build
      - run: node scripts/publish-manifest.mjs "$GITHUB_REF_NAME"
      - run: npm pack --ignore-scripts . ./packages/review
      - uses: actions/upload-artifact@v7
        with:
          name: tarballs
          path: holdfast-*.tgz
          if-no-files-found: error
  # Only this job may publish, so it runs no code of the repository or of its dependencies.
  publish:
    needs: [test, nightly, pack]
    permissions:
      id-token: write
    runs-on: ubuntu-latest
    timeout-minutes: 10
    # npm accepts a version only once, so a failed package has to be repeatable without the other.
    strategy:
      fail-fast: false
      matrix:
        package: [holdfast, holdfast-review]
    env:
      PACKAGE: ${{ matrix.package }}
      # npm refuses a prerelease without a dist-tag, and it must not become `latest`.
      DIST_TAG: ${{ contains(github.ref_name, '-') && 'next' || 'latest' }}
    steps:
      - uses: actions/setup-node@v4
        with:
          node-version: 24
      - uses: actions/download-artifact@v8
        with:
          name: tarballs
      - run: npm publish "./$PACKAGE-${GITHUB_REF_NAME#v}.tgz" --provenance --access public --ignore-scripts --tag "$DIST_TAG"
