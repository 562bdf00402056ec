name: release
on:
  push: {tags: ["v[0-9]*"]}
permissions: {contents: write}
jobs:
  publish:
    timeout-minutes: 180
    runs-on: ubuntu-24.04
    container:
      image: debian:12
      # GitHub promises 14 GB, which is too little. The first step deletes tools of the runner.
      volumes: ["/usr/local:/runner/local", "/usr/share:/runner/share"]
    steps:
      - name: free disk space
        run: rm -rf /runner/local/{.ghcup,lib/android} /runner/share/{dotnet,swift} && df -h .
        shell: bash
      - run: apt-get update && apt-get install --yes ca-certificates git make
      - run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v4
        with: {fetch-depth: 0, persist-credentials: false}
      - run: make publish
        env:
          ARCHS: amd64 arm64
          DRAFT_ONLY: "1"
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}
          SIGNING_KEY_PEM: ${{ secrets.SIGNING_KEY_PEM }}
          TAG: ${{ github.ref_name }}
      - uses: actions/upload-artifact@v4
        with:
          name: checksums
          path: |
            dist/version
            dist/kelp-*.sha256
            dist/kelp-*.sig
          if-no-files-found: error
          overwrite: true
  # Only this short job waits for other changes of the list, so a withdrawal never waits for a build.
  list:
    needs: publish
    uses: ./.github/workflows/sign-list.yaml
    with: {add: checksums}
    secrets: inherit
