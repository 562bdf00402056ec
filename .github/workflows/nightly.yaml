name: nightly
on:
  schedule: [{cron: "17 2 * * *"}]
  workflow_dispatch:
permissions: {contents: read}
jobs:
  test-full:
    timeout-minutes: 360
    runs-on: ubuntu-24.04
    container:
      image: debian:12
      # Test hosts need cgroups, devices, and a directory that is not on an overlay.
      options: --init --privileged --cgroupns=host --volume=/dev:/dev --volume=/var/tmp:/var/tmp
    steps:
      - run: apt-get update && apt-get install --yes ca-certificates git make
      - run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v4
        with: {fetch-depth: 0, persist-credentials: false}
      - run: make test-full
        env:
          KELP_CHAOS_SEED: ${{ github.run_number }} # other faults each night
      - if: failure()
        uses: actions/upload-artifact@v4
        with: {name: test-logs, path: .build/test-logs, include-hidden-files: true}
