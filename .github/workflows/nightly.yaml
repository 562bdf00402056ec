name: nightly
on:
  schedule: [{cron: "17 2 * * *"}]
  workflow_dispatch:
permissions: {contents: read}
jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        include:
          - {tier: test-full, step: test-unit-all, cache: build}
          - {tier: test-full, step: test-hosts, cache: build}
          - {tier: test-full, step: test-e2e, cache: build}
          - {tier: test-night, step: test-vm, cache: build}
          - {tier: test-night, step: test-race, cache: race}
          - {tier: test-night, step: test-fuzz, cache: fuzz}
    uses: ./.github/workflows/make.yaml
    with:
      name: ${{ matrix.step }}
      arguments: ${{ matrix.tier }} ONLY=${{ matrix.step }}
      cache: ${{ matrix.cache }}
      minutes: 360
  patches:
    uses: ./.github/workflows/make.yaml
    with:
      name: patches
      arguments: patches
      # Its own cache, because a cache that it saved first would lack the packages of the tests.
      cache: patches
      minutes: 60
