# Runs make in a job of the other workflows, with the caches of Go and staticcheck.
name: make
on:
  workflow_call:
    inputs:
      arguments: {type: string, required: true}
      # Jobs that compile with the same flags share a cache.
      cache: {type: string, default: build}
      name: {type: string, required: true}
      minutes: {type: number, required: true}
permissions: {contents: read}
jobs:
  make:
    timeout-minutes: ${{ inputs.minutes }}
    runs-on: ubuntu-24.04
    container:
      image: debian:12
      # Test hosts need cgroups, devices, and a directory that is not on an overlay.
      options: --init --privileged --cgroupns=host --volume=/dev:/dev --volume=/var/tmp:/var/tmp
      # GitHub promises 14 GB, which is too little. The first step deletes tools of the runner.
      volumes: ["/usr/local:/runner/local", "/usr/share:/runner/share"]
    env:
      GOCACHE: /cache/go-build
      GOMODCACHE: /cache/go-modules
      STATICCHECK_CACHE: /cache/staticcheck
    steps:
      - name: free disk space
        run: rm -rf /runner/local/{.ghcup,lib/android} /runner/share/{dotnet,swift} && df -h .
        shell: bash
      - run: apt-get update && apt-get install --yes ca-certificates git make zstd
      - run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v4
        with: {fetch-depth: 0, persist-credentials: false}
      # Nearly all of a cache is from dependencies, so it is saved again only when they change.
      - id: cache
        uses: actions/cache/restore@v4
        with:
          path: /cache
          key: ${{ inputs.cache }}-${{ hashFiles('**/go.mod', 'Makefile') }}
          restore-keys: ${{ inputs.cache }}-
      - run: make ${{ inputs.arguments }}
        env:
          # Other faults each night.
          KELP_CHAOS_SEED: ${{ github.run_number }}
      # A key is never replaced, so the partial cache of a failed run would stay.
      - if: ${{ success() && steps.cache.outputs.cache-hit != 'true' }}
        uses: actions/cache/save@v4
        with: {path: /cache, key: "${{ steps.cache.outputs.cache-primary-key }}"}
      # A job with a flaky scenario passes, so its logs are kept, too.
      - if: ${{ !cancelled() }}
        uses: actions/upload-artifact@v4
        with:
          name: logs-${{ inputs.name }}
          path: |
            .build/results
            .build/test-logs
          include-hidden-files: true
          if-no-files-found: ignore
