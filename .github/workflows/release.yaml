name: release
on:
  push: {tags: ["v[0-9]*"]}
permissions: {contents: write}
concurrency: list-of-releases
jobs:
  publish:
    timeout-minutes: 180
    runs-on: ubuntu-24.04
    container: debian:12
    steps:
      - run: apt-get update && apt-get install --yes ca-certificates git make
      - run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v4
        with: {fetch-depth: 0, persist-credentials: false}
      - run: make publish
        env:
          ARCHS: amd64 arm64
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}
          SIGNING_KEY_PEM: ${{ secrets.SIGNING_KEY_PEM }}
          TAG: ${{ github.ref_name }}
